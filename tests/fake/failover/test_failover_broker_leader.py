"""``failover/broker-leader`` on the modelled platform."""

from __future__ import annotations

import pytest
from sim.scenarios.failover.table import SCENARIOS

from sim.checks.leadership import OPS
from sim.errors import RigError
from sim.verdict import Status
from tests.fake.drill_rehearsal import Drill, Sabotage, judged, run
from tests.memory.platform import FakePlatform

_SCENARIO = SCENARIOS[0]


@pytest.fixture(scope="module")
def drill() -> Drill:
    """One run on a conformant platform."""
    return run(_SCENARIO)


def test_quorum_queue_loses_nothing_while_the_classic_control_queue_loses_all(drill: Drill) -> None:
    numbers = drill.result.numbers
    assert drill.result.verdict is Status.PASS, (drill.result.reason, drill.result.evidence)
    assert numbers["acknowledged"] > 300
    assert numbers["lost"] == 0
    assert numbers["control_lost"] == numbers["control_acknowledged"] == 50
    assert numbers["rto_ms"] >= 0
    assert 0 < numbers["availability_percent"] <= 100
    assert [o.detail["phase"] for o in drill.of("fault")] == ["inject", "heal"]
    assert not [name for name in drill.platform.broker.queues if name.startswith("sim.")]
    assert len(drill.platform.broker.alive()) == 3


def _lossy_quorum_queues(platform: FakePlatform) -> None:
    """Each quorum queue loses its newest message when a node dies."""

    def forget(_: str) -> None:
        for queue in platform.broker.queues.values():
            if queue.type == "quorum":
                del queue.messages[-1:]

    platform.processes.died.append(forget)


def _classic_by_default(platform: FakePlatform) -> None:
    platform.broker.vhosts = dict.fromkeys(platform.broker.vhosts, "classic")


@pytest.mark.parametrize("sabotage", [_lossy_quorum_queues, _classic_by_default])
def test_lost_confirmed_message_fails_and_is_named(sabotage: Sabotage) -> None:
    result = run(_SCENARIO, sabotage).result
    assert result.verdict is Status.FAIL, result.reason
    assert "lost: m-0" in result.reason
    assert result.numbers["lost"] >= 1


def test_queue_without_a_new_leader_for_a_minute_fails() -> None:
    """Section 6 of the document promises an election."""
    result = run(_SCENARIO, election_s=1e6).result
    assert result.verdict is Status.FAIL, result.reason
    assert any("no new leader" in line for line in result.evidence)


def _kill_without_effect(platform: FakePlatform) -> None:
    platform.control.kill = lambda *_: None  # type: ignore[method-assign,assignment]


def _kill_raises(platform: FakePlatform) -> None:
    def kill(*_: str) -> None:
        raise RigError("The engine went away.")

    platform.control.kill = kill  # type: ignore[method-assign,assignment]


def _control_loses_nothing(platform: FakePlatform) -> None:
    platform.processes.died.clear()


def _start_raises(platform: FakePlatform) -> None:
    def start(_: str) -> None:
        raise RigError("The engine went away.")

    platform.control.start = start  # type: ignore[method-assign]


@pytest.mark.parametrize(
    ("sabotage", "reason"),
    [
        (_kill_without_effect, "no observed effect"),
        (_kill_raises, "no observed effect"),
        (_control_loses_nothing, "cannot detect lost writes"),
    ],
)
def test_failed_kill_or_control_without_loss_is_unknown(sabotage: Sabotage, reason: str) -> None:
    result = run(_SCENARIO, sabotage).result
    assert result.verdict is Status.UNKNOWN, result.reason
    assert any(reason in line for line in (result.reason, *result.evidence))


def test_node_that_the_engine_cannot_restart_is_unknown() -> None:
    assert run(_SCENARIO, _start_raises).result.verdict is Status.UNKNOWN


def test_history_without_one_kind_of_observation_does_not_pass(drill: Drill) -> None:
    """The leader is observed in two ways, which are removed together."""
    assert judged(_SCENARIO, ()).verdict is Status.UNKNOWN
    kinds = ("publish", "fault", "queue", "drain", "ready", "load", "control-publish", "control-drain")
    for kind in (*({op} for op in kinds), OPS):
        rest = [o for o in drill.observations if o.op not in kind]
        verdict = judged(_SCENARIO, rest).verdict
        assert verdict is Status.UNKNOWN or (kind == {"publish"} and verdict is not Status.PASS), kind
