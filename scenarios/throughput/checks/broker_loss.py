"""Checks the loss of a broker node under load: when the service met its objectives again, and what the outage cost.

Steps ``steady-RATE`` show that the platform carries the load without a fault. If it cannot carry the intended share of
a knee, that knee was measured wrongly.

A second is *good* when the errors of the requests due in it are within the objective and 99 % of them were answered
within the promised time. Service is restored at the first of three good seconds in a row. The cost is a burn rate: how
many times faster than allowed the whole segment used up its error budget.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import check_came_back
from sim.checks.statistics.error_budget import budget_spent, burn_rate
from sim.checks.statistics.load_history import Load, Second, loads
from sim.checks.statistics.load_steps import Promise, climb, kept
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .gateway import promised
from .objectives import note_errors

LOADED = "loaded"
STEADY = "steady-"
KNEE_SHARE = 0.7
RECOVERY_BOUND_S = 30.0
"""Our limit, not the document's: it promises automatic election (section 6) but no time for it."""
_CALM_SECONDS = 3
_STEADY_SHARE = 0.8
"""The share of seconds before the fault that must be good, or else the fault cannot be blamed for the outage."""


def judge_broker_loss(evidence: Evidence) -> Verdict:
    """FAIL when service is not restored in time; UNKNOWN without a fault, a steady state before it, or measurements."""
    findings = Findings.of(evidence)
    promise = promised(evidence)
    seen = loads(evidence.observations, evidence.contention)
    knee = climb(seen, promise).knee
    load = seen.get(LOADED)
    steady = [step for name, step in seen.items() if name.startswith(STEADY)]
    if knee is not None:
        findings.numbers["knee_per_s"] = round(knee.rate_per_s, 1)
    if load is None or not load.answered:
        findings.inconclusive.append(_why_no_load(steady, knee))
        return findings.verdict(_pass_reason)
    _note_discarded_knees(steady, load, findings)
    if knee is None:
        findings.inconclusive.append("the knee is not on record, so this load's share of it is unknown")
    findings.inconclusive += load.generator_trouble
    findings.measurement_invalid = bool(load.generator_trouble)
    fault = _fault(evidence.observations, findings)
    if fault is not None:
        _check_steadiness(load, steady, promise, fault, findings)
        _check_recovery(load, promise, fault, findings)
    _check_cost(load, promise, findings)
    return findings.verdict(_pass_reason)


def _why_no_load(steady: Sequence[Load], knee: Load | None) -> str:
    if knee is None:
        return "no rate met the objectives, even without a fault"
    if not steady:
        return "no load was run under the fault"
    lowest = min(step.rate_per_s for step in steady)
    return f"not even {lowest:g} requests a second were sustained before the fault"


def _note_discarded_knees(steady: Sequence[Load], load: Load, findings: Findings) -> None:
    """Reports knees whose share could not be carried, and sets ``knee_per_s`` to the one that could."""
    for rate_per_s in sorted({step.rate_per_s for step in steady if step.rate_per_s > load.rate_per_s}, reverse=True):
        findings.notes.append(
            f"{rate_per_s / KNEE_SHARE:.0f}/s was not the knee: {rate_per_s:g}/s, {100 * KNEE_SHARE:.0f} % of it, "
            "was not sustained"
        )
        findings.numbers["knee_per_s"] = round(load.rate_per_s / KNEE_SHARE, 1)


def _fault(observations: tuple[Observation, ...], findings: Findings) -> Observation | None:
    phases = {str(o.detail.get("phase")): o for o in only(observations, ops.FAULT)}
    injected, healed = phases.get("inject"), phases.get("heal")
    if injected is None or injected.outcome is not Outcome.OK:
        evidence = injected.detail.get("evidence") if injected is not None else "none was injected"
        findings.inconclusive.append(f"the fault had no observed effect: {evidence}")
        return None
    if healed is None:
        findings.inconclusive.append(f"{injected.target} did not recover")
    else:
        check_came_back(healed, findings)
    findings.notes.append(f"{injected.detail.get('name')} of {injected.target}: {injected.detail.get('evidence')}")
    return injected


def _check_steadiness(
    load: Load, steady: Sequence[Load], promise: Promise, fault: Observation, findings: Findings
) -> None:
    """Checks for a steady state at this rate before the fault.

    Requests due just before the fault do not count: they may still have been in flight when it came.
    """
    fault_s = fault.t_s - (load.ended_s - load.duration_s)
    before = [s for s in load.seconds if s.at_s + 1 + promise.p99_s <= fault_s]
    at_this_rate = sorted((step for step in steady if step.rate_per_s == load.rate_per_s), key=lambda s: s.ended_s)
    seconds = [*(second for step in at_this_rate[-1:] for second in step.seconds), *before]
    good = sum(kept(s, promise) for s in seconds)
    if not before or good < _STEADY_SHARE * len(seconds):
        findings.inconclusive.append(f"service was not steady before the fault: {good} of {len(seconds)} seconds good")


def _check_recovery(load: Load, promise: Promise, fault: Observation, findings: Findings) -> None:
    fault_s = fault.t_s - (load.ended_s - load.duration_s)
    after = [s for s in load.seconds if s.at_s >= fault_s - 1]
    bad = [s for s in after if not kept(s, promise)]
    findings.numbers["bad_seconds"] = float(len(bad))
    back_s = _recovered_at_s(after, promise)
    seen_s = (after[-1].at_s + 1 - fault_s) if after else 0.0
    if back_s is not None:
        findings.numbers["rto_s"] = round(max(0.0, back_s - fault_s), 1) if bad else 0.0
        findings.numbers["rto_resolution_s"] = 1.0  # the resolution is one second
    if back_s is not None and back_s - fault_s <= RECOVERY_BOUND_S:
        return
    if back_s is None and seen_s < RECOVERY_BOUND_S - 1:
        findings.inconclusive.append(f"service was not back after {seen_s:.0f} s, when the observation ended")
    else:
        findings.late(
            f"the objectives were not met again within {RECOVERY_BOUND_S:.0f} s of the kill",
            fault.t_s,
            fault.t_s + RECOVERY_BOUND_S,
        )


def _recovered_at_s(after: list[Second], promise: Promise) -> float | None:
    """When the first of three good seconds in a row began; None when there were none."""
    run = 0
    for second in after:
        run = run + 1 if kept(second, promise) else 0
        if run == _CALM_SECONDS:
            return second.at_s - _CALM_SECONDS + 1
    return None


def _check_cost(load: Load, promise: Promise, findings: Findings) -> None:
    count, errors = load.answered, load.error_count
    burn = burn_rate(errors, count, 1.0 - promise.error_share)
    findings.numbers["load_per_s"] = round(load.rate_per_s, 1)
    findings.numbers["errors"] = float(errors)
    findings.numbers["burn_rate"] = round(burn, 2)
    findings.numbers["month_budget_percent"] = round(100 * budget_spent(burn, load.duration_s), 4)
    findings.numbers["p99_ms"] = round(1000 * load.latencies.quantile_s(0.99), 1)
    note_errors(load, errors, findings)


def _pass_reason(numbers: Mapping[str, float]) -> str:
    return (
        f"at {numbers['load_per_s']:g} requests a second killing a broker node cost {numbers['errors']:.0f} errors "
        f"(burn rate {numbers['burn_rate']:.1f}); the objectives were met again after {numbers['rto_s']:.1f} s"
    )
