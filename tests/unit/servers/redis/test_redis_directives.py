"""What the manifests say of Redis' persistence: the last setting wins, and an unread one is never durable."""

from __future__ import annotations

import pytest

from tests.unit.samples.verifications.verify_live_sample import deployment, env, inventory_of, made

_COPIES = """#!/bin/bash
# --appendonly no
cp /mounted/master.conf /etc/redis/master.conf
cp /mounted/redis.conf /etc/redis/redis.conf
ARGS=("--port" "${REDIS_PORT}")
ARGS+=("--include" "/etc/redis/redis.conf")
ARGS+=("--include" "/etc/redis/master.conf")
EXTRA
exec redis-server "${ARGS[@]}"
"""
_LOGS = 'appendonly yes\nsave ""'


def _durability(files, image="bitnami/redis:7.4", **own):
    mounts = [{"name": "files", "mountPath": "/mounted"}, {"name": "data", "mountPath": "/data"}]
    volumes = [
        {"name": "files", "configMap": {"name": "files"}},
        {"name": "data", "persistentVolumeClaim": {"claimName": "data"}},
    ]
    redis = deployment(
        "db", image, pod={"volumes": volumes}, volumeMounts=mounts, ports=[{"containerPort": 6379}], **own
    )
    (server,) = inventory_of(redis, made("ConfigMap", "files", data=files)).servers
    return server.durability


@pytest.mark.parametrize(
    ("later_file", "extra", "is_durable"),
    [
        ("dir /data", "", True),
        ("appendonly no", "", False),
        ("appendonly no", 'ARGS+=("--appendonly" "yes")', True),
        ("", 'ARGS+=("--appendonly no")', False),
        ("", 'ARGS+=("--appendonly")\nARGS+=("no")', False),
        ("", 'ARGS+=("--appendonly" "$DECIDED_LATER")', False),
        ("", 'ARGS+=("--include" "/made/by/init.conf")', False),
        ("", "echo appendonly no >> /etc/redis/master.conf", False),
        ("include /mounted/master.conf", "", False),
    ],
)
def test_the_last_setting_in_a_start_script_wins(later_file, extra, is_durable):
    files = {"start.sh": _COPIES.replace("EXTRA", extra), "redis.conf": _LOGS, "master.conf": later_file}
    durability = _durability(files, command=["/bin/bash", "-ec", "/mounted/start.sh"])
    assert (durability.lost_in_crash is None, durability.lost_with_pod is None) == (is_durable, is_durable)


@pytest.mark.parametrize(
    ("args", "survives_a_crash", "survives_its_pod"),
    [
        (["/mounted/redis.conf"], True, True),
        (["/mounted/redis.conf", "--appendonly", "no"], False, False),
        (["/mounted/redis.conf", "--appendonly", "no", "--save", "60", "1"], False, True),
        (["--appendonly", "yes", "--appendonly", "no"], False, True),
        (["--save", "", "--appendonly", "yes"], True, True),
        (["redis-server"], False, True),
        (["redis-server", "/data/conf/redis.conf"], False, False),
        (["redis-server", "/data/conf/redis.conf", "--appendonly", "yes"], True, True),
        (["sh", "-c", "exec redis-server $FLAGS"], True, True),
    ],
)
def test_flags_override_the_file_and_an_unread_file_is_not_durable(args, survives_a_crash, survives_its_pod):
    durability = _durability({"redis.conf": _LOGS}, "redis:7", args=args, env=env(FLAGS="--appendonly yes"))
    assert (durability.lost_in_crash is None, durability.lost_with_pod is None) == (survives_a_crash, survives_its_pod)


def test_an_unread_file_predicts_no_loss():
    durability = _durability({}, "redis:7", args=["/data/conf/redis.conf"])
    assert not any((durability.is_cache, durability.lost_with_pod.is_certain, durability.lost_in_crash.is_certain))
