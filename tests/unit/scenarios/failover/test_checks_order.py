"""Message order: any reordering is found, and told apart from a known defect of RabbitMQ before 4.2."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from sim.scenarios.failover.checks.broker_drills import Promise, judge_broker_drill
from sim.scenarios.failover.checks.message_order import UNORDERED, Shuffle, is_known, shuffles

from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.topology.model import Topology
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity, Status, Verdict
from tests.unit.samples.histories.drill_histories import (
    KILLED_S,
    consumed_in,
    evidence,
    failover,
    publish,
    seen,
    topology,
)

_FIRST_REORDERED = 200
"""The position in the history of the first message that arrives out of order."""


def _late(found: tuple[Shuffle, ...]) -> set[str]:
    return {message for shuffle in found for message in shuffle.late}


@given(st.permutations([f"m-{n}" for n in range(7)]), st.sets(st.integers(0, 6)))
def test_reordered_messages_are_those_that_a_simple_scan_finds(order: list[str], again: set[int]) -> None:
    """Redelivered messages do not count."""
    tried = [publish("publish", f"m-{n}", float(n)) for n in range(7)]
    taken = [seen(9, "consume", id=m, link=1, redelivered=int(m[2:]) in again) for m in order]
    firsts = [m for m in order if int(m[2:]) not in again]
    naive = {m for i, m in enumerate(firsts) if any(int(other[2:]) > int(m[2:]) for other in firsts[:i])}
    assert _late(shuffles(tried, taken)) == naive


def test_order_is_expected_only_within_one_consumer_connection() -> None:
    tried = [publish("publish", f"m-{n}", float(n)) for n in range(3)]
    lines = [seen(9, "consume", id="m-2", link=1), seen(9, "consume", id="m-1", link=2), seen(9, "consume", id="m-0")]
    assert shuffles(tried, lines) == ()


def test_duplicate_message_keeps_the_position_of_its_first_delivery() -> None:
    """Its publisher sent it twice, so it has no redelivered flag."""
    tried = [publish("publish", f"m-{n}", n / 10) for n in range(4)]
    order = ("m-0", "m-1", "m-2", "m-0", "m-3", "m-2")
    assert shuffles(tried, [seen(9 + n, "consume", id=m, link=1) for n, m in enumerate(order)]) == ()


def test_reordering_ends_where_the_order_is_restored() -> None:
    """Unconfirmed messages and those of other publishers have no position in the order."""
    tried = [publish("publish", f"m-{n}", n / 10) for n in range(8)]
    tried[2] = replace(tried[2], outcome=Outcome.INDETERMINATE)
    order = ("m-0", "m-3", "n-0", "m-2", "m-1", "m-4", "m-6", "m-5", "m-7")
    found = shuffles(tried, [seen(9 + n, "consume", id=m, link=1) for n, m in enumerate(order)])
    assert found == (Shuffle(("m-1",), 10.0, backwards=True), Shuffle(("m-5",), 15.0, backwards=True))


def _reordered(count: int, *, backwards: bool = False) -> list[Observation]:
    """A drill in which this many messages arrived out of order after the fault."""
    history = failover()
    order = [str(o.detail["id"]) for o in only(history, "consume")]
    stretch = order[_FIRST_REORDERED : _FIRST_REORDERED + count]
    order[_FIRST_REORDERED : _FIRST_REORDERED + count] = stretch[::-1] if backwards else [stretch[-1], *stretch[:-1]]
    return consumed_in(history, order)


def _verdict(history: list[Observation], version: str, promised: Topology | None = None) -> Verdict:
    image = ResolvedImage(
        "rabbitmq", "rabbitmq:3.12", "rabbitmq:3.12", "sha256:0", "rabbitmq", version, Fidelity.DOCUMENTED
    )
    looked = Evidence(tuple(history), promised or topology(), "development", {"rabbitmq": image})
    return judge_broker_drill(Promise(ordered=True))(looked)


@pytest.mark.parametrize(
    ("count", "backwards", "version", "known"),
    [
        (2, True, "4.0.5-6", True),
        (32, True, "3.12.14", True),
        (32, False, "3.12.14", False),
        (3, False, "3.12.14", False),
        (33, True, "3.12.14", False),
        (90, False, "3.12.14", False),
        (20, True, "4.2.0", False),
        (20, True, "4.3.1", False),
        (20, True, "", False),
    ],
)
def test_reordering_fails_and_only_the_known_defect_is_a_known_contradiction(
    count: int, backwards: bool, version: str, known: bool
) -> None:
    """Before 4.2, RabbitMQ can deliver up to 32 messages in reverse order after a fault."""
    verdict = _verdict(_reordered(count, backwards=backwards), version)
    assert verdict.status is Status.FAIL
    assert "overtaken by later ones" in verdict.reason
    assert verdict.contradiction == (UNORDERED if known else "")


def test_reordering_is_no_known_contradiction_if_the_topology_states_none() -> None:
    silent = topology().model_copy(update={"contradictions": ()})
    verdict = _verdict(_reordered(20, backwards=True), "3.12.14", silent)
    assert (verdict.status, verdict.contradiction) == (Status.FAIL, "")


def test_reordering_beside_another_failure_is_no_known_contradiction() -> None:
    history = _reordered(20, backwards=True)
    lost = [o for o in history if o.op != "consume" or o.detail["id"] != "m-000003"]
    undrained = [o for o in history if o.op != "drain"]
    for spoiled in (lost, undrained):
        verdict = _verdict(spoiled, "3.12.14")
        assert verdict.status is Status.FAIL
        assert verdict.contradiction == ""


def test_reordering_before_any_fault_is_no_known_contradiction() -> None:
    """The defect occurs only when messages are fetched again after a fault."""
    shuffle = Shuffle(("m-1",), KILLED_S - 1.0, backwards=True)
    assert not is_known([shuffle], (3, 12), KILLED_S)
    assert is_known([replace(shuffle, since_s=KILLED_S + 1.0)], (3, 12), KILLED_S)
    assert not is_known([], (3, 12), KILLED_S)


def test_order_is_not_required_with_several_consumers() -> None:
    assert judge_broker_drill(Promise())(evidence(_reordered(90))).status is Status.PASS
