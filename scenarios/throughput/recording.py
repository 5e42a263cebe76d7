"""Records a load generator's report as observations: the segment, its intervals, and its kinds of request."""

from __future__ import annotations

from typing import Any

from sim.checks import operations as ops
from sim.history import Outcome
from sim.load.samples import INTERVAL_S, LoadReport
from sim.scenario import ScenarioContext


def record(context: ScenarioContext, actor: str, target: str, report: LoadReport, **more: Any) -> None:
    """Record a report. ``actor`` is the generator's name, ``target`` the server it sent requests to."""
    for interval in report.intervals:
        context.record_at(
            report.began_s + interval.at_s + INTERVAL_S,
            ops.INTERVAL,
            target,
            Outcome.OK,
            actor=actor,
            segment=report.name,
            at_s=interval.at_s,
            due=interval.due,
            errors=interval.errors,
            answered=interval.answered,
            hdr=interval.latencies.encoded(),
        )
    ended_s = report.began_s + report.duration_s
    for kind in report.kinds:
        context.record_at(
            ended_s,
            ops.KIND,
            kind.name,
            Outcome.OK,
            actor=actor,
            segment=report.name,
            service=kind.service,
            count=kind.count,
            errors=kind.errors,
            created=kind.created,
            hdr=kind.latencies.encoded(),
        )
    context.record_at(
        ended_s,
        ops.SEGMENT,
        target,
        Outcome.OK,
        actor=actor,
        name=report.name,
        engine=actor,
        workers=report.workers,
        rate_per_s=report.rate_per_s,
        duration_s=round(report.duration_s, 3),
        due=report.due,
        unsent=report.unsent,
        abandoned=report.abandoned,
        errors=dict(report.errors),
        cpu_share=round(report.cpu_share, 4),
        late_p99_s=round(report.late.quantile_s(0.99), 6),
        in_flight_max=report.in_flight_max,
        cut_short=report.cut_short,
        hdr=report.latencies.encoded(),
        **more,
    )
