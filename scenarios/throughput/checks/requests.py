"""Checks sequential requests over a few connections: their latency, and the CPU time each one costs.

Operations: ``asked``, one per request (``phase``, ``route``, ``status``, ``latency_s``; ``neighbour`` marks requests to
an unchanged service, for comparison); ``step``, one per phase (``connections``, ``count``, ``duration_s`` and the
``cpu_share`` of one core that the rig itself used); ``metered``, one per server (``kind``, ``app``, ``asked``: whether
it belongs to a service that received requests, and the ``cpu_s`` used meanwhile); ``stretch``, a few sequential
requests (``count``, ``cpu_s`` of the service under test, ``neighbour_cpu_s`` of the gateway and the unchanged
services). The median stretch excludes those that a health probe disturbed.

This is a closed loop: a slow response delays the next request. It says nothing about many users at once, but compares
builds well.
"""

from __future__ import annotations

from collections.abc import Sequence
from statistics import median

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.statistics.load_history import CPU_SHARE
from sim.checks.statistics.percentiles import percentile
from sim.checks.statistics.thresholds import compare_percentile, compare_share
from sim.documented.comparison.metrics import NEIGHBOUR
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Status, Verdict

from .gateway import promised
from .objectives import ALERT_S

ALONE, TOGETHER = "alone", "together"
_SHARE = 0.95


def judge_requests(evidence: Evidence) -> Verdict:
    """FAIL when the documented alert would surely fire, or errors are too many; UNKNOWN where that was not measured."""
    findings = Findings.of(evidence)
    seen = evidence.observations
    everything, steps = only(seen, ops.ASKED), {str(o.detail.get("name")): o for o in only(seen, ops.STEP)}
    asked = [o for o in everything if not o.detail.get("neighbour")]
    beside = [o for o in everything if o.detail.get("neighbour") and o.outcome is Outcome.OK]
    if not asked:
        findings.inconclusive.append("no request was sent")
    for name in (ALONE, TOGETHER):
        if name not in steps or not _of(asked, name):
            findings.inconclusive.append(f"nothing was measured ({name})")
        else:
            _check_rig(steps[name], findings)
    _check_errors(everything, promised(evidence).error_share, findings)
    _check_latency(asked, findings)
    _note_rates(asked, findings)
    _note_neighbour(beside, findings)
    _note_costs(only(seen, ops.METERED), len(asked), findings)
    _note_stretches(only(seen, ops.STRETCH), findings)
    return findings.verdict(
        lambda numbers: (
            f"{len(everything)} requests answered; half within {numbers['p50_ms']:.1f} ms, 95 % (upper bound) within "
            f"{numbers['p95_upper_ms']:.1f} ms; one costs {numbers['cpu_ms_per_request']:.2f} ms of CPU"
        )
    )


def _of(asked: Sequence[Observation], phase: str) -> list[Observation]:
    return [o for o in asked if o.detail.get("phase") == phase]


def _check_rig(step: Observation, findings: Findings) -> None:
    share = float(step.detail.get("cpu_share", 0.0))
    if share > CPU_SHARE:
        findings.measurement_invalid = True
        findings.inconclusive.append(f"generator saturated: it used {100 * share:.0f} % of a core")


def _check_errors(asked: Sequence[Observation], allowed: float, findings: Findings) -> None:
    bad = [o for o in asked if o.outcome is not Outcome.OK]
    findings.numbers |= {"requests": float(len(asked)), "errors": float(len(bad))}
    if not asked:
        return
    comparison = compare_share(len(bad), len(asked), allowed)
    said = f"{bad[0].detail.get('route')} answered {bad[0].detail.get('status') or 'nothing'}" if bad else ""
    if comparison.status is Status.FAIL:
        findings.requests_failed(
            f"{len(bad)} of {len(asked)} requests failed, significantly more than {100 * allowed:g} %: {said}", bad
        )
    elif comparison.status is Status.UNKNOWN:
        findings.inconclusive.append(
            f"inconclusive: {len(bad)} errors of {len(asked)}, {100 * allowed:g} % allowed{f': {said}' if said else ''}"
        )


