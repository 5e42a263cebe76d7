"""Summarises a load test in 80 columns: rates, latency percentiles, errors by reason, and the generator's state."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator
from dataclasses import asdict

from sim.checks.statistics.load_history import CPU_SHARE, LATE_BOUND_S, UNSENT_SHARE
from sim.documented.load.limits import LoadVerdict
from sim.load.samples import LoadReport, RequestStatistics
from sim.support.durations import latency_text
from sim.verdict import Status

_SHARES = (0.5, 0.9, 0.95, 0.99, 0.999)
_REASONS = 6
_NAME = 22
_CONCLUSIONS = {
    Status.PASS: "within the limits",
    Status.FAIL: "beyond the limits",
    Status.UNKNOWN: "not enough evidence",
}


def saturation_note(report: LoadReport) -> str:
    """Why these numbers may show the generator's limits, not the platform's; empty when it kept up."""
    if report.cpu_share > CPU_SHARE:
        return f"it used {100 * report.cpu_share:.0f} % of a core"
    if report.unsent > UNSENT_SHARE * report.due:
        return f"{report.unsent} of {report.due} requests were never sent"
    if report.late.quantile_s(0.99) > LATE_BOUND_S:
        return f"it sent up to {1000 * report.late.quantile_s(0.99):.0f} ms late (99th percentile)"
    return ""


def lines(url: str, seed: int, report: LoadReport, verdict: LoadVerdict | None = None) -> Iterator[str]:
    """The summary as text."""
    answered = sum(interval.answered for interval in report.intervals)
    good_per_s = answered / report.duration_s if report.duration_s else 0.0
    yield f"{url}  seed {seed}"
    yield (
        f"{report.due} requests due in {report.duration_s:.1f} s ({report.due / max(report.duration_s, 1e-9):.1f}/s), "
        f"{good_per_s:.1f}/s successful"
    )
    if report.cut_short:
        yield "interrupted: the results cover only the part that ran"
    yield ""
    yield "latency from the scheduled time"
    percentiles = [f"p{100 * share:g} {latency_text(report.latencies.quantile_s(share))}" for share in _SHARES]
    yield "  " + (
        "  ".join([*percentiles, f"max {latency_text(report.latencies.max_s)}"])
        if report.good
        else "no successful request"
    )
    yield ""
    yield f"{'request':<{_NAME}}{'service':<14}{'count':>7}{'errors':>8}{'p50':>9}{'p99':>10}"
    for kind in sorted(report.kinds, key=lambda k: -k.count):
        yield _row(kind)
    yield ""
    yield from _error_lines(report)
    if why := saturation_note(report):
        yield "generator saturated:" if verdict else "UNKNOWN: generator saturated, these numbers show its limit:"
        yield f"  {why}; more workers, or a lower rate"
    if verdict:
        yield ""
        yield from _verdict_lines(verdict)
    elif report.error_count:
        yield "no limit is set; --max-errors 1% would let failed requests fail this test"


def _verdict_lines(verdict: LoadVerdict) -> Iterator[str]:
    latencies = [f"p{percentile} {limit_ms:g} ms" for percentile, limit_ms in verdict.limits.latency_ms.items()]
    yield ", ".join([f"limits for each kind of request: errors {verdict.limits.error_percent:g} %", *latencies])
    yield f"{verdict.status}: {_CONCLUSIONS[verdict.status]}"
    yield from (f"  {breach.request}: {breach.message}" for breach in verdict.breaches)
    if verdict.status is Status.UNKNOWN:
        yield from (f"  {gap}" for gap in verdict.gaps)
    if verdict.not_sent:
        yield from textwrap.wrap(f"not sent, so not judged: {', '.join(verdict.not_sent)}", 80, subsequent_indent="  ")


def _row(kind: RequestStatistics) -> str:
    percentiles = [
        latency_text(kind.latencies.quantile_s(share)) if kind.latencies.count else "none" for share in (0.5, 0.99)
    ]
    return (
        f"{kind.name[: _NAME - 1]:<{_NAME}}{(kind.service or 'object store')[:13]:<14}{kind.count:>7}{kind.errors:>8}"
        f"{percentiles[0]:>9}{percentiles[1]:>10}"
    )


def _error_lines(report: LoadReport) -> Iterator[str]:
    errors = sorted(report.errors.items(), key=lambda entry: -entry[1])
    yield f"errors: {report.error_count} of {report.good + report.error_count}"
    for reason, count in errors[:_REASONS]:
        yield f"  {count:>6}  {reason}"[:80]
    if len(errors) > _REASONS:
        yield f"          and {len(errors) - _REASONS} more reasons"
    if report.abandoned:
        yield f"abandoned: {report.abandoned} (an earlier request of their journey failed)"
    processes = "process" if report.workers == 1 else "processes"
    yield (
        f"generator: {report.workers} {processes}, {100 * report.cpu_share:.0f} % of a core at most, "
        f"{report.unsent} unsent, {report.in_flight_max} in flight at most"
    )


def document(url: str, seed: int, report: LoadReport, verdict: LoadVerdict | None = None) -> dict[str, object]:
    """The summary as JSON values."""
    return {
        "url": url,
        "seed": seed,
        "rate_per_s": report.rate_per_s,
        "duration_s": round(report.duration_s, 3),
        "due": report.due,
        "good": report.good,
        "errors": dict(report.errors),
        "abandoned": report.abandoned,
        "unsent": report.unsent,
        "cut_short": report.cut_short,
        "latency_ms": {f"p{100 * share:g}": round(1000 * report.latencies.quantile_s(share), 3) for share in _SHARES}
        | {"max": round(1000 * report.latencies.max_s, 3)},
        "kinds": {
            kind.name: {
                "service": kind.service,
                "count": kind.count,
                "errors": kind.errors,
                "p50_ms": round(1000 * kind.latencies.quantile_s(0.5), 3),
                "p99_ms": round(1000 * kind.latencies.quantile_s(0.99), 3),
            }
            for kind in report.kinds
        },
        "generator": {
            "workers": report.workers,
            "cpu_share": round(report.cpu_share, 4),
            "late_p99_ms": round(1000 * report.late.quantile_s(0.99), 3),
            "saturated": saturation_note(report),
        },
        "hdr": report.latencies.encoded(),
        **(_verdict_document(verdict) if verdict else {}),
    }


def _verdict_document(verdict: LoadVerdict) -> dict[str, object]:
    latencies = {f"p{percentile}_ms": limit_ms for percentile, limit_ms in verdict.limits.latency_ms.items()}
    return {
        "verdict": verdict.status,
        "limits": {"error_percent": verdict.limits.error_percent, **latencies},
        "breaches": [asdict(breach) for breach in verdict.breaches],
        "not_sent": list(verdict.not_sent),
        "missing_evidence": list(verdict.gaps),
    }
