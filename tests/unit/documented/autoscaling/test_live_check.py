"""The verdict on the autoscaling of a live service, for complete and for broken histories."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.throughput.checks.autoscaling_live import LOAD, controller_for, judge_autoscaling, seen_by

from sim.checks.operations import CONDITIONS, INTERVAL, POD, SEGMENT, SYNC
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.topology.load import load_topology
from sim.verdict import Status, Verdict

_TOPOLOGY = load_topology()
_CONDITIONS = {
    "service": "products",
    "deployment": "products-service",
    "scale": 7.5,
    "request_micro": 20_000,
    "memory_request_bytes": 2**28,
}
_BUSY_MICRO = 84_000  # six pods at 70 % of what each requests


def _seen(op: str, t_s: float, target: str = "products-service", **detail: Any) -> Observation:
    return Observation(t_s, "s", "rig", op, target, Outcome.OK, detail)


@functools.cache
def _history() -> tuple[Observation, ...]:
    """60 s with load and 60 s without, on pods that start at once, share the work evenly and stop when asked to."""
    controller = controller_for(_TOPOLOGY, "products", 7.5)
    current, born, history = 1, {0: -1e6}, [_seen(CONDITIONS, 0.0, **_CONDITIONS)]
    for number in range(60):
        at_s = 10 + 2.0 * number
        phase = LOAD if number < 30 else "quiet"
        pods = [
            {
                "name": f"p-{i}",
                "phase": "Running",
                "ready": True,
                "started_s": born[i],
                "ready_changed_s": born[i],
                "cpu_micro": (_BUSY_MICRO if phase == LOAD else 1000) // current,
                "memory_bytes": 2**25,
                "window_s": 2.0,
            }
            for i in range(current)
        ]
        sync = {"at_s": at_s, "current": current, "pods": pods, "phase": phase}
        decision = controller.sync(at_s, current, *seen_by(sync, _CONDITIONS))
        history.append(_seen(SYNC, at_s, **sync, desired=decision.desired))
        for i in range(current, decision.desired):
            born[i] = at_s + 1
            history.append(_seen(POD, at_s, f"p-{i}", what="created"))
            history.append(_seen(POD, at_s + 1, f"p-{i}", what="ready", after_s=1.0))
        current = decision.desired
    for name, due in ((LOAD, 900), ("quiet", 60)):
        history.append(_seen(SEGMENT, 130, name=name, due=due, errors={}, unsent=0, cpu_share=0.2))
    history.append(_seen(INTERVAL, 130, due=15, answered=15))
    return tuple(history)


def _judged(*observations: Observation) -> Verdict:
    return judge_autoscaling(Evidence(observations, _TOPOLOGY, "development", {}))


def _judged_with(op: str, change: Callable[[Mapping[str, Any]], Mapping[str, Any]]) -> Verdict:
    return _judged(*(replace(o, detail={**o.detail, **change(o.detail)}) if o.op == op else o for o in _history()))


def test_scaling_up_under_load_and_back_to_the_minimum_passes() -> None:
    verdict = _judged(*_history())
    assert verdict.status is Status.PASS, verdict
    assert verdict.numbers["floor"] == verdict.numbers["last"] == 3
    assert verdict.numbers["peak"] >= 6
    assert verdict.numbers["held_peak_s"] >= 40
    assert verdict.numbers["least_share_percent"] == pytest.approx(100, abs=1)


def test_one_failed_request_fails() -> None:
    """A pod must finish its requests before it stops."""
    verdict = _judged_with(SEGMENT, lambda d: {"errors": {"product: 504": 1}} if d["name"] == "quiet" else {})
    assert verdict.status is Status.FAIL
    assert "product: 504" in verdict.reason


def test_pod_that_gets_no_work_fails() -> None:
    def idle_pod(detail: Mapping[str, Any]) -> Mapping[str, Any]:
        pods = [dict(p, cpu_micro=0 if p["name"] == "p-1" else p["cpu_micro"]) for p in detail["pods"]]
        return {"pods": pods}

    assert _judged_with(SYNC, idle_pod).status is not Status.PASS
    shared = [o for o in _history() if o.op == SYNC]
    assert shared
    verdict = judge_autoscaling(Evidence(_idle_pod_with_same_totals(), _TOPOLOGY, "development", {}))
    assert verdict.status is Status.FAIL
    assert "not shared" in verdict.reason


def _idle_pod_with_same_totals() -> tuple[Observation, ...]:
    """Another pod does one pod's work, so the totals and the autoscaler's decisions stay the same."""
    changed = []
    for o in _history():
        if o.op == SYNC and len(o.detail["pods"]) > 1:
            pods = [dict(p) for p in o.detail["pods"]]
            pods[0]["cpu_micro"] += pods[1]["cpu_micro"]
            pods[1]["cpu_micro"] = 0
            changed.append(replace(o, detail={**o.detail, "pods": pods}))
        else:
            changed.append(o)
    return tuple(changed)


def test_pod_that_never_becomes_ready_fails() -> None:
    assert _judged(*(o for o in _history() if o.detail.get("what") != "ready")).status is Status.FAIL


def test_decision_that_differs_from_the_algorithm_is_unknown() -> None:
    """The decision is the rig's, not the platform's."""
    verdict = _judged_with(SYNC, lambda d: {"desired": 12} if d["at_s"] == 30 else {})
    assert verdict.status is Status.UNKNOWN
    assert "the algorithm says" in verdict.reason


def test_load_without_scale_up_or_history_without_scale_down_is_unknown() -> None:
    without_load = _judged_with(SYNC, lambda d: {"pods": [dict(p, cpu_micro=10) for p in d["pods"]]})
    assert without_load.status is Status.UNKNOWN
    cut_short = _judged(*(o for o in _history() if o.op != SYNC or o.detail["at_s"] < 80))
    assert cut_short.status is Status.UNKNOWN


@pytest.mark.parametrize("change", [{"cpu_share": 0.95}, {"unsent": 20}])
def test_overloaded_load_generator_is_unknown(change: Mapping[str, float]) -> None:
    assert _judged_with(SEGMENT, lambda _: change).status is Status.UNKNOWN


def test_pod_that_the_engine_cannot_create_is_unknown() -> None:
    refused = Observation(12.0, "s", "rig", POD, "p-3", Outcome.FAILED, {"what": "create", "message": "no"})
    assert _judged(*_history(), refused).status is Status.UNKNOWN


def test_empty_history_and_pods_without_data_are_unknown() -> None:
    assert _judged().status is Status.UNKNOWN
    assert _judged_with(SYNC, lambda _: {"pods": [{}]}).status is Status.UNKNOWN


@pytest.mark.parametrize(
    ("change", "words"),
    [
        (lambda _: {"desired": 99}, "outside the table's bounds"),
        (lambda _: {"desired": 3}, "never needed more than the minimum"),
        (lambda sync: {"pods": [pod | {"ready": False} for pod in sync["pods"]]}, "never all ready under load"),
    ],
)
def test_run_in_which_sim_did_not_scale_under_load_is_unknown(
    change: Callable[[Mapping[str, Any]], Mapping[str, Any]], words: str
) -> None:
    verdict = _judged_with(SYNC, change)
    assert verdict.status is Status.UNKNOWN
    assert any(words in line for line in verdict.evidence), verdict.evidence
