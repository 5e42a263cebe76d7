"""The rendered Compose project, brought up by Compose itself, and verified like a stack."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.runs.run import run
from sim.clock import SystemClock
from sim.documented.backends.preparing import StackOptions, images_for, planner
from sim.documented.record import read_record
from sim.documented.render.compose import project_subnet
from sim.engine.connection import connect
from sim.support.waiting import poll
from sim.topology.load import read_topology_file
from sim.verdict import Status
from tests.compose_project import ComposeProject, compose_runner, write_project
from tests.docker.deadlines import DEADLINE_S

ONLY = ("auth", "redis", "minio", "prometheus", "alertmanager")
CLAIMS = (
    "conformance/object-store-*",
    "conformance/cache-*",
    "conformance/broker-quorum-by-default",
    "conformance/limits-redis",
    "conformance/dns-unknown-*",
)


@pytest.mark.parametrize(
    "initialised",
    [pytest.param(False, id="initialising itself"), pytest.param(True, id="initialised")],
)
def test_a_rendered_project_comes_up_healthy(tmp_path: Path, *, initialised: bool) -> None:
    """Every kind of server becomes healthy under Compose, from the files alone; what a stack promises, it keeps."""
    document = read_topology_file(None)
    wanted = StackOptions(only=ONLY)
    images = images_for(document.topology, wanted, print, golden=initialised)
    plan = planner(document, wanted, images)(project_subnet(document.topology, "development"))
    # Each health check starts a process in its container: more often, they take the CPU from the starting servers.
    write_project(tmp_path, plan, document.topology, initialised=initialised, probe_interval="4s")
    with compose_runner(connect(), tmp_path) as project:
        code, said = project.call("up", "--wait", "--wait-timeout", "300")
        assert code == 0, said[-3000:]
        code, listed = project.call("ps", "--format", "json")
        rows = [json.loads(line) for line in listed.splitlines() if line.startswith("{")]
        assert {row["Service"] for row in rows} == {server.name for server in plan.servers}, "those that set up ended"
        checked = {server.name for server in plan.servers if server.healthcheck}
        assert {row["Service"] for row in rows if row["Health"] == "healthy"} == checked
        if initialised:
            _keeps_its_claims(project, tmp_path)


def _replicas(project: ComposeProject) -> dict[str, int]:
    """Of each queue; empty when the node gives no list."""
    queues = ("rabbitmqctl", "--longnames", "--quiet", "list_queues", "-p", "e-commerce", "name", "members")
    code, listed = project.call("exec", "-T", "rabbitmq-cluster-server-0", *queues, "--formatter", "json")
    return {} if code else {queue["name"]: len(queue["members"]) for queue in json.loads(listed[listed.index("[") :])}


def _keeps_its_claims(project: ComposeProject, reports: Path) -> None:
    """Buckets with their policies, queues with a replica on each node, users, limits and names."""
    # A service is healthy before it has declared its queues, and one that is being declared is listed without members.
    replicas = poll(
        lambda: _replicas(project),
        SystemClock(),
        deadline_s=DEADLINE_S,
        satisfied=lambda found: "auth-service" in found and set(found.values()) == {3},
    )
    assert "auth-service" in replicas
    assert set(replicas.values()) == {3}, replicas
    done = CliRunner().invoke(run, [*CLAIMS, "--compose", str(project.directory), "--report", str(reports / "reports")])
    assert done.exit_code == 0, f"{done.output[-3000:]}\n{done.exception}"
    record = read_record(reports / "reports" / "latest" / "record.json")
    seen = {result.name: (result.verdict, result.reason) for result in record.scenarios}
    assert not [name for name, (verdict, _) in seen.items() if verdict is Status.FAIL], seen
    assert seen["conformance/object-store-buckets"][0] is Status.PASS, seen
    assert seen["conformance/object-store-lifecycle"][0] is Status.PASS, seen
    assert seen["conformance/cache-password-required"][0] is Status.PASS, seen
    assert "conformance/dns-unknown-names" in {one.name for one in record.left_out}
