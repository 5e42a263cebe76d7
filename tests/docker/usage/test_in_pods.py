"""Connections from a pod, commands, logs and counted writes: the same calls on both kinds of stack."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from typing import NamedTuple

import pytest
import redis
import requests
import yaml

import sim
from sim.errors import BadInput, RigError, Unreachable
from sim.testing.platform import Platform
from tests.docker.programs.client_manifests import _object, _served, _server
from tests.docker.shared_cluster import skip_without_cluster

_PASSWORD = "fake-Qm7vT2xPw4"
_UNDER_LOCUST = """
import locust, redis, sim

with sim.platform(only=["redis"]) as platform:
    def write(entry):
        redis.Redis.from_url(platform.redis().url, retry=None).sadd("ids", entry)

    def read():
        return redis.Redis.from_url(platform.redis().url).smembers("ids")

    with platform.writes(write=write, read=read) as writes:
        platform.faults.stop("redis").heal()
    assert writes.failed > 0 and writes.downtime_s > 0 and writes.lost == 0, writes
"""


class Stack(NamedTuple):
    """``client`` may reach Redis, and ``stranger`` may not."""

    platform: Platform
    client: str
    stranger: str
    ledgers: tuple[str, ...]


def _manifests() -> str:
    serve = "printf open >/tmp/index.html; exec httpd -f -p 8080 -h /tmp"
    variables = [{"name": "CACHE_URL", "value": f"redis://:{_PASSWORD}@redis/0"}]
    desk = {"name": "desk", "image": "busybox", "command": ["sh", "-c", serve], "env": variables}
    helper = {"name": "helper", "image": "busybox", "command": ["sh", "-c", "echo helper starts; exec sleep 1d"]}
    helper["env"] = [{"name": "ROLE", "value": "helper"}]
    cache = {"image": "redis:7-alpine", "args": ["redis-server", "--appendonly", "yes", "--requirepass", _PASSWORD]}
    only_desk = {
        "podSelector": {"matchLabels": {"app": "redis"}},
        "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "desk"}}}]}],
    }
    return yaml.safe_dump_all(
        [
            *_server("redis", 6379, "/data", cache),
            *_served("Deployment", "desk", 8080, {"containers": [desk, helper], "terminationGracePeriodSeconds": 1}),
            *_served("Deployment", "bare", 8080, {"containers": [{"name": "bare", "image": "sim/pause"}]}),
            _object("networking.k8s.io/v1", "NetworkPolicy", "only-desk", spec=only_desk),
        ]
    )


@pytest.fixture(scope="module", params=["documented", "manifests"])
def started(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    folder = tmp_path_factory.mktemp(request.param)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        patch.chdir(folder)
        if request.param == "documented":
            with sim.platform(only=["products"], services=True) as platform:
                yield Stack(platform, "products", "minio", ("mysql", "rabbitmq", "minio", "redis"))
        else:
            skip_without_cluster()
            (folder / "all.yaml").write_text(_manifests())
            with sim.platform(manifests="all.yaml") as platform:
                yield Stack(platform, "desk", "bare", ("redis",))


def test_open_blocked_and_closed_are_three_answers(started: Stack) -> None:
    """In the manifests, the stranger's image has neither a shell nor Python."""
    platform, client, stranger, _ = started
    assert platform.connect(client, "redis") == "open"
    assert platform.connect(stranger, "redis", 6379) == "blocked"
    assert platform.connect(stranger, "redis", 6380) == "closed"
    with platform.faults.kill("redis"):
        assert platform.connect(client, "redis") == "closed"
        assert platform.connect(stranger, "redis") == "closed"
        with pytest.raises(Unreachable, match="its container is exited"):
            platform.run("redis", "true")


def test_a_command_keeps_its_words_and_shows_no_secret(started: Stack) -> None:
    platform, client, *_ = started
    printed = platform.run(client, "printf", "<%s>", "two words", "$HOME; *", "", 7)
    assert (printed.exit_code, printed.output) == (0, "<two words><$HOME; *><><7>")
    failed = platform.run(client, "sh", "-c", "echo why >&2; exit 3")
    assert (failed.exit_code, failed.output) == (3, "why\n")
    assert platform.run(client, "ls -l").exit_code in {126, 127}
    variables = platform.run(client, "env").output
    assert "[redacted]" in variables
    assert platform.redis(client).password not in variables
    with pytest.raises(RigError, match="has not ended"):
        platform.run(client, "sleep", 5, timeout_s=0.5)


def test_the_log_goes_on_across_a_restart(started: Stack) -> None:
    starts = started.platform.logs("redis").count("Ready to accept connections")
    started.platform.faults.stop("redis").heal()
    log = started.platform.logs("redis")
    assert "SIGTERM" in log
    assert log.count("Ready to accept connections") >= min(starts + 1, 2)


def test_another_container_is_reached_by_its_name(started: Stack) -> None:
    platform, client, *_ = started
    with pytest.raises(BadInput, match=r"documented platform" if client == "products" else "no container 'absent'"):
        platform.run(client, "true", container="absent")
    if client == "desk":
        assert platform.run(client, "sh", "-c", "echo $ROLE", container="helper").output == "helper\n"
        assert platform.run(client, "sh", "-c", "echo $ROLE").output == "\n"
        assert platform.logs(client, container="helper") == "helper starts\n"
        assert "helper" not in platform.logs(client)


def test_an_application_has_a_url(started: Stack) -> None:
    path = "/health/live" if started.client == "products" else "/"
    assert requests.get(started.platform.url(started.client) + path, timeout=10).ok


def test_sims_ledger_sees_the_downtime_of_each_server(started: Stack) -> None:
    """RabbitMQ loses a queue that was declared just before a kill, so sim has to flush its own first."""
    for server in started.ledgers:
        with started.platform.writes(server) as writes:
            # Redis may lose its last second in a kill.
            started.platform.faults.inject("stop" if server == "redis" else "kill", server).heal()
        assert (writes.lost, writes.repeated) == (0, 0), server
        assert writes.acknowledged >= 10
        assert 0 < writes.downtime_s < 120, server


def test_sims_ledger_sees_a_loss_and_leaves_nothing(started: Stack) -> None:
    cache = redis.Redis.from_url(started.platform.redis().url)
    with started.platform.writes("redis", settle_s=0.1) as writes:
        removed = cache.delete(*cache.keys("sim*"))
    assert writes.lost == removed > 0
    assert cache.keys("sim*") == []


def test_wrong_names_and_arguments_are_bad_input(started: Stack) -> None:
    platform, client, *_ = started
    with pytest.raises(BadInput, match="did you mean redis"):
        platform.connect(client, "reddis")
    with pytest.raises(BadInput, match="no port 'htp'"):
        platform.connect(client, "redis", "htp")
    with pytest.raises(BadInput, match="one argument for each word"):
        platform.run(client, ["ls", "-l"])
    with pytest.raises(BadInput, match="no ledger for"), platform.writes(client):
        pass
    with pytest.raises(BadInput, match=r"services=True" if client == "products" else "No server is called"):
        platform.logs("orders")


def test_writes_go_on_during_a_fault_after_locust_has_patched_the_threads(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    subprocess.run([sys.executable, "-c", _UNDER_LOCUST], cwd=tmp_path, check=True, timeout=300)
