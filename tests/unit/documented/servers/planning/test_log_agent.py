"""The log agent: its plan, how it reads level and trace id from a line, and its links to container logs."""

from __future__ import annotations

import io
import tarfile
from typing import Any, cast

import docker
import pytest

from sim.documented.containers.pod.pod_names import write_pod_names
from sim.documented.render.compose import render_compose
from sim.engine import labels
from sim.errors import BadInput
from sim.servers.protocols.log_protocol import level_of, trace_of
from tests.unit.samples.topologies.plan_sample import file, packaged, plan
from tests.unit.samples.topologies.topology_variants import variant

_ID = "0123456789abcdef" * 2


def test_log_agent_is_planned_with_redis_and_reported_as_a_deviation() -> None:
    """All applications' logs together may use a quarter of Redis's memory."""
    stack = plan(only=("log-agent",))
    assert {server.name for server in stack.servers} == {"fluentbit", "redis"}
    agent, cache = stack.server("fluentbit"), stack.server("redis")
    assert "${REDIS_PASSWORD}" in file(agent, "/etc/syslog-ng/syslog-ng.conf")
    apps = {server.app for server in plan().servers}
    assert int(agent.facts["most_bytes"]) * len(apps) <= (cache.limits.memory_bytes or 0) / 4
    assert any("in place of FluentBit" in departure.what for departure in stack.departures)


def test_topology_of_an_earlier_version_has_no_log_agent() -> None:
    assert not plan(variant(lambda data: data["servers"].pop("log-agent"))).of_kind("log-agent")


def test_log_agent_without_redis_is_refused() -> None:
    def remove_redis(data: dict[str, Any]) -> None:
        data["cache"] = None
        del data["observability"]["fluentBit"]
        for service in data["services"].values():
            service.pop("cacheUse", None)

    with pytest.raises(BadInput, match=r"servers\.log-agent"):
        variant(remove_redis)


def test_compose_project_has_no_log_agent() -> None:
    """The agent could not find out which containers belong to the project."""
    assert "fluentbit" not in render_compose(plan(), packaged(), initialised=True)


@pytest.mark.parametrize(
    ("line", "level"),
    [
        ('{"ts":"…","level":"warning","message":"x"}', "warning"),
        ('{"message":"x","level":400,"level_name":"ERROR"}', "error"),
        ("2026-12-21 07:00:00.123456+00:00 [notice] <0.9.0> x", "info"),
        ("2026-12-21T07:00:00.123456Z 0 [Warning] [MY-010055] [Server] x", "warning"),
        ("2026-12-21T07:00:00.123456Z 0 [Warning] [MY-010068] [Server] CA certificate ca.pem is self signed.", "info"),
        ("2026-12-21 07:00:00.1+00:00 [warning] <0.9.0> Could not auto-cluster with node rabbit@a: {error,", "info"),
        ("2026-12-21 07:00:00.1+00:00 [warning] <0.9.0> Could not auto-cluster with node a: {badrpc,down}", "warning"),
        ("2026-12-21 07:00:00.1+00:00 [warning] <0.9.0> Could not auto-cluster with node rabbit@a: {badrpc,", "info"),
        (f"2026-12-21 07:00:00.1+00:00 [warning] <0.9.0> {' ' * 112}nodedown}}", "info"),
        (f"2026-12-21 07:00:00.1+00:00 [warning] <0.9.0> {' ' * 112}timeout}}", "warning"),
        ("2026-12-21T07:00:00.123456Z 0 [System] [MY-010931] [Server] x", "info"),
        ("1:M 21 Dec 2026 07:00:00.123 * Ready to accept connections", "info"),
        ("1:M 21 Dec 2026 07:00:00.123 # x", "warning"),
        ('ts=2026-12-21T07:00:00.123Z caller=main.go:1 level=error msg="x"', "error"),
        ("W1221 07:00:00.123456 master.go:1 x", "warning"),
        ("[2026-12-21 07:00:00] production.CRITICAL: x", "error"),
        ("Traceback (most recent call last):\n  File …", "error"),
        ("[2026-12-21 07:00:00,123] ERROR in orders: no connection", "error"),
        ("[2026-12-21 07:00:00 +0000] [7] [ERROR] Worker was sent SIGKILL", "error"),
        ("ERROR:shipping:no connection", "error"),
        ("07:00:00.123 [main] WARN  c.e.Pool - an ERROR may follow", "warning"),
        ("INFO: no ERROR so far", "info"),
        ('10.0.0.1 - - "GET /ERROR HTTP/1.1" 404', ""),
        ("just [some] words", ""),
        ("a b [some] words", ""),
        ("", ""),
    ],
)
def test_log_level_is_recognised_in_the_format_of_every_server(line: str, level: str) -> None:
    assert level_of(line) == level


def test_trace_id_is_read_from_service_and_ingress_logs() -> None:
    assert trace_of(f'{{"level":"info","trace_id":"{_ID}"}}') == _ID
    assert trace_of(f'{{"request_Traceparent":"00-{_ID}-0123456789abcdef-01"}}') == _ID
    assert trace_of(f"a hash {_ID}") == ""


class _FakeEngine:
    """Three containers of the stack; the log of the first one is already linked."""

    def __init__(self) -> None:
        self.api = self
        self.put: dict[str, dict[str, str]] = {}

    def containers(self, **_: Any) -> list[dict[str, Any]]:
        return [
            {"Id": id_, "Labels": {labels.SERVER: n}}
            for id_, n in (("1f", "redis"), ("2f", "minio"), ("3f", "fluentbit"))
        ]

    def get_archive(self, _container: str, _folder: str) -> tuple[list[bytes], dict[str, str]]:
        buffer = io.BytesIO()
        with tarfile.open(fileobj=buffer, mode="w") as archive:
            entry = tarfile.TarInfo("logs/redis~redis.log")
            entry.type, entry.linkname = tarfile.SYMTYPE, "/host/containers/1f/1f-json.log"
            archive.addfile(entry)
        return [buffer.getvalue()], {}

    def put_archive(self, container: str, folder: str, archive: bytes) -> None:
        with tarfile.open(fileobj=io.BytesIO(archive)) as unpacked:
            self.put[f"{container}:{folder}"] = {member.name: member.linkname for member in unpacked}


def test_only_logs_without_a_link_get_one_and_never_the_agents_own() -> None:
    """A second link to the same log would look like a new file."""
    engine = _FakeEngine()
    write_pod_names(cast("docker.DockerClient", engine), "s", plan(only=("log-agent", "minio")))
    assert engine.put == {
        f"{labels.container_name('s', 'fluentbit')}:/run/logs": {"minio~minio.log": "/host/containers/2f/2f-json.log"}
    }
