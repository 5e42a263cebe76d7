"""Comparing two builds: regressions, builds without a change, and what stays inconclusive."""

from __future__ import annotations

import math
import random
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sim.checks.statistics import ratios
from sim.checks.statistics.changes import Call
from sim.documented.comparison.judgement import compare
from sim.documented.comparison.metrics import Better, merit
from sim.documented.comparison.model import Comparison, ComparisonRequest, FigureChange
from sim.documented.comparison.runs import ComparedBuild, differing_conditions, interleaved
from sim.documented.report.comparison import heads
from sim.errors import BadInput
from sim.history import History, Observation, Outcome
from sim.support.stored_files import HISTORY_FILE
from sim.verdict import Status
from tests.unit.documented.comparison.builds import BROKER, build, interleaved_builds, repeat

_MERITS = {"p50_ms", "p99_ms", "achieved_per_s"}


@pytest.fixture(autouse=True)
def _fewer_resamples(monkeypatch: pytest.MonkeyPatch) -> None:
    """Tests with many comparisons do not need precise intervals."""
    monkeypatch.setattr(ratios, "RESAMPLES", 3000)
    monkeypatch.setattr(ratios, "BLOCK_RESAMPLES", 100)


def _change_of(comparison: Comparison, metric: str) -> FigureChange:
    return next(c for c in comparison.changes if c.metric == metric)


def _compare_metrics(before: ComparedBuild, after: ComparedBuild, *metrics: str) -> Comparison:
    return compare(before, after, ComparisonRequest(metrics=metrics))


def test_slowdown_of_20_percent_is_a_regression_with_ten_repeats() -> None:
    """With each of 40 seeds some metric shows it, and each metric with at least 38 of them."""
    called = [compare(*interleaved_builds(10, seed, slower=1.2), ComparisonRequest()) for seed in range(40)]
    assert all(c.status is Status.FAIL for c in called)
    for metric in _MERITS:
        assert sum(_change_of(c, metric).call is Call.REGRESSION for c in called) >= 38


def test_same_build_is_rarely_a_regression_on_a_drifting_machine() -> None:
    found = [compare(*interleaved_builds(10, seed), ComparisonRequest()) for seed in range(100, 160)]
    assert sum(c.status is Status.FAIL for c in found) <= 3
    assert sum(c.status is Status.PASS for c in found) >= 50


@settings(max_examples=25)
@given(st.integers(0, 10**6), st.floats(0.01, 0.3), st.floats(0.7, 1.5))
def test_call_always_agrees_with_its_confidence_interval(seed: int, sigma: float, slower: float) -> None:
    for change in compare(*interleaved_builds(8, seed, sigma=sigma, slower=slower), ComparisonRequest()).changes:
        worse = change.worse
        assert worse is not None
        assert worse.lower <= worse.value <= worse.upper
        expected = {
            Call.REGRESSION: worse.lower > 1,
            Call.IMPROVEMENT: worse.upper < 1,
            Call.SAME: worse.upper < 1.2,
            Call.INCONCLUSIVE: worse.upper >= 1.2,
        }
        assert expected[change.call]
        assert (change.repeats_needed == 0) == (change.call is not Call.INCONCLUSIVE)


def test_same_runs_give_exactly_the_same_comparison() -> None:
    sides = interleaved_builds(10, 7, slower=1.1)
    assert compare(*sides, ComparisonRequest()) == compare(*sides, ComparisonRequest())


def test_twice_the_suggested_repeats_resolve_most_inconclusive_metrics() -> None:
    resolved = inconclusive = 0
    for seed in range(12):
        noisy = _change_of(_compare_metrics(*interleaved_builds(8, seed, sigma=0.2), "p99_ms"), "p99_ms")
        if noisy.call is Call.INCONCLUSIVE and noisy.repeats_needed is not None and noisy.repeats_needed < 100:
            inconclusive += 1
            enough = interleaved_builds(8 + 2 * noisy.repeats_needed, seed, sigma=0.2)
            resolved += _change_of(_compare_metrics(*enough, "p99_ms"), "p99_ms").call is not Call.INCONCLUSIVE
    assert inconclusive >= 4
    assert resolved >= 0.7 * inconclusive


def test_interleaved_runs_show_a_change_that_drift_hides_otherwise() -> None:
    """Interleaved runs are compared in pairs, which see the same machine load."""
    before, after = interleaved_builds(10, 5, slower=1.2, drift=0.8)
    assert compare(before, after, ComparisonRequest()).paired
    apart = replace(
        after, repeats=tuple(repeat(100 + i, r.record.scenarios[0].numbers) for i, r in enumerate(after.repeats))
    )
    unpaired = compare(before, apart, ComparisonRequest())
    assert not unpaired.paired
    assert _change_of(compare(before, after, ComparisonRequest()), "p50_ms").call is Call.REGRESSION
    assert _change_of(unpaired, "p50_ms").call is Call.INCONCLUSIVE


