"""The distributed object store: its plan, its client that fails over, and a run on a machine without its image."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from sim.clock import SteppedClock
from sim.documented.backends.preparing import StackOptions, available_kinds
from sim.documented.run import pipeline
from sim.documented.run.execution import Output
from sim.documented.run.selection import select
from sim.documented.servers.object_store_cluster import connect
from sim.documented.servers.object_store_cluster.failover import FailoverClient
from sim.documented.servers.object_store_cluster.plan import KIND
from sim.documented.servers.planning.connections import stack_variables
from sim.engine.images.lock import load_lock
from sim.errors import Refused, RigError, Unreachable
from sim.scenarios import SCENARIOS
from sim.servers.protocol import ObjectAnswer
from tests.unit.samples.topologies.plan_sample import edited, plan


def test_it_runs_on_request_only_and_changes_no_other_server() -> None:
    usual, both = plan(only=("minio",)), plan(only=("minio", KIND))
    assert not plan().of_kind(KIND)
    assert KIND not in load_lock().servers
    assert [server.name for server in both.of_kind(KIND)] == [f"minio-cluster-{number}" for number in range(4)]
    assert (both.server("minio"), both.secret_names) == (usual.server("minio"), usual.secret_names)


@pytest.mark.parametrize("change", [{"planned_replicas": 3}, {"planned_replicas": 17}, {"image": "seaweedfs:4"}])
def test_topology_that_plans_no_erasure_set_of_minio_has_no_cluster(change: dict[str, object]) -> None:
    assert KIND not in available_kinds(edited(object_store=change), "development")


def _set_up(monkeypatch: pytest.MonkeyPatch, answers: object) -> Mock:
    stack, job = Mock(plan=plan(only=(KIND,)), clock=SteppedClock()), Mock(side_effect=answers)
    monkeypatch.setattr(connect, "client", lambda *_: Mock(unusable_drives=tuple))
    monkeypatch.setattr(connect.single_store, "set_up", job)
    connect.set_up(stack, stack.plan.server("minio-cluster-0"), edited())
    return job


@pytest.mark.parametrize("refusals", [0, 2])
def test_set_up_is_repeated_until_the_node_has_its_quorum(monkeypatch: pytest.MonkeyPatch, refusals: int) -> None:
    no_quorum = Refused("Refused.", "SlowDownWrite")
    assert _set_up(monkeypatch, [*[no_quorum] * refusals, None]).call_count == refusals + 1


@pytest.mark.parametrize(("code", "raised"), [("SlowDownWrite", RigError), ("AccessDenied", Refused)])
def test_set_up_that_stays_refused_says_why(monkeypatch: pytest.MonkeyPatch, code: str, raised: type) -> None:
    with pytest.raises(raised, match=code):
        _set_up(monkeypatch, Refused(f"Refused ({code}).", code))


def test_its_address_does_not_replace_that_of_the_single_store() -> None:
    planned = plan(only=("minio", KIND))
    secrets = dict.fromkeys(planned.secret_names, "secret")
    found = stack_variables(planned, lambda server, _: 1 if server == "minio" else 2, secrets)
    assert found["AWS_ENDPOINT_URL"] == "http://127.0.0.1:1"
    assert found["OBJECT_STORE_CLUSTER_URLS"].split(",") == ["http://127.0.0.1:2"] * 4


def test_its_policies_exist_only_in_a_stack_that_runs_it() -> None:
    added = set(plan(only=(KIND,)).policies) - set(plan().policies)
    assert {policy.name for policy in added} == {"allow-store-cluster-ingress", "allow-store-cluster-egress"}


def _nodes(count: int) -> list[Any]:
    nodes = [Mock(**{"put.return_value": ObjectAnswer(200)}) for _ in range(count)]
    for number, node in enumerate(nodes):
        node.name = f"node-{number}"
    return nodes


def test_write_skips_unready_nodes_and_is_retried_under_a_new_key() -> None:
    unready, dying, healthy = nodes = _nodes(3)
    unready.has_read_quorum.return_value = False
    dying.put.side_effect = Unreachable("connection reset")
    assert FailoverClient(nodes, SteppedClock(), timeout_s=1.0).put("bucket", "key", b"").accepted
    assert [[call.args[1] for call in node.put.call_args_list] for node in nodes] == [[], ["key.0"], ["key.1"]]
    assert healthy.put.call_args.kwargs["timeout_s"] <= 1.0


def test_last_attempt_is_read_although_one_node_lists_too_little() -> None:
    stale, current = nodes = _nodes(2)
    stale.keys.return_value, current.keys.return_value = ("a.0",), ("a.0", "a.1", "lost.0")
    stale.get.side_effect = Unreachable("read timed out")
    current.get.side_effect = lambda _, key: ObjectAnswer(503 if key == "lost.0" else 200, body=key.encode())
    assert dict(FailoverClient(nodes, SteppedClock(), timeout_s=1.0).bodies("bucket", "")) == {"a": b"a.1"}


@pytest.fixture
def run_without_image(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Callable[..., Any]:
    """Runs the named scenarios up to the start of their stack; returns the run and the plan."""
    monkeypatch.setattr("sim.engine.connection.connect", Mock())
    monkeypatch.setattr(
        "sim.engine.images.ensure.ensure_images", Mock(side_effect=RigError("No image.", next_step="get it"))
    )
    scheduler = Mock()
    monkeypatch.setattr(pipeline, "Scheduler", scheduler)

    def run(*names: str) -> Any:
        request = pipeline.RunRequest(lambda _: select(SCENARIOS, names), StackOptions(), tmp_path, 1)
        pipeline.run_scenarios(request, Output(Mock(), Mock(), lambda _: nullcontext(Mock())))
        (batch,) = scheduler.return_value.execute.call_args.args[0]
        return scheduler.call_args.args[0], batch.stacks[0].plan

    return run


def test_without_the_image_the_other_scenarios_run(run_without_image: Callable[..., Any]) -> None:
    run, planned = run_without_image("recovery/store-node-killed", "failover/cache-entries")
    assert [scenario.name for scenario in run.scenarios] == ["failover/cache-entries"]
    assert [(one.name, one.reason) for one in run.left_out] == [("recovery/store-node-killed", "No image.")]
    assert not planned.of_kind(KIND)


def test_without_the_image_a_run_of_its_scenarios_alone_is_an_error(run_without_image: Callable[..., Any]) -> None:
    with pytest.raises(RigError, match="No image"):
        run_without_image("recovery/store-*")
