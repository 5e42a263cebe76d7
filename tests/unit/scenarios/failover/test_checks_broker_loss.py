"""Verdicts on load while a RabbitMQ node is killed, from handwritten histories: recovery time and error budget."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.throughput.checks.broker_loss import judge_broker_loss

from sim.checks.statistics.histogram import Latencies
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.topology.load import load_topology
from sim.verdict import Status, Verdict
from tests.unit.samples.histories.load_histories import segment

_TOPOLOGY = load_topology()
_KILLED_S = 20.5


def _verdict(observations: Iterable[Observation]) -> Verdict:
    return judge_broker_loss(Evidence(tuple(observations), _TOPOLOGY, "development", {}))


def _fault(outcome: Outcome = Outcome.OK) -> list[Observation]:
    return [
        Observation(t_s, "x", "fault", "fault", "rabbitmq-1", outcome, {"name": "kill -9", "phase": phase})
        for t_s, phase in ((_KILLED_S, "inject"), (_KILLED_S + 15, "heal"))
    ]


def _history(failing_s: range = range(0), *, errors: bool = True, **changed: Any) -> list[Observation]:
    """40 requests/s for 45 s, the node killed after 10.5 s, and failures during the seconds in ``failing_s``."""
    seen = segment("loaded", began_s=10.0, rate_per_s=40, seconds=45, **changed)
    return [
        *segment("step-40", rate_per_s=40, seconds=8),
        *segment("step-60", rate_per_s=60, seconds=8, slow=100),
        *(
            _with_failures(o, errors=errors) if o.op == "interval" and o.detail["at_s"] in failing_s else o
            for o in seen
        ),
        *_fault(),
    ]


def _with_failures(o: Observation, *, errors: bool) -> Observation:
    if errors:
        return replace(o, detail={**o.detail, "errors": 20, "hdr": Latencies([0.02] * 20).encoded()})
    return replace(o, detail={**o.detail, "hdr": Latencies([2.5] * 40).encoded()})


@pytest.mark.parametrize("errors", [True, False])
def test_service_that_recovers_passes_with_its_recovery_time(errors: bool) -> None:
    """Seconds with errors and seconds with slow responses count alike."""
    verdict = _verdict(_history(range(11, 15), errors=errors))
    assert verdict.status is Status.PASS, verdict.evidence
    assert verdict.numbers["rto_s"] == pytest.approx(4.5)
    assert verdict.numbers["bad_seconds"] == 4


def test_unaffected_service_has_a_recovery_time_of_zero() -> None:
    verdict = _verdict(_history())
    assert verdict.status is Status.PASS
    assert (verdict.numbers["rto_s"], verdict.numbers["burn_rate"]) == (0, 0)


def test_recovery_after_more_than_30_s_fails() -> None:
    assert _verdict(_history(range(11, 45))).status is Status.FAIL
    assert _verdict(_history(range(11, 42))).status is Status.FAIL


def test_errors_in_the_second_before_the_kill_are_attributed_to_it() -> None:
    """Those requests were still waiting for their response when the node died."""
    killed_s = 18.0
    fault = [replace(o, t_s=killed_s if o.detail["phase"] == "inject" else o.t_s) for o in _fault()]
    seen = [*_history(range(7, 12))[:-2], *fault]
    verdict = _verdict(seen)
    assert verdict.status is Status.PASS, verdict.evidence
    assert verdict.numbers["rto_s"] == pytest.approx(4.0)


def test_short_stall_before_the_kill_does_not_make_the_load_unsteady() -> None:
    """Two failing seconds of nine are too many alone, but not together with the steady step before."""
    stalled = range(4, 6)
    assert _verdict(_history(stalled)).status is Status.UNKNOWN
    assert _verdict([*segment("steady-40", rate_per_s=40, seconds=7), *_history(stalled)]).status is Status.PASS
    assert (
        _verdict([*segment("steady-40", rate_per_s=40, seconds=7, slow=280), *_history(stalled)]).status
        is Status.UNKNOWN
    )


def test_knee_whose_70_percent_load_is_not_steady_is_replaced_by_a_lower_one() -> None:
    """The node is killed at 70 % of the knee. Without any steady load it is not killed."""
    steps = [*segment("steady-56", rate_per_s=56, seconds=7, slow=200), *segment("steady-40", rate_per_s=40, seconds=7)]
    verdict = _verdict([*steps, *_history(range(11, 15))])
    assert verdict.status is Status.PASS
    assert verdict.numbers["knee_per_s"] == pytest.approx(57.1)
    assert "80/s was not the knee: 56/s, 70 % of it, was not sustained" in verdict.evidence
    never_steady = [o for o in (*steps, *_history()) if "loaded" not in o.detail.values() and o.op != "fault"]
    assert "not even 40 requests a second were sustained" in _verdict(never_steady).reason


def test_errors_of_the_whole_run_use_up_the_error_budget() -> None:
    verdict = _verdict(
        _history(errors=True) and [*_history()[:-2], *_fault(), *segment("loaded", began_s=10, seconds=45, errors=90)]
    )
    assert verdict.numbers["burn_rate"] == pytest.approx(5.0)
    assert verdict.numbers["month_budget_percent"] > 0


def test_missing_or_unreliable_evidence_is_unknown() -> None:
    """This includes a load that was unsteady before the fault, and an overloaded load generator."""
    seen = _history(range(11, 15))
    assert _verdict([]).status is Status.UNKNOWN
    assert _verdict([o for o in seen if o.op != "fault"]).status is Status.UNKNOWN
    assert _verdict([*[o for o in seen if o.op != "fault"], *_fault(Outcome.FAILED)]).status is Status.UNKNOWN
    assert _verdict([o for o in seen if o.detail.get("name") != "loaded"]).status is Status.UNKNOWN
    assert _verdict(_history(range(2, 9))).status is Status.UNKNOWN
    assert _verdict([o for o in seen if not str(o.detail.get("name")).startswith("step")]).status is Status.UNKNOWN
    for changed in ({"cpu_share": 0.9}, {"unsent": 100}, {"late_p99_s": 1.0}):
        assert _verdict(_history(range(11, 45), **changed)).status is Status.UNKNOWN


def test_node_that_was_not_started_again_is_unknown() -> None:
    verdict = _verdict(o for o in _history() if o.detail.get("phase") != "heal")
    assert (verdict.status, verdict.reason) == (Status.UNKNOWN, "rabbitmq-1 did not recover")