def test_only_performance_metrics_are_compared() -> None:
    """Counts, bounds and the effects of injected faults are not."""
    compared = {c.metric for c in compare(*interleaved_builds(6, 1), ComparisonRequest()).changes}
    assert compared == _MERITS
    assert merit("knee_per_s") is Better.HIGHER
    assert merit("leader_rto_s") is Better.LOWER
    for name in ("samples", "offered_per_s", "p99_upper_ms", "generator_late_p99_ms", "control_max_ms", "errors"):
        assert merit(name) is None


def test_any_recorded_number_can_be_compared_and_an_unknown_one_is_refused() -> None:
    before, after = interleaved_builds(6, 1)
    assert [c.metric for c in _compare_metrics(before, after, "control_stall_ms").changes] == ["control_stall_ms"]
    with pytest.raises(BadInput, match="p51_ms"):
        _compare_metrics(before, after, "p51_ms")


def _compare_with_neighbour(seed: int, slower: float) -> Comparison:
    """Ten runs of each build. Between runs, the machine's speed varies by a factor of up to twenty.

    ``neighbour_p50_ms`` is the latency of an unchanged service in the same run.
    """
    rng = random.Random(seed)  # noqa: S311 - repeatable, not secret

    def numbers(factor: float) -> dict[str, float]:
        machine_load = rng.uniform(1, 20)
        noise = math.exp(rng.gauss(0, 0.06))
        return {"p50_ms": 3 * machine_load * factor * noise, "neighbour_p50_ms": 2 * machine_load}

    pairs = [(numbers(1.0), numbers(slower)) for _ in range(10)]
    return compare(
        build("a", [a for a, _ in pairs]), build("b", [b for _, b in pairs], offset_s=30), ComparisonRequest()
    )


def test_slowdown_of_20_percent_is_seen_relative_to_an_unchanged_neighbour() -> None:
    found = [_compare_with_neighbour(seed, 1.2) for seed in range(20)]
    assert all(c.status is Status.FAIL for c in found)
    assert sum(_compare_with_neighbour(seed, 1.0).status is Status.FAIL for seed in range(20)) <= 1
    change = _change_of(found[0], "p50_ms")
    assert change.beside
    assert min(change.before) > 3 * 0.5
    assert [c.metric for c in found[0].changes] == ["p50_ms"]
    line = dict(heads(found[0]))["beside"]
    assert len(f"beside  {line}") <= 80


def test_unknown_run_counts_if_it_has_the_latency_of_a_neighbour() -> None:
    """The machine was too slow for a verdict, but equally slow for both services."""
    numbers = [{"p50_ms": 3.0 + i / 50, "neighbour_p50_ms": 1.0} for i in range(6)]
    before = build("a", numbers)
    slow = repeat(5, {"p50_ms": 300.0, "neighbour_p50_ms": 97.0}, verdict=Status.UNKNOWN, offset_s=30)
    after = build("b", numbers[:5], offset_s=30)
    change = _change_of(compare(before, replace(after, repeats=(*after.repeats, slow)), ComparisonRequest()), "p50_ms")
    assert len(change.after) == 6
    assert change.call is Call.SAME


def test_neighbour_that_is_missing_in_some_runs_is_not_used() -> None:
    before = build("a", [{"p50_ms": 3.0 + i / 50, "neighbour_p50_ms": 1.0} for i in range(6)])
    after = build("b", [{"p50_ms": 3.0 + i / 50} for i in range(6)], offset_s=30)
    change = _change_of(compare(before, after, ComparisonRequest()), "p50_ms")
    assert not change.beside
    assert change.call is Call.SAME


def test_three_repeats_are_inconclusive_and_three_more_are_suggested() -> None:
    change = _change_of(compare(*interleaved_builds(3, 1, slower=3.0), ComparisonRequest()), "p50_ms")
    assert (change.call, change.repeats_needed) == (Call.INCONCLUSIVE, 3)


def test_metric_that_only_one_build_has_is_inconclusive_and_no_pass() -> None:
    """A comparison that guards a deployment must not ignore it."""
    before, _ = interleaved_builds(6, 1)
    after = build("after", [{"p50_ms": 3.0}] * 6, offset_s=30)
    found = compare(before, after, ComparisonRequest())
    assert _change_of(found, "p99_ms").call is Call.INCONCLUSIVE
    assert found.status is not Status.PASS


def test_unknown_runs_without_a_neighbour_are_left_out() -> None:
    """An overloaded load generator measures its own delays."""
    good = [repeat(i, {"p50_ms": 3.0 + i / 100}) for i in range(6)]
    overloaded = repeat(6, {"p50_ms": 900.0}, verdict=Status.UNKNOWN)
    found = compare(ComparedBuild("a", (*good, overloaded)), ComparedBuild("b", tuple(good)), ComparisonRequest())
    assert len(_change_of(found, "p50_ms").before) == 6


