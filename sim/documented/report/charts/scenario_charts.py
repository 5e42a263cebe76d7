"""Selects the charts for a scenario by what its history contains, not by the scenario's name."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sim.checks.statistics.load_steps import Promise
from sim.documented.report.charts import capacity_model, latency, replicas
from sim.documented.report.charts.chart import Chart
from sim.documented.report.charts.load import load_charts
from sim.history import Observation
from sim.report.charts import isolation, operations
from sim.report.charts.isolation_matrix import isolation_matrix
from sim.report.charts.operations_timeline import operations_timeline

_FEWEST_FOR_PERCENTILES = 20
_FEWEST_FOR_A_SERIES = 2


def charts(observations: Sequence[Observation], promise: Promise = Promise()) -> tuple[Chart, ...]:  # noqa: B008 - frozen
    """Empty when the scenario has no series or matrix to draw."""
    drawn = []
    if questions := isolation.access_results(observations):
        # There is one for each isolation scenario: those where everything is as documented start folded.
        differing = any(question.state in isolation.DIFFERENCES for question in questions)
        title = "Access, documented and observed"
        drawn.append(Chart(title, isolation_matrix(questions), isolation.summary(questions), opens=differing))
    drawn += _timelines(observations)
    timed = latency.latencies(observations)
    if timed and len(timed.reported_s) >= _FEWEST_FOR_PERCENTILES:
        legend = [("curve due", "from when it was due" if timed.from_due_s else "from when it was sent")]
        if timed.from_due_s:
            legend.append(("curve sent", "from when it was sent"))
        drawn.append(
            Chart(
                "Latency by percentile",
                latency.latency_percentiles(timed),
                latency.summary(timed),
                tuple(legend),
            )
        )
    if syncs := replicas.decisions(observations):
        legend = [("curve due", "desired; below, CPU usage"), ("curve sent", "ready")]
        drawn.append(Chart("Replicas", replicas.replicas(syncs), replicas.summary(syncs), tuple(legend)))
    if (model := capacity_model.predicted_latency(observations, promise)) is not None:
        legend = [("curve sent", "predicted from measured costs"), ("bound", "objective")]
        caption = capacity_model.summary(model, promise.p99_s)
        drawn.append(
            Chart(
                "Latency, predicted and measured",
                capacity_model.prediction_chart(model, promise.p99_s),
                caption,
                tuple(legend),
            )
        )
    return (*drawn, *load_charts(observations, promise))


def with_expected_errors(chart: Chart) -> Chart:
    """For a scenario that passed: operations that failed around an injected fault are its expected effect."""
    if not {"fault-band", "op failed"} <= {class_ for class_, _ in chart.legend}:
        return chart
    legend = tuple(
        (class_, "failed, as expected of the fault" if class_ == "op failed" else label)
        for class_, label in chart.legend
    )
    return replace(chart, legend=legend, errors_expected=True)


def _timelines(observations: Sequence[Observation]) -> list[Chart]:
    """One timeline per kind of operation, each with the same faults."""
    series = {op: operations.operations(observations, op) for op in operations.SERIES}
    drawn = []
    for op, seen in series.items():
        if seen is None or len(seen.done) < _FEWEST_FOR_A_SERIES:
            continue
        legend = [("op ok", "confirmed"), ("op unsure", "indeterminate")]
        legend += [("op refused", "refused with 409") if seen.only_refused else ("op failed", "failed")]
        if seen.bands:
            legend += [("fault-band", "fault active")]
        if seen.latencies:
            legend += [("slow", "slowest in each interval")]
        title = f"{operations.SERIES[op]} over time"
        drawn.append(Chart(title, operations_timeline(seen), operations.summary(seen), tuple(legend)))
    return drawn
