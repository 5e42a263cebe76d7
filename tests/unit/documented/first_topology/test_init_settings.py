"""``sim init`` keeps each setting of a server, or names it in a comment, and writes no secret."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from sim.documented.first_topology.drafting import draft_topology
from sim.documented.first_topology.workloads import read_workloads
from sim.manifests.compose.reading import read_compose
from sim.topology.load import parse_topology
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, env, inventory_of, made


def _drafted(*objects: Object) -> str:
    text = draft_topology(read_workloads(inventory_of(deployment("web"), *objects)), "k8s", Path()).text
    parse_topology(text, "topology.yaml")
    assert "hunter" not in text
    return text


def test_only_redis_keeps_its_memory_and_persistence_arguments() -> None:
    kept = ["--save", "", "--maxmemory", "48mb", "--maxmemory-policy", "allkeys-lfu"]
    cache = deployment("cache", "redis:7", args=["redis-server", "--requirepass", "hunter2", *kept, "--hz", "20"])
    text = _drafted(cache)
    assert yaml.safe_load(text)["cache"]["args"][-6:] == kept
    assert "# Skipped: cache's arguments: --requirepass … --hz 20" in text
    merged = _drafted(cache, deployment("jobs", "redis:7"))
    assert "args" not in yaml.safe_load(merged)["cache"]
    assert "allkeys-lfu" in merged


@pytest.mark.parametrize(
    ("image", "settings", "named"),
    [
        ("mysql:8.0", {"args": ["--max-connections=50", "-phunter2", "--skip-log-bin"]}, "=50 … --skip-log-bin"),
        ("mariadb:11", {"env": env(MARIADB_ROOT_PASSWORD="hunter2", TZ="UTC")}, "MARIADB_ROOT_PASSWORD, TZ=UTC"),
        (
            "redis:7",
            {"command": ["sh", "-c", "echo hunter2 >p\nredis-server --masterauth 'hunter 2' --hz 5"]},
            "--hz 5",
        ),
        ("redis:7", {"args": ["--user", "app", "on", ">hunter2", "--requirepass", "-hunter"]}, "--user"),
        ("redis:7", {"env": env(REDIS_ARGS="--requirepass hunter2 --save 60 1")}, "--save 60 1"),
        ("rabbitmq:3", {"env": env(RABBITMQ_ERLANG_COOKIE="hunter2", ERL="+S 2 -setcookie hunter2")}, "+S 2"),
        ("rabbitmq:3", {"env": env(ERL="-rabbit default_pass hunter2", PEER="amqp://a:hunter2@b")}, "PEER"),
        ("rabbitmq:3", {"envFrom": [{"configMapRef": {"name": "tuning"}}]}, "the ConfigMap tuning"),
        ("minio/minio", {"args": ["server", "/data", "--console-address", ":9001"]}, "/data --console-address :9001"),
        ("postgres:16", {"args": ["-c", "primary_conninfo=password=hunter2", "-c", "fsync=off"]}, "fsync=off"),
        ("nats:2", {"args": ["--auth", "hunter2", "--jetstream"]}, "--jetstream"),
    ],
)
def test_setting_is_named_without_its_secret(image: str, settings: Object, named: str) -> None:
    assert named in _drafted(deployment("it", image, **settings)).replace("\n    #  ", "")
    assert "Skipped" not in _drafted(deployment("it", image))


@pytest.mark.parametrize("image", ["mysql:8.0", "redis:7", "rabbitmq:3", "minio/minio", "postgres:16"])
def test_configuration_file_is_named(image: str, tmp_path: Path) -> None:
    pod = {"volumes": [{"name": "own", "configMap": {"name": "own"}}]}
    server = deployment("it", image, pod=pod, volumeMounts=[{"name": "own", "mountPath": "/etc/it"}])
    assert "/etc/it/own.conf" in _drafted(server, made("ConfigMap", "own", data={"own.conf": "password hunter2"}))
    compose = tmp_path / "compose.yaml"
    compose.write_text(yaml.safe_dump({"services": {"it": {"image": image, "volumes": ["./a:/etc/it/own.conf"]}}}))
    assert "/etc/it/own.conf" in draft_topology(read_compose([compose]), "compose.yaml", tmp_path).text