def test_pair_of_runs_with_a_late_load_generator_is_left_out() -> None:
    """Requests that are sent 0.2 s late show that the machine was overloaded."""
    before, after = interleaved_builds(8, 1)
    late = replace(before.repeats[2].record.scenarios[0], numbers={"p50_ms": 90.0, "generator_late_p99_ms": 200.0})
    third = replace(before.repeats[2], record=replace(before.repeats[2].record, scenarios=(late,)))
    with_late_run = replace(before, repeats=(*before.repeats[:2], third, *before.repeats[3:]))
    change = _change_of(compare(with_late_run, after, ComparisonRequest()), "p50_ms")
    assert (len(change.before), len(change.after)) == (7, 7)
    assert change.call is not Call.IMPROVEMENT


@pytest.mark.parametrize(
    ("failed", "call", "status"),
    [((0, 1), Call.REGRESSION, Status.FAIL), ((1, 0), Call.IMPROVEMENT, Status.PASS), ((6, 6), Call.SAME, Status.PASS)],
)
def test_changed_verdict_is_a_regression_or_improvement_whatever_the_metrics(
    failed: tuple[int, int], call: Call, status: Status
) -> None:
    sides = [
        ComparedBuild(
            name,
            tuple(
                repeat(i, {"p50_ms": 3.0}, verdict=Status.FAIL if i < count else Status.PASS, offset_s=offset)
                for i in range(6)
            ),
        )
        for name, count, offset in (("a", failed[0], 0), ("b", failed[1], 30))
    ]
    found = compare(sides[0], sides[1], ComparisonRequest())
    assert [v.call for v in found.verdicts] == [call]
    assert found.status is status


def test_runs_on_different_machines_are_inconclusive() -> None:
    before, after = interleaved_builds(8, 1, slower=2.0)
    bigger = replace(
        after,
        repeats=tuple(replace(r, record=replace(r.record, host=replace(r.record.host, cpus=8))) for r in after.repeats),
    )
    assert differing_conditions(before, bigger) == ("cores: 2 against 8",)
    found = compare(before, bigger, ComparisonRequest())
    assert {c.call for c in found.changes} == {Call.INCONCLUSIVE}


def test_change_from_zero_is_inconclusive() -> None:
    """There is no ratio to zero."""
    before, after = build("a", [{"p50_ms": 0.0}] * 6), build("b", [{"p50_ms": 1.0}] * 6, offset_s=30)
    assert _change_of(compare(before, after, ComparisonRequest()), "p50_ms").call is Call.INCONCLUSIVE


def test_builds_without_a_common_scenario_are_refused() -> None:
    before, after = interleaved_builds(6, 1)
    other = replace(
        after,
        repeats=tuple(
            replace(r, record=replace(r.record, scenarios=(replace(r.record.scenarios[0], name="a/b"),)))
            for r in after.repeats
        ),
    )
    with pytest.raises(BadInput, match="in common"):
        compare(before, other, ComparisonRequest())
    with pytest.raises(BadInput, match="a/b is not in both"):
        compare(before, after, ComparisonRequest(scenarios=("a/b",)))


def test_single_runs_show_their_ratio_but_stay_inconclusive(tmp_path: Path) -> None:
    """The ratio is taken from the latencies in their histories."""
    sides = []
    for name, factor in (("a", 1.0), ("b", 1.5)):
        directory = tmp_path / name
        directory.mkdir()
        history = History(directory / HISTORY_FILE)
        for i in range(400):
            due_s, latency_s = i / 20, factor * (0.003 + 0.001 * (i % 7))
            detail = {"intended_s": due_s, "latency_s": latency_s}
            history.append(Observation(due_s + latency_s, BROKER, "locust", "publish", "q", Outcome.OK, detail))
        history.close()
        one = repeat(0, {"p50_ms": 6.0 * factor})
        sides.append(ComparedBuild(name, (replace(one, directory=directory),)))
    change = _change_of(compare(sides[0], sides[1], ComparisonRequest()), "p50_ms")
    assert change.call is Call.INCONCLUSIVE
    assert change.worse is not None
    assert change.worse.value == pytest.approx(1.5, rel=0.01)


def test_runs_are_interleaved_only_if_the_builds_alternate_in_equal_numbers() -> None:
    before, after = interleaved_builds(6, 1)
    assert interleaved(before.repeats, after.repeats)
    assert interleaved(after.repeats, before.repeats)
    assert not interleaved(before.repeats[:5], after.repeats)
    assert not interleaved(before.repeats[:3], before.repeats[3:])
