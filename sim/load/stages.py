"""Turns the report of some seconds of load, and the readings taken meanwhile, into a stage of a rising rate."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from sim.checks.climb.stage import Stage
from sim.checks.statistics.histogram import Latencies
from sim.load.samples import Interval, LoadReport
from sim.load.use_meter import UseMeter

MAX_IN_FLIGHT = 192
"""More than MySQL and PostgreSQL accept by default."""
GRACE_S = 1.0
"""A request that has not been sent so long after its stage has failed."""
NO_CONNECTION_LEFT = re.compile(
    r"too many (?:connections|clients)|max number of clients|connection slots are reserved|max_user_connections",
    re.IGNORECASE,
)
_CATCHING_UP_S = 2
"""After a second without a free core, the requests that have piled up still delay others."""


def stage_of(
    report: LoadReport,
    meter: UseMeter,
    max_connections: Mapping[str, int],
    flow_medians_s: list[float],
    *,
    sent_s: float,
    queue_delay_s: float = 0.0,
) -> Stage:
    """``flow_medians_s`` has the median latency of each second of the flow so far; this stage's are added to it.

    ``sent_s`` is the time until the last request was answered.
    """
    medians_s = [second.latencies.quantile_s(0.5) for second in report.intervals if second.latencies.count]
    flow_medians_s += medians_s
    saturated = meter.saturated_seconds(report.began_s)
    return Stage(
        rate_per_s=report.rate_per_s,
        duration_s=round(report.duration_s, 2),
        acknowledged=report.good,
        failed=report.due - report.good,
        carried_per_s=round(report.good / (sent_s + queue_delay_s), 2),
        usual_median_s=min(flow_medians_s, default=0.0),
        last_median_s=medians_s[-1] if medians_s else 0.0,
        p99_s=report.latencies.quantile_s(0.99),
        queue_delay_s=round(queue_delay_s, 2),
        message=max(report.errors, key=report.errors.__getitem__, default="").removeprefix("failed: "),
        machine_share=meter.machine_share(report.duration_s),
        generator_cores=round(report.cpu_share, 2),
        containers=tuple(meter.uses(report.duration_s, max_connections)),
        calm_p99_s=_latencies_in(_calm_seconds(report, saturated)).quantile_s(0.99),
        calm_failed=sum(second.errors for second in _calm_seconds(report, saturated)),
        saturated_s=_longest_run(saturated),
    )


def _calm_seconds(report: LoadReport, saturated: Collection[int]) -> Iterator[Interval]:
    for second in report.intervals:
        if not any(-1 <= second.at_s - busy <= _CATCHING_UP_S for busy in saturated):
            yield second


def _latencies_in(seconds: Iterable[Interval]) -> Latencies:
    latencies = Latencies()
    for second in seconds:
        latencies.merge(second.latencies)
    return latencies


def _longest_run(seconds: Sequence[int]) -> int:
    longest = length = 0
    for second in sorted(seconds):
        length = length + 1 if second - 1 in seconds else 1
        longest = max(longest, length)
    return longest
