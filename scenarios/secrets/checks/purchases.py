"""Checks that customers' requests succeed while credentials are rotated or the secrets store is down."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.checks.sales import check_sales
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

    Requests that failed before the first phase excuse as many of their own kind, and never a lost order.
    """
    seen = evidence.observations
    from_s, to_s = (phases[name].t_s if name in phases else 0.0 for name in (BEFORE, AFTER))
    checkouts, others = only(seen, ops.CHECKOUT), only(seen, ops.SHOP_REQUEST)
    _check_requests("checkouts", checkouts, from_s, findings)
    for target in (BASKET, IMAGE):
        _check_requests(f"{target} requests", [o for o in others if o.target == target], from_s, findings)
    failed = sum(map(_has_failed, checkouts))
    check_sales(seen, findings, may_stay_reserved=failed)
    meanwhile = sum(from_s <= o.t_s <= to_s and o.outcome is Outcome.OK for o in checkouts)
    findings.numbers |= {"meanwhile": float(meanwhile), "failed": float(failed)}
    if meanwhile < ENOUGH_ORDERS and not failed and not any(map(_has_failed, others)):
        findings.inconclusive.append(f"only {meanwhile} orders were placed meanwhile")


def _has_failed(o: Observation) -> bool:
    return o.outcome is not Outcome.OK and (o.op, o.detail["status"]) != (ops.CHECKOUT, _ALREADY_ORDERED)


def _check_requests(what: str, tried: Sequence[Observation], from_s: float, findings: Findings) -> None:
    before, since = [o for o in tried if o.t_s < from_s], [o for o in tried if o.t_s >= from_s]
    early, failed = sum(map(_has_failed, before)), [o for o in since if _has_failed(o)]
    if failed:
        line = f"{len(failed)} of {len(since)} {what} failed ({_statuses(failed)})"
        findings.failed_during(line, failed, len(since), before=(early, len(before)))
    elif early:
        findings.inconclusive.append(f"{early} {what} had failed before anything was changed")


def _statuses(failed: Iterable[Observation]) -> str:
    return ", ".join(sorted({str(o.detail["status"] or "no answer") for o in failed}))
