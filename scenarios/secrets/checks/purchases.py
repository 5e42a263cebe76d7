"""Checks that customers' requests succeed while credentials are rotated or the secrets store is down."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.sales import faults_of, sales
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence

BEFORE, BOTH, AFTER = "before", "both valid", "after"
BASKET, IMAGE = "basket", "image"
ENOUGH_ORDERS = 5
"""The fewest orders between the first phase and the last that count as evidence."""
_ALREADY_ORDERED = 409
"""The status for a basket that was checked out already. It is no failure: the customer was too quick."""


def by_phase(observations: Iterable[Observation]) -> Mapping[str, Observation]:
    return {str(o.detail["phase"]): o for o in observations}


def check_purchases(evidence: Evidence, phases: Mapping[str, Observation], findings: Findings) -> None:
    """Every checkout and every other request is accepted, and each order happens once.

    Failures before the first phase invalidate the measurement.
    """
    checkouts = only(evidence.observations, ops.CHECKOUT)
    failed = [o for o in checkouts if o.outcome is not Outcome.OK and o.detail["status"] != _ALREADY_ORDERED]
    if failed:
        findings.failures.append(f"{len(failed)} of {len(checkouts)} checkouts failed ({_statuses(failed)})")
    others = [o for o in only(evidence.observations, ops.SHOP_REQUEST) if o.outcome is not Outcome.OK]
    for target in (BASKET, IMAGE):
        if requests := [o for o in others if o.target == target]:
            findings.failures.append(f"{len(requests)} {target} requests failed ({_statuses(requests)})")
    found = sales(evidence.observations)
    if isinstance(found, str):
        findings.inconclusive.append(found)
    else:
        findings.failures += faults_of(found, may_stay_reserved=len(failed))
    from_s, to_s = (phases[name].t_s if name in phases else 0.0 for name in (BEFORE, AFTER))
    if early := sum(o.t_s < from_s for o in (*failed, *others)):
        findings.inconclusive.append(f"{early} requests had failed before anything was changed")
        findings.measurement_invalid = True
    meanwhile = sum(from_s <= o.t_s <= to_s and o.outcome is Outcome.OK for o in checkouts)
    findings.numbers |= {"meanwhile": float(meanwhile), "failed": float(len(failed))}
    if meanwhile < ENOUGH_ORDERS and not failed and not others:
        findings.inconclusive.append(f"only {meanwhile} orders were placed meanwhile")


def _statuses(failed: Iterable[Observation]) -> str:
    return ", ".join(sorted({str(o.detail["status"] or "no answer") for o in failed}))