def _check_latency(asked: Sequence[Observation], findings: Findings) -> None:
    """Checks the 95th percentile, as the documented alert does; the median is of the requests sent one at a time."""
    good = [o for o in asked if o.outcome is Outcome.OK]
    ordered = sorted(float(o.detail["latency_s"]) for o in good)
    comparison = compare_percentile(ordered, _SHARE, ALERT_S)
    if comparison.bounded is None:
        findings.inconclusive.append("no request succeeded: there is no latency")
        return
    if comparison.bounded.upper is not None:
        findings.numbers["p95_upper_ms"] = _ms(comparison.bounded.upper)
    alone = sorted(float(o.detail["latency_s"]) for o in _of(good, ALONE))
    if alone:
        findings.numbers["p50_ms"] = _ms(percentile(alone, 0.5))
    limit = f"{1000 * ALERT_S:.0f} ms"
    if comparison.status is Status.FAIL:
        lower_ms = 1000 * (comparison.bounded.lower or 0.0)
        findings.late(f"the 95th percentile is above {limit}: at least {lower_ms:.0f} ms with 95 % confidence")
    elif comparison.status is Status.UNKNOWN:
        findings.inconclusive.append(f"inconclusive: the 95th percentile may be on either side of {limit}")


def _note_rates(asked: Sequence[Observation], findings: Findings) -> None:
    rate_per_s = _rate_per_s(asked)
    if rate_per_s is not None:
        findings.numbers["achieved_per_s"] = rate_per_s
        findings.notes.append(f"each of several concurrent connections gets {rate_per_s:.1f} responses a second")
    routes = sorted({str(o.detail.get("route")) for o in asked})
    if routes:
        findings.notes.append(f"routes: {', '.join(routes)}")


def _rate_per_s(asked: Sequence[Observation]) -> float | None:
    """Requests per second that one of several connections would reach if it sent nothing else; None without any."""
    taken_s = [float(o.detail["latency_s"]) for o in _of(asked, TOGETHER) if o.outcome is Outcome.OK]
    return round(len(taken_s) / sum(taken_s), 4) if sum(taken_s) > 0 else None


def _note_neighbour(beside: Sequence[Observation], findings: Findings) -> None:
    """The same figures for the unchanged service: they show the effect of the machine, not of the build."""
    alone = sorted(float(o.detail["latency_s"]) for o in _of(beside, ALONE))
    rate_per_s = _rate_per_s(beside)
    if alone:
        findings.numbers[f"{NEIGHBOUR}p50_ms"] = _ms(percentile(alone, 0.5))
    if rate_per_s is not None:
        findings.numbers[f"{NEIGHBOUR}achieved_per_s"] = rate_per_s


def _note_costs(metered: Sequence[Observation], count: int, findings: Findings) -> None:
    """Reports the CPU time of the other servers per request, by kind."""
    read = [o for o in metered if o.outcome is Outcome.OK]
    if not read or len(read) < len(metered) or not count:
        findings.inconclusive.append("the servers' CPU time was not measured")
        return
    kinds: dict[str, float] = {}
    for o in read:
        if not o.detail.get("asked"):
            kind = str(o.detail.get("kind")).replace("-", "_")
            kinds[kind] = kinds.get(kind, 0.0) + float(o.detail["cpu_s"])
    findings.numbers |= {f"{kind}_cpu_ms": _ms(seconds / count) for kind, seconds in sorted(kinds.items())}


def _note_stretches(stretches: Sequence[Observation], findings: Findings) -> None:
    """Reports the median CPU time per request, and what the unchanged services used meanwhile."""
    measured = [o.detail for o in stretches if o.outcome is Outcome.OK and int(o.detail["count"]) > 0]
    if not measured:
        findings.inconclusive.append("the CPU time of a request was not measured")
        return
    cost_s = median(float(detail["cpu_s"]) / int(detail["count"]) for detail in measured)
    beside_s = median(float(detail["neighbour_cpu_s"]) / int(detail["count"]) for detail in measured)
    findings.numbers["cpu_ms_per_request"] = _ms(cost_s)
    if beside_s > 0:
        findings.numbers[f"{NEIGHBOUR}cpu_ms_per_request"] = _ms(beside_s)


def _ms(seconds: float) -> float:
    return round(1000 * seconds, 4)
