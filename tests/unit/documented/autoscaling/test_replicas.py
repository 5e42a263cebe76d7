"""The replicas proposed for one resource, with the cases of Kubernetes' own tests of its replica calculator.

Source: kubernetes/kubernetes, ``pkg/controller/podautoscaler/replica_calculator_test.go`` (the resource cases and the
grouping of pods, with an initialisation period of 2 minutes and a readiness delay of 10 s).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.documented.autoscaling.model import (
    CPU,
    MEMORY,
    MetricUnavailable,
    PodPhase,
    ScaledPod,
    Timing,
    Usage,
    UtilizationTarget,
)
from sim.documented.autoscaling.replicas import Grouped, group, propose

_NOW_S = 100_000.0
_TIMING = Timing(cpu_initialisation_s=120.0, initial_readiness_delay_s=10.0)
_COOL_S = _NOW_S - 180.0
_HOT_S = _NOW_S


@dataclass(frozen=True, slots=True)
class _Case:
    """Each pod requests one core unless ``requests`` says otherwise. Strings have one letter for each pod."""

    name: str
    current: int
    levels: tuple[int, ...]
    target: int
    expected: int
    percent: int
    ready: str = ""
    started_s: tuple[float, ...] = ()
    phases: str = ""
    deleting: str = ""
    requests: tuple[int, ...] = ()
    pods: int = 0


_PHASES = {"R": PodPhase.RUNNING, "F": PodPhase.FAILED, "P": PodPhase.PENDING}

_UNEVEN = (400, 200, 310, 290, 302, 298, 301, 299, 300, 300)

_CASES = (
    _Case("scale up", 3, (300, 500, 700), 30, 5, 50),
    _Case("scale up less for unready pods", 3, (300, 500, 700), 30, 4, 60, ready="nyy"),
    _Case("scale up less for starting pods", 3, (300, 500, 700), 30, 4, 60, started_s=(_HOT_S, _COOL_S, _COOL_S)),
    _Case("no scale up for unready pods", 3, (400, 500, 700), 30, 3, 40, ready="ynn"),
    _Case("starting, unready pods", 3, (400, 500, 700), 30, 3, 40, ready="ynn", started_s=(_COOL_S, _HOT_S, _HOT_S)),
    _Case("failed pods are ignored", 2, (500, 700), 30, 4, 60, ready="yynn", phases="RRFF"),
    _Case("pods being deleted are ignored", 2, (500, 700), 30, 4, 60, ready="yynn", deleting="..xx"),
    _Case("scale down", 5, (100, 300, 500, 250, 250), 50, 3, 28),
    _Case("scale down without unready pods", 5, (100, 300, 500, 250, 250), 50, 2, 30, ready="yyynn"),
    _Case("scale down without unscheduled pods", 5, (100,), 50, 1, 10, ready="ynnnn", phases="RPPPP"),
    _Case(
        "scale down without starting pods",
        5,
        (100, 300, 500, 250, 250),
        50,
        2,
        30,
        started_s=(_COOL_S, _COOL_S, _COOL_S, _HOT_S, _HOT_S),
    ),
    _Case("scale down, failed pods", 5, (100, 300, 500, 250, 250), 50, 3, 28, ready="yyyyynn", phases="RRRRRFF"),
    _Case("scale down, deleted pods", 5, (100, 300, 500, 250, 250), 50, 3, 28, ready="yyyyynn", deleting=".....xx"),
    _Case("within the tolerance", 3, (1010, 1030, 1020), 100, 3, 102, requests=(900, 1000, 1100)),
    _Case("metrics of unknown pods", 4, (4000, 9500, 3000, 7000, 3200, 2000), 100, 24, 587, pods=4),
    _Case("missing metrics, scale down", 4, (400, 95), 100, 3, 24, pods=4),
    _Case("missing metrics, on target", 2, (1000,), 100, 2, 100, pods=2),
    _Case("missing metrics, above", 2, (1900,), 100, 2, 190, pods=2),
    _Case("missing metrics, below", 2, (600,), 100, 2, 60, pods=2),
    _Case("missing and unready", 3, (100, 450), 50, 3, 45, ready="nyy"),
    _Case("missing and starting", 3, (100, 450), 50, 3, 45, started_s=(_HOT_S, _COOL_S, _COOL_S)),
    _Case("missing and unready, scale up", 3, (100, 2000), 50, 4, 200, ready="nyy"),
    _Case(
        "missing and starting, scale up",
        3,
        (100, 2000),
        50,
        4,
        200,
        ready="nyy",
        started_s=(_HOT_S, _COOL_S, _COOL_S),
    ),
    _Case("missing and unready, scale down", 4, (100, 100, 100), 50, 3, 10, ready="nyyy"),
    _Case(
        "just beyond the tolerance",
        10,
        (150,) * 10,
        56,
        9,
        50,
        requests=(400, 200, 310, 290, 302, 298, 301, 299, 300, 300),
    ),
    _Case(
        "just within the tolerance",
        10,
        (150,) * 10,
        55,
        10,
        50,
        requests=(400, 200, 310, 290, 302, 298, 301, 299, 300, 300),
    ),
)


def _pods(case: _Case) -> list[ScaledPod]:
    count = case.pods or max(len(case.ready), len(case.phases), len(case.started_s), len(case.levels))
    return [
        ScaledPod(
            name=f"pod-{i}",
            requests_milli={CPU: case.requests[i] if case.requests else 1000},
            phase=_PHASES[case.phases[i]] if case.phases else PodPhase.RUNNING,
            ready=case.ready[i : i + 1] != "n",
            started_s=case.started_s[i] if case.started_s else 0.0,
            ready_changed_s=case.started_s[i] if case.started_s else 0.0,
            deleting=case.deleting[i : i + 1] == "x",
        )
        for i in range(count)
    ]


@pytest.mark.parametrize("case", _CASES, ids=lambda case: case.name)
def test_proposed_replicas_and_utilisation_match_kubernetes(case: _Case) -> None:
    usage = {f"pod-{i}": Usage(level, _NOW_S, 60.0) for i, level in enumerate(case.levels)}
    found = propose(case.current, UtilizationTarget(CPU, case.target), _pods(case), usage, timing=_TIMING, now_s=_NOW_S)
    assert (found.replicas, found.percent) == (case.expected, case.percent)


@pytest.mark.parametrize(
    ("pods", "usage", "message"),
    [
        ([ScaledPod("a", {CPU: 1000})], {}, "no metrics for resource cpu"),
        ([], {"a": Usage(1, _NOW_S)}, "no pods"),
        ([ScaledPod("a", {})], {"a": Usage(200, _NOW_S)}, "missing request for cpu"),
        ([ScaledPod("a", {CPU: 1000})], {"older": Usage(100, _NOW_S)}, "matched known pods"),
        ([ScaledPod("a", {CPU: 1000}, ready=False)], {"a": Usage(100, _NOW_S)}, "any ready pod"),
    ],
)
def test_missing_pods_requests_or_metrics_raise_instead_of_a_proposal(
    pods: Sequence[ScaledPod], usage: Mapping[str, Usage], message: str
) -> None:
    with pytest.raises(MetricUnavailable, match=message):
        propose(1, UtilizationTarget(CPU, 100), pods, usage, timing=_TIMING, now_s=_NOW_S)


def _grouped(*, ready: str = "", unready: str = "", missing: str = "") -> Grouped:
    return Grouped(frozenset(ready.split()), frozenset(unready.split()), frozenset(missing.split()))


def _pod(started: float | None, changed: float | None, *, ready: bool, phase: PodPhase = PodPhase.RUNNING) -> ScaledPod:
    """``started`` and ``changed`` are seconds before now."""
    return ScaledPod(
        "p",
        {CPU: 1000, MEMORY: 1000},
        phase,
        ready=ready,
        started_s=None if started is None else _NOW_S - started,
        ready_changed_s=None if changed is None else _NOW_S - changed,
    )


@pytest.mark.parametrize(
    ("name", "pod", "usage", "resource", "expected"),
    [
        ("a ready pod, memory", _pod(0, None, ready=True), Usage(1, _NOW_S, 60), MEMORY, _grouped(ready="p")),
        ("no ready condition yet", _pod(0, None, ready=False), Usage(1, _NOW_S), CPU, _grouped(unready="p")),
        ("never started", _pod(None, 0, ready=True), Usage(1, _NOW_S), CPU, _grouped(unready="p")),
        ("fresh while it starts", _pod(60, 30, ready=True), Usage(1, _NOW_S, 30), CPU, _grouped(ready="p")),
        ("not fresh while it starts", _pod(60, 30, ready=True), Usage(1, _NOW_S, 60), CPU, _grouped(unready="p")),
        ("never ready", _pod(600, 594, ready=False), Usage(1, 0), CPU, _grouped(unready="p")),
        ("not fresh, long started", _pod(180, 180, ready=True), Usage(1, _NOW_S - 120, 60), CPU, _grouped(ready="p")),
        ("was ready once", _pod(600, 540, ready=False), Usage(1, 0), CPU, _grouped(ready="p")),
        ("readiness changed at the delay", _pod(600, 590, ready=False), Usage(1, 0), CPU, _grouped(ready="p")),
        ("no metric", _pod(180, 180, ready=True), None, CPU, _grouped(missing="p")),
        ("pending", _pod(None, None, ready=False, phase=PodPhase.PENDING), None, CPU, _grouped(unready="p")),
        ("failed", _pod(180, 180, ready=False, phase=PodPhase.FAILED), Usage(1, _NOW_S), CPU, _grouped()),
    ],
)
def test_pods_are_grouped_by_readiness_and_metric_as_in_kubernetes(
    name: str, pod: ScaledPod, usage: Usage | None, resource: str, expected: Grouped
) -> None:
    assert group([pod], {"p": usage} if usage else {}, resource, _TIMING, _NOW_S) == expected, name


@given(st.integers(1, 50), st.integers(1, 2000), st.integers(1, 100))
def test_equal_pods_give_the_documented_formula(replicas: int, level: int, target: int) -> None:
    """ceil(replicas x utilisation / target), unless the utilisation is within a tenth of the target."""
    pods = [ScaledPod(f"p{i}", {CPU: 1000}) for i in range(replicas)]
    usage = {pod.name: Usage(level, _NOW_S) for pod in pods}
    found = propose(replicas, UtilizationTarget(CPU, target), pods, usage, timing=_TIMING, now_s=_NOW_S)
    percent = level * 100 // 1000
    assert found.percent == percent
    if abs(1 - percent / target) <= 0.1:
        assert found.replicas == replicas
    else:
        # Floating point, as in Kubernetes: the quotient may be slightly above a whole number, which adds a pod.
        assert (found.replicas - 1) * target <= replicas * percent <= found.replicas * target
