"""The charts of a load test: over time, by percentile, by step, and CPU by component."""

from __future__ import annotations

from collections.abc import Sequence

from sim.checks.attempts import contention_of
from sim.checks.operations import FAULT
from sim.checks.statistics import load_history
from sim.checks.statistics.load_steps import Promise, climb
from sim.documented.checks.flow_history import FlowHistory, flows_in
from sim.documented.checks.rate_wording import capacity_text
from sim.documented.comparison.earlier_run import capacity_of
from sim.documented.report.charts import latency, load_cpu, load_data, load_steps, load_timeline
from sim.documented.report.charts.chart import Chart
from sim.history import Observation
from sim.report.charts import operations
from sim.report.charts.rate_curve import RateCurve, rate_curve

_FEWEST = 20


def load_charts(observations: Sequence[Observation], promise: Promise) -> tuple[Chart, ...]:
    """Empty without open-loop load."""
    segments = load_history.loads(observations)
    seconds = load_data.seconds(segments.values())
    if not seconds:
        return ()
    drawn = [
        _curve_of(flow) for flow in flows_in(observations, contention_of(observations)).values() if len(flow.stages) > 1
    ]
    climbed = climb(segments, promise)
    if len(climbed.steps) > 1:
        drawn.append(
            Chart(
                "Load step by step",
                load_steps.load_steps(climbed, promise),
                load_steps.summary(climbed),
                (("curve due", "measured"), ("ideal", "offered rate"), ("bound", "objective")),
            )
        )
    if uses := load_data.uses(observations):
        drawn.append(
            Chart(
                "CPU by component and step",
                load_cpu.load_cores(uses),
                load_cpu.summary(uses),
                (("heat", "share of a core, or of the limit"), ("heat held", "▲ throttled by its limit")),
            )
        )
    bands = operations.bands([o for o in observations if o.op == FAULT], seconds[-1].t_s)
    legend = [
        ("op ok", "successful"),
        ("op failed", "errors"),
        ("curve sent", "due"),
        ("curve due", "99th percentile"),
        ("curve median", "median"),
    ]
    if bands:
        legend.append(("fault-band", "fault active"))
    drawn.append(
        Chart(
            "Load over time",
            load_timeline.load_timeline(seconds, bands, promise.p99_s),
            load_timeline.summary(seconds),
            tuple(legend),
        )
    )
    measured = load_data.measured(segments)
    if measured is not None and measured.latencies.count >= _FEWEST:
        shown = latency.Latencies((), tuple(measured.latencies.ordered_s()))
        drawn.append(
            Chart(
                "Latency by percentile",
                latency.latency_percentiles(shown),
                latency.summary(shown, "answered"),
                (("curve due", "from when it was due"),),
            )
        )
    return tuple(drawn)


def _curve_of(flow: FlowHistory) -> Chart:
    terms = flow.terms
    summary = f"It {capacity_text(capacity_of(flow))}. A filled dot is a rate that did not hold."
    stages = tuple(sorted(flow.stages, key=lambda stage: stage.rate_per_s))
    picture = rate_curve(RateCurve(terms.name, summary, stages, terms.objective), terms.unit)
    legend = (("curve due", "99th percentile"), ("bound", "objective"))
    return Chart(f"Rising rate of {terms.label}", picture, summary, legend)
