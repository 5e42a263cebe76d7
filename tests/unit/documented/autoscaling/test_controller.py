"""The autoscaler's control loop: stabilisation windows, several metrics, bounds, and what a steady load settles on."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sim.documented.autoscaling.controller import Controller
from sim.documented.autoscaling.limits import ScaleEvent
from sim.documented.autoscaling.model import (
    CPU,
    MEMORY,
    Behaviour,
    Rules,
    ScaledPod,
    Spec,
    Timing,
    Usage,
    UtilizationTarget,
)

_MINUTE = 60.0


def _pods(count: int, at_s: float = 0.0) -> list[ScaledPod]:
    return [
        ScaledPod(f"pod-{i}", {CPU: 1000, MEMORY: 1000}, started_s=at_s, ready_changed_s=at_s) for i in range(count)
    ]


def _usage(levels: Sequence[int], now_s: float) -> dict[str, Usage]:
    return {f"pod-{i}": Usage(level, now_s) for i, level in enumerate(levels)}


def _using(
    now_s: float, count: int, cpu: int | None = None, memory: int | None = None
) -> Mapping[str, Mapping[str, Usage]]:
    seen = {CPU: cpu, MEMORY: memory}
    return {name: _usage([level] * count, now_s) for name, level in seen.items() if level is not None}


def _stabilised(recommended: list[tuple[int, float]], current: int, proposed: int, up_s: float, down_s: float) -> int:
    """The replicas left of a proposal after stabilisation. ``recommended``: earlier (replicas, minutes ago)."""
    behaviour = Behaviour(Rules(up_s, ()), Rules(down_s, ()))
    controller = Controller(Spec(0, 10_000, (), behaviour))
    controller._recommendations = [
        ScaleEvent(10_000 - minutes * _MINUTE, replicas) for replicas, minutes in recommended
    ]
    return controller._stabilised(10_000, current, proposed)


@pytest.mark.parametrize(
    ("recommended", "current", "proposed", "up_s", "down_s", "expected"),
    [
        ([], 100, 5, 0, 0, 5),
        ([(4, 2), (5, 1)], 100, 3, 0, 180, 5),
        ([(4, 2), (5, 1)], 1, 7, 300, 0, 4),
        ([(1, 2), (2, 1)], 100, 3, 300, 0, 3),
        ([(4, 2), (5, 1)], 1, 3, 0, 300, 3),
        ([(10, 10), (9, 9)], 100, 3, 0, 0, 3),
        ([(10, 10), (9, 9)], 1, 100, 0, 0, 100),
        ([(10, 10), (4, 1), (5, 2), (9, 9)], 100, 3, 0, 180, 5),
        ([(10, 100), (6, 1), (5, 2), (9, 3)], 1, 100, 300, 0, 5),
    ],
)
def test_stabilisation_window_limits_a_proposal_by_earlier_recommendations(
    recommended: list[tuple[int, float]], current: int, proposed: int, up_s: float, down_s: float, *, expected: int
) -> None:
    """Cases of ``TestNormalizeDesiredReplicasWithBehavior`` in Kubernetes' ``horizontal_test.go``."""
    assert _stabilised(recommended, current, proposed, up_s, down_s) == expected


@pytest.mark.parametrize(
    ("recommended", "expected"),
    [
        ([], 3),
        ([(4, 2), (5, 1)], 5),
        ([(1, 2), (2, 1)], 3),
        ([(10, 10), (9, 9)], 3),
        ([(10, 10), (4, 1), (5, 2), (9, 9)], 5),
    ],
)
def test_without_behaviour_the_default_five_minute_window_applies(
    recommended: list[tuple[int, float]], expected: int
) -> None:
    """Cases of ``TestNormalizeDesiredReplicas`` in ``horizontal_test.go``, with a proposal of 3."""
    controller = Controller(Spec(0, 10_000, ()))
    controller._recommendations = [
        ScaleEvent(10_000 - minutes * _MINUTE, replicas) for replicas, minutes in recommended
    ]
    assert controller._stabilised(10_000, 100, 3) == expected


def test_metric_that_needs_the_most_replicas_decides() -> None:
    """CPU alone would scale down, memory alone up."""
    controller = Controller(Spec(1, 10, (UtilizationTarget(CPU, 70), UtilizationTarget(MEMORY, 80))))
    decision = controller.sync(1000, 3, _pods(3), _using(1000, 3, cpu=100, memory=1000))
    assert (decision.proposed, decision.desired) == (4, 4)
    assert decision.percents == {CPU: 10, MEMORY: 100}


