"""Judges a load test by limits for errors and latency. Pure.

Each kind of request has to keep them by itself, so that a rare one cannot fail unnoticed. Then the total does too.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from sim.checks.statistics.load_history import CPU_SHARE
from sim.load.samples import LoadReport, RequestStatistics
from sim.verdict import Status

DEFAULT_ERROR_PERCENT = 1.0
"""Applies beside a latency limit: latencies are those of successful requests, so timeouts would improve them."""
_STALL_S = 2.0
"""A generator that stalls as long as its connection timeout can cause errors itself."""


@dataclass(frozen=True, slots=True)
class LoadLimits:
    """The highest acceptable values. ``latency_ms``: percentile (99) → its limit."""

    error_percent: float
    latency_ms: Mapping[int, float]


@dataclass(frozen=True, slots=True)
class Breach:
    """One kind of request beyond one limit. ``conclusive``: the generator's own delays cannot explain it."""

    request: str
    metric: str
    measured: float
    limit: float
    conclusive: bool
    message: str


@dataclass(frozen=True, slots=True)
class LoadVerdict:
    """``gaps`` say what evidence is missing for a PASS. ``not_sent`` are kinds of request that never came up."""

    limits: LoadLimits
    breaches: tuple[Breach, ...]
    gaps: tuple[str, ...]
    not_sent: tuple[str, ...]

    @property
    def status(self) -> Status:
        if any(breach.conclusive for breach in self.breaches):
            return Status.FAIL
        return Status.UNKNOWN if self.gaps else Status.PASS


def judge_load(
    report: LoadReport, limits: LoadLimits, planned: Collection[str], *, saturated: bool, needs_whole_mix: bool
) -> LoadVerdict:
    """Compares every kind of request with the limits.

    ``saturated``: the generator did not keep up. ``needs_whole_mix``: a PASS needs each ``planned`` kind of request.
    """
    not_sent = set(planned) - {kind.name for kind in report.kinds}
    breaches: list[Breach] = []
    gaps = [] if report.kinds else ["no request was completed"]
    for kind in sorted(report.kinds, key=lambda kind: (-kind.errors / kind.count, kind.name)):
        breaches += _breaches(kind, report, limits, saturated=saturated)
    if not_sent and needs_whole_mix:
        gaps.append("a part of --mix was not sent; try a longer --duration")
    if saturated:
        gaps.append("the generator did not keep up")
    if report.cut_short:
        gaps.append("the test was interrupted")
    return LoadVerdict(limits, tuple(breaches), tuple(gaps), tuple(sorted(not_sent)))


def _breaches(kind: RequestStatistics, report: LoadReport, limits: LoadLimits, *, saturated: bool) -> Iterator[Breach]:
    percent = 100 * kind.errors / kind.count
    if percent > limits.error_percent:
        message = f"{kind.errors} of {kind.count} failed ({percent:.3g} %)"
        conclusive = not saturated or report.late.max_s < _STALL_S
        yield Breach(kind.name, "error_percent", percent, limits.error_percent, conclusive, message)
    for percentile, limit_ms in limits.latency_ms.items():
        measured_ms = round(1000 * kind.latencies.quantile_s(percentile / 100), 3)
        if measured_ms > limit_ms:
            message = f"p{percentile} is {measured_ms:.1f} ms, of {kind.latencies.count} successful"
            beyond_own_delay = report.cpu_share <= CPU_SHARE and measured_ms - 1000 * report.late.max_s > limit_ms
            conclusive = not saturated or beyond_own_delay
            yield Breach(kind.name, f"p{percentile}_ms", measured_ms, limit_ms, conclusive, message)
