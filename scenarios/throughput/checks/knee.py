"""Checks a load that increases step by step: at which rate the objectives are missed, and which component limits it.

``sim.checks.statistics.load_steps`` decides which rates were carried, and so where the knee is.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.statistics.load_history import Load, loads
from sim.checks.statistics.load_steps import Climb, Promise, climb
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .gateway import promised
from .saturation import (
    HOST_BUSY_SHARE,
    SaturationCause,
    as_scraped,
    causes,
    machine_busy_share,
    slow_by_itself,
)

WIDEST = 2.0
"""If the rate that broke is more than this many times the last one carried, the knee is unknown: steps are missing."""


def judge_knee(evidence: Evidence) -> Verdict:
    """FAIL when even the lowest rate misses the objectives; UNKNOWN without steps, or without a cause for the knee."""
    findings = Findings.of(evidence)
    promise = promised(evidence)
    seen = loads(evidence.observations, evidence.contention)
    found = climb(seen, promise)
    _note_steps(found, findings)
    check_machine(found.broken, findings)
    if not found.steps:
        findings.inconclusive.append("no load step was run")
    elif found.knee is None and found.broken is not None:
        findings.failures.append(f"{_how_it_broke(found.broken, promise)} at the lowest rate already")
    elif found.broken is None:
        troubled = next((s for s in found.steps if s.generator_trouble), None)
        if troubled is not None:
            findings.inconclusive.append(f"at {troubled.rate_per_s:g}/s: {troubled.generator_trouble[0]}")
            findings.measurement_invalid = True
        else:
            findings.inconclusive.append(f"no knee up to {found.steps[-1].rate_per_s:g} requests a second")
    elif found.knee is not None and found.broken.rate_per_s > WIDEST * found.knee.rate_per_s:
        findings.inconclusive.append(
            f"the knee is anywhere between {found.knee.rate_per_s:g} and {found.broken.rate_per_s:g} requests a second"
        )
    for step in (found.knee, found.broken):
        if step is not None and step.generator_trouble:
            findings.inconclusive.append(step.generator_trouble[0])
    named = _name_causes(evidence, found, findings)
    held_back = f", limited by {_names(named[:1])}" if named else ""
    return findings.verdict(lambda numbers: _pass_reason(numbers) + held_back)


def check_machine(broken: Load | None, findings: Findings) -> None:
    """A rate that was missed while something outside the run kept it waiting is not the platform's knee."""
    if broken is not None and findings.excuse(f"{broken.rate_per_s:g} requests a second were too many", *broken.span_s):
        findings.measurement_invalid = True


def _note_steps(found: Climb, findings: Findings) -> None:
    for step in found.steps:
        findings.notes.append(
            f"{step.rate_per_s:.0f}/s offered: {step.good_per_s:.1f}/s succeeded, p99 "
            f"{1000 * step.latencies.quantile_s(0.99):.0f} ms, {step.error_count} errors"
        )
    findings.notes += [
        f"{step.rate_per_s:.0f}/s does not count: it ended after {step.duration_s:.1f} s, before any objective "
        "was missed"
        for step in found.uncounted
    ]
    if found.knee is not None:
        findings.numbers["knee_per_s"] = round(found.knee.rate_per_s, 1)
        findings.numbers["knee_p99_ms"] = round(1000 * found.knee.latencies.quantile_s(0.99), 1)
        findings.numbers["knee_achieved_per_s"] = round(found.knee.good_per_s, 2)
        findings.numbers["generator_cpu_percent"] = round(100 * max(s.cpu_share for s in found.steps), 1)
    if found.broken is not None:
        findings.numbers["broken_per_s"] = round(found.broken.rate_per_s, 1)


def _how_it_broke(step: Load, promise: Promise) -> str:
    p99_s = step.latencies.quantile_s(0.99)
    if p99_s > promise.p99_s:
        return f"the 99th percentile was {1000 * p99_s:.0f} ms at {step.rate_per_s:g} requests a second"
    if step.error_count:
        reason, _ = max(step.errors.items(), key=lambda entry: entry[1])
        return f"{step.error_count} of {step.answered} failed at {step.rate_per_s:g} a second ({reason})"
    return f"{step.good_per_s:.1f} of {step.rate_per_s:g} a second succeeded"


def _name_causes(evidence: Evidence, found: Climb, findings: Findings) -> Sequence[SaturationCause]:
    """The likely causes, strongest evidence first. Without any, or with measurements missing, the result is UNKNOWN."""
    observations, topology = evidence.observations, evidence.topology
    measured = {str(o.detail.get("step")) for o in only(observations, ops.CORES) if o.outcome is Outcome.OK}
    first = next((s for s in found.steps if s.name in measured), None)
    slow = list(slow_by_itself(observations, first.name, first.duration_s, topology)) if first is not None else []
    broken = found.broken
    named = list(causes(observations, broken.name, topology)) if broken is not None else []
    doubtful = first is not None and machine_busy_share(observations, first.name) >= HOST_BUSY_SHARE
    # If the machine was already full at the first step, slow handlers prove nothing: all of them wait for CPU.
    both = (*named, *slow) if doubtful else (*slow, *named)
    findings.notes += [f"cause: {cause.said}" for cause in both]
    findings.numbers["causes"] = float(len(both))
    scraped = as_scraped(observations)
    if scraped:
        findings.notes.append(scraped)
    if both:
        findings.notes.insert(0, f"likely causes: {_names(both)}")
    if broken is None:
        return both
    looked = {o.op for o in observations if o.detail.get("step") == broken.name}
    missing = [op for op in (ops.CORES, ops.HANDLING, ops.DEPTH, ops.HOST) if op not in looked]
    if broken.name not in measured:
        findings.inconclusive.append("the components were not measured, so the bottleneck is unknown")
    elif missing:
        findings.inconclusive.append(
            f"{', '.join(missing)} not measured in the step that failed: a more specific cause may be missing"
        )
    elif not both and found.stalls:
        rates = " and ".join(f"{step.rate_per_s:g}/s" for step in found.stalls)
        findings.failures.append(f"stalls recur while nothing is saturated: the objectives were missed at {rates}")
    elif not both:
        findings.inconclusive.append("the objectives were missed, but no component is saturated: the cause is unknown")
    return both


def _names(named: Sequence[SaturationCause]) -> str:
    return ", ".join(dict.fromkeys(f"{cause.component} ({cause.symptom})" for cause in named))


def _pass_reason(numbers: Mapping[str, float]) -> str:
    return (
        f"the objectives are met up to {numbers['knee_per_s']:g} requests a second (p99 "
        f"{numbers['knee_p99_ms']:.0f} ms) "
        f"and missed at {numbers['broken_per_s']:g}"
    )