def test_missing_metric_prevents_scaling_down_but_not_up() -> None:
    """As in ``TestNoScaleDownOneMetricEmpty`` and ``TestScaleUpOneMetricEmpty``."""
    both = (UtilizationTarget(CPU, 50), UtilizationTarget(MEMORY, 80))
    down = Controller(Spec(2, 6, both)).sync(1000, 5, _pods(5), {CPU: _usage((100, 300, 500, 250, 250), 1000)})
    assert (down.desired, down.reason) == (5, "FailedGetMetrics")
    up = Controller(Spec(2, 6, (UtilizationTarget(CPU, 30), both[1]))).sync(
        1000, 3, _pods(3), {CPU: _usage((300, 400, 500), 1000)}
    )
    assert up.desired == 4
    assert up.invalid == ("memory: no metrics for resource memory",)


def test_replicas_stay_the_same_without_any_metric() -> None:
    decision = Controller(Spec(2, 6, (UtilizationTarget(CPU, 50),))).sync(1000, 4, _pods(4), {})
    assert (decision.desired, decision.proposed) == (4, None)


@pytest.mark.parametrize(("current", "expected"), [(1, 3), (20, 15), (0, 0)])
def test_minimum_and_maximum_apply_without_metrics(current: int, expected: int) -> None:
    """Zero replicas mean that autoscaling is switched off."""
    decision = Controller(Spec(3, 15, (UtilizationTarget(CPU, 70),))).sync(1000, current, _pods(current), {})
    assert decision.desired == expected


def test_scale_down_waits_five_minutes_and_then_goes_to_the_minimum_at_once() -> None:
    controller = Controller(Spec(3, 15, (UtilizationTarget(CPU, 70),)))
    current, scaled_down_at_s = 12, None
    for now_s in range(1000, 1600, 15):
        decision = controller.sync(now_s, current, _pods(current), _using(now_s, current, cpu=10))
        if decision.desired < current and scaled_down_at_s is None:
            scaled_down_at_s, current = now_s, decision.desired
    assert scaled_down_at_s is not None
    assert 300 <= scaled_down_at_s - 1000 <= 315
    assert current == 3


def test_scaled_timing_shortens_the_stabilisation_window() -> None:
    """Scaled by 20, the window of 300 s lasts 15 s."""
    controller = Controller(Spec(1, 15, (UtilizationTarget(CPU, 70),)), Timing().scaled(20))
    desired = [controller.sync(s, 6, _pods(6, -1000), _using(s, 6, cpu=10)).desired for s in range(18)]
    assert desired[14] == 6
    assert desired[16] == 1


def test_scale_up_without_behaviour_at_most_doubles_per_sync() -> None:
    controller = Controller(Spec(3, 15, (UtilizationTarget(CPU, 70),)))
    current, replicas = 3, []
    for now_s in range(1000, 1075, 15):
        level = 9800 // current  # 9.8 cores in all, shared evenly: 14 pods at 70 %
        current = controller.sync(now_s, current, _pods(current), _using(now_s, current, cpu=level)).desired
        replicas.append(current)
    assert replicas == [6, 12, 14, 14, 14]


@settings(max_examples=50)
@given(st.integers(100, 20_000), st.integers(1, 15), st.integers(1, 5), st.booleans())
def test_steady_load_settles_within_the_tolerance_or_at_a_bound(
    total: int, start: int, minimum: int, with_behaviour: bool
) -> None:
    spec = Spec(minimum, 15, (UtilizationTarget(CPU, 70),), Behaviour() if with_behaviour else None)
    controller = Controller(spec)
    current, last = max(start, minimum), 0
    for step in range(60):
        now_s = 1000 + 15.0 * step
        last, current = (
            current,
            controller.sync(now_s, current, _pods(current), _using(now_s, current, cpu=total // current)).desired,
        )
    assert current == last
    percent = total // current * 100 // 1000
    if percent > 77:
        assert current == 15
    elif percent < 63:
        # Either this is the minimum, or one pod fewer would exceed the target.
        assert current == minimum or -(-current * percent // 70) >= current
