"""The report's first screen for many scenarios: one tile per group, with its results and one small chart."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from markupsafe import Markup

from sim.checks.statistics import load_history
from sim.checks.statistics.percentiles import percentile
from sim.documented.record import Record, ScenarioResult
from sim.documented.report.charts import latency, load_data, thumbnails
from sim.documented.report.summary import by_group
from sim.history import Observation
from sim.report.charts import isolation, operations
from sim.report.labels import duration_text, number_text
from sim.verdict import Status

_Observations = Mapping[str, Sequence[Observation]]
_FEWEST_LATENCIES = 20


@dataclass(frozen=True, slots=True)
class Thumbnail:
    """A small chart and its caption. ``scenario`` has the full chart."""

    picture: Markup
    caption: str
    scenario: str


@dataclass(frozen=True, slots=True)
class Tile:
    group: str
    results: tuple[ScenarioResult, ...]
    thumbnail: Thumbnail | None

    @property
    def passed(self) -> int:
        return sum(result.verdict is Status.PASS for result in self.results)


def tiles(record: Record, seen: _Observations) -> tuple[Tile, ...]:
    """``seen``: scenario → observations. The chart depends on what a group observed, not on its name."""
    found = []
    for group, results in by_group(record.scenarios).items():
        decided = [result for result in results if result.verdict is not Status.UNKNOWN]
        found.append(Tile(group, results, _drills(decided, seen) or _matrix(decided, seen) or _latency(decided, seen)))
    return tuple(found)


def _drills(results: Sequence[ScenarioResult], seen: _Observations) -> Thumbnail | None:
    """Timelines of the drills with the longest recovery times, failed ones first."""
    measured = [result for result in results if "rto_ms" in result.numbers]
    if len(measured) * 2 < len(results) and _latency(results, seen):
        return None  # a group of load tests, a few of which inject a fault
    rows: list[tuple[ScenarioResult, operations.Operations]] = []
    for result in sorted(measured, key=lambda r: (r.verdict is not Status.FAIL, -r.numbers["rto_ms"])):
        series = next(filter(None, (operations.operations(seen[result.name], op) for op in operations.SERIES)), None)
        if series is not None and len(rows) < thumbnails.MOST_DRILLS:
            rows.append((result, series))
    if not rows:
        return None
    longest_s = max(result.numbers["rto_ms"] for result in measured) / 1000
    picture = thumbnails.drills([(r.name.partition("/")[2], r.numbers["rto_ms"] / 1000, series) for r, series in rows])
    return Thumbnail(picture, f"longest RTO: {duration_text(longest_s)}", rows[0][0].name)


def _matrix(results: Sequence[ScenarioResult], seen: _Observations) -> Thumbnail | None:
    """The matrix of a failed scenario, else the one with the most observations."""
    sizes = {result.name: sum(o.op in isolation.OPS for o in seen[result.name]) for result in results}
    if sum(map(bool, sizes.values())) * 2 < len(results):
        return None
    for result in sorted(results, key=lambda r: (r.verdict is not Status.FAIL, -sizes[r.name])):
        if questions := isolation.access_results(seen[result.name]):
            differing = sum(question.state in isolation.DIFFERENCES for question in questions)
            caption = f"{result.name.partition('/')[2]}: {differing}/{number_text(len(questions))} differ"
            return Thumbnail(thumbnails.matrix(questions), caption, result.name)
    return None


def _latency(results: Sequence[ScenarioResult], seen: _Observations) -> Thumbnail | None:
    """The latency curve of the first load test that has one, failed ones first."""
    for result in sorted(results, key=lambda r: r.verdict is not Status.FAIL):
        if "p99_ms" not in result.numbers:
            continue
        ordered_s = _latencies_s(seen[result.name])
        if len(ordered_s) >= _FEWEST_LATENCIES:
            caption = f"{result.name.partition('/')[2]}: p99 {duration_text(percentile(ordered_s, 0.99))}"
            return Thumbnail(thumbnails.latency_curve(ordered_s), caption, result.name)
    return None


def _latencies_s(observations: Sequence[Observation]) -> Sequence[float]:
    if (load := load_data.measured(load_history.loads(observations))) is not None:
        return tuple(load.latencies.ordered_s())
    published = latency.latencies(observations)
    return published.reported_s if published else ()
