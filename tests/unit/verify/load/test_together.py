"""Which flows are sent together, and what they may do to each other."""

from dataclasses import dataclass

import pytest

from sim.history import Outcome
from sim.support.settings.objectives import Objective
from sim.verify.checks.load.together import judge_together
from sim.verify.events.application_load import AfterLoad, ContainerRestart, Together, WriteCount
from sim.verify.steps.together import overlapping
from tests.unit.verify.checks.conditions.histories import verdicts
from tests.unit.verify.load.histories import WEB, judged, stage

_KILLED = (ContainerRestart(workload=WEB, container="main", reason="livenessProbe"),)


def _load(flow="reads", sent=None, others=("writes",), **fields):
    stages = (sent or stage(50, duration_s=4),)
    return Together(target=WEB, outcome=Outcome.OK, flow=flow, message="GET /", stages=stages, others=others, **fields)


def _after(flow="reads", outcome=Outcome.OK, **fields):
    return AfterLoad(target=WEB, outcome=outcome, flow=flow, contention=(), **fields)


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        ((_load(recovery_s=1), _after()), "PASS"),
        ((_load(recovery_s=27), _after(has_hung=True)), "error"),
        ((_load(recovery_s=12), _after(has_hung=True)), "PASS"),
        ((_load(recovery_s=27), _after()), "PASS"),
        ((_load(recovery_s=27, others=tuple("abcde")), _after(has_hung=True)), "PASS"),
        ((_load(recovery_s=27), _after(has_hung=True, restarts=_KILLED)), "PASS"),
        ((_load(), _after(outcome=Outcome.FAILED, waited_s=60)), "error"),
        ((_load(), _after(writes=WriteCount(examined=90, lost=2))), "error"),
        ((_load(), _after(writes=WriteCount(examined=90))), "PASS"),
        ((_load(),), "UNKNOWN"),
        ((), ""),
    ],
)
def test_a_queue_that_empties_or_a_breaker_that_rejects_is_no_hang(events, expected):
    assert verdicts(judged(judge_together, *events), "overload-not-survived") == expected


def test_what_two_flows_have_noticed_is_one_finding():
    events = [each for flow in "ab" for each in (_load(flow), _after(flow, Outcome.FAILED, restarts=_KILLED))]
    assert [result.rule.name for result in judged(judge_together, *events)] == [
        "overload-not-survived",
        "restarts-under-load",
    ]


@pytest.mark.parametrize(
    ("measured", "expected"),
    [({}, "PASS"), ({"p99_s": 9.0}, "error"), ({"p99_s": 9.0, "machine_share": 0.99}, "not checked")],
)
def test_an_objective_holds_beside_the_others_too(measured, expected):
    sent = stage(20, is_for_objective=True, **measured)
    load = _load(sent=sent, objective=Objective(p99_ms=100, rate_per_s=20))
    assert verdicts(judged(judge_together, load, _after()), "service-too-slow") == expected


@dataclass(frozen=True)
class _Flow:
    reach: frozenset


def test_flows_go_together_if_a_chain_of_workloads_joins_them():
    first, second, bridge, apart = (_Flow(frozenset(reach)) for reach in ("ab", "cd", "bc", "e"))
    assert overlapping([first, apart, second, bridge]) == [[first, second, bridge]]
