"""Checks the blast radius of a fault: only services that depend on the broken server may have an outage.

Every service must recover, and every accepted order must be processed exactly once.

Operations: ``call`` for each request to a service (``target`` is its key in :data:`KINDS`), ``load`` (whether the
requests to a service went on to the end), ``fault``, and those of a sale (:mod:`sim.documented.checks.sales`).
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import Outage, outages
from sim.checks.recovery import RECOVERY_DEADLINE_S, STEADY_SHARE, lasted, recovery, share_confirmed, to_ms
from sim.documented.checks.causes import absent
from sim.documented.checks.sales import Sales, check_sales
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.services.contract.shop import ASKS
from sim.topology.model import Topology
from sim.topology.programs import contract_services
from sim.verdict import Verdict

KINDS: Mapping[str, str] = {
    "products": "/api/products?limit=1",
    "auth": "/api/auth/me",
    "baskets": "/api/baskets/current",
    "orders": "/api/orders?limit=1",
    "deliveries": "/api/deliveries?limit=1",
    "addresses": "/api/addresses?limit=1",
    "sav": "/api/sav?limit=1",
    "websites": "/api/websites?limit=1",
    "questions": "/api/questions?limit=1",
}
"""Service → a request that only this service answers, from its own database."""


def probed_services(topology: Topology, without: Container[str] = ()) -> Mapping[str, str]:
    """The requests whose service keeps the contract. ``without``: the deployments that were not started."""
    started = {key for key, service in contract_services(topology).items() if service.name not in without}
    return {kind: path for kind, path in KINDS.items() if kind in started}


@dataclass(frozen=True, slots=True)
class BlastLimits:
    """Limits for one drill.

    ``bound_s``: the longest gap between successful responses that is allowed for a service that does not depend on the
    broken server. ``budget``: also check the share of failed requests against the gateway's objective.
    Unless the fault ``is_confined``, any service may have an outage while it lasts.
    """

    bound_s: float
    budget: bool = False
    is_confined: bool = True


def judge_blast_radius(limits: BlastLimits) -> Callable[[Evidence], Verdict]:
    """FAIL when an unrelated service was affected, a service did not recover, or an order was not done exactly once."""

    def judge(evidence: Evidence) -> Verdict:
        seen = evidence.observations
        findings = Findings.of(evidence)
        found = outages(seen, findings)
        _check_sales(seen, found, findings)
        if found:
            dependent = {
                service for outage in found for service in dependent_services(evidence.topology, outage.target)
            }
            kinds = probed_services(evidence.topology, without=absent(seen))
            _check_services(seen, found, dependent, limits, findings, kinds=kinds)
            if limits.budget:
                _check_budget(seen, found[0].from_s, evidence.topology, findings)
        return findings.verdict(lambda numbers: _pass_reason(numbers, found))

    return judge


def dependent_services(topology: Topology, server: str) -> frozenset[str]:
    """Services that depend on a server: its own pod's, its database's, and those that call these over the broker.

    If the gateway fails, all services are affected. No service depends on a single one of three broker nodes, nor on
    the cache, which services can do without (sections 6 and 8).
    """
    if server.startswith(topology.gateway.name):
        return frozenset(topology.services)
    owned = {key for key, database in topology.databases.items() if database.deployment == server}
    dependent = {
        key
        for key, service in topology.services.items()
        if service.database in owned or re.fullmatch(rf"{re.escape(service.name)}(-\d+)?", server)
    }
    while callers := {
        key for key, routes in ASKS.items() if key not in dependent and any(r.service in dependent for r in routes)
    }:
        dependent |= callers
    return frozenset(dependent)


def _check_sales(seen: Sequence[Observation], found: Sequence[Outage], findings: Findings) -> None:
    """Checks that each accepted checkout led to one order, one delivery and one stock movement."""
    ledger = check_sales(seen, findings)
    if ledger is None:
        return
    lost = _lost(ledger)
    fault_s = found[0].struck_s(only(seen, ops.CHECKOUT)) if found else math.inf
    accepted_s = {str(o.detail["order_id"]): o.t_s for o in only(seen, ops.CHECKOUT) if o.outcome is Outcome.OK}
    earliest_s = min((accepted_s[order] for order in lost), default=fault_s)
    findings.numbers.update(
        {
            **ledger.numbers(),
            "lost": float(len(lost)),
            "rpo_ms": round(max(0.0, fault_s - earliest_s) * 1000, 1) if found else 0.0,
        }
    )
    if not ledger.accepted:
        findings.inconclusive.append("no checkout was accepted")


def _lost(ledger: Sales) -> tuple[str, ...]:
    return tuple(order for order in ledger.accepted if order not in ledger.states)


def _check_services(
    seen: Sequence[Observation],
    found: Sequence[Outage],
    dependent: set[str],
    limits: BlastLimits,
    findings: Findings,
    *,
    kinds: Iterable[str],
) -> None:
    """Checks that every service recovered, and that only those in ``dependent`` had an outage."""
    from_s, to_s = found[0].from_s, max(o.to_s for o in found)
    ended = {o.target for o in only(seen, ops.LOAD) if o.detail.get("of") == ops.CALL and o.outcome is Outcome.OK}
    calls: dict[str, list[Observation]] = {kind: [] for kind in kinds}
    for o in only(seen, ops.CALL):
        calls.setdefault(o.target, []).append(o)
    affected, worst = [], (0.0, 0.0)
    for kind, asked in calls.items():
        good_s = [o.t_s for o in asked if o.outcome is Outcome.OK]
        measured = recovery(asked, from_s, to_s)
        if kind not in ended or measured is None:
            findings.inconclusive.append(f"{kind} was not probed from before the fault to the end")
            continue
        if share_confirmed(o for o in asked if o.t_s < from_s) < STEADY_SHARE:
            findings.inconclusive.append(f"{kind} was not in a steady state before the fault")
            continue
        if not math.isfinite(measured.outage_s) or max(good_s) <= to_s:
            _check_unrecovered(kind, asked, from_s, findings)
            continue
        worst = max(worst, (measured.rto_s, measured.resolution_s))
        findings.numbers.update(measured.numbers(kind))
        # On an overloaded machine probes are sent late, so gaps up to five times the usual one are noise.
        if measured.outage_s > max(limits.bound_s, 5 * measured.baseline_s):
            affected.append(kind)
            if limits.is_confined and kind not in dependent:
                findings.late(
                    f"{kind} had no successful response for {measured.outage_s:.2f} s, "
                    f"although according to the document it does not depend on {found[0].target}",
                    *_longest_gap_s(good_s, from_s),
                )
    findings.numbers["rto_ms"], findings.numbers["rto_resolution_ms"] = map(to_ms, worst)
    findings.numbers["services_that_suffered"] = float(len(affected))
    findings.notes.append(
        f"affected: {', '.join(affected) or 'none'}; dependent on {found[0].target}: "
        f"{', '.join(sorted(dependent)) or 'none'}"
    )


def _longest_gap_s(good_s: Sequence[float], from_s: float) -> tuple[float, float]:
    """The beginning and end of the longest time without a successful response that ends after ``from_s``."""
    gaps = (gap for gap in pairwise(sorted(good_s)) if gap[1] > from_s)
    return max(gaps, key=lambda gap: gap[1] - gap[0])


def _check_unrecovered(kind: str, asked: Sequence[Observation], from_s: float, findings: Findings) -> None:
    """FAIL if requests continued until the recovery deadline, else UNKNOWN."""
    tried_s = max(o.t_s for o in asked) - from_s
    if tried_s >= RECOVERY_DEADLINE_S:
        findings.persists(f"{kind} did not recover within {RECOVERY_DEADLINE_S:g} s", from_s, from_s + tried_s)
    else:
        findings.inconclusive.append(f"{kind} did not recover, but was probed for only {tried_s:.1f} s")


def _check_budget(seen: Sequence[Observation], from_s: float, topology: Topology, findings: Findings) -> None:
    """Checks the share of failed requests since the start of the fault."""
    asked = [o for o in only(seen, ops.CALL) if float(o.detail["intended_s"]) >= from_s]
    allowed = topology.gateway.objectives.error_share
    share = 1.0 - share_confirmed(asked) if asked else 0.0
    findings.numbers["error_share_percent"] = round(100 * share, 3)
    if share > allowed:
        line = f"{share:.2%} of {len(asked)} requests failed, the objective allows {allowed:.2%}"
        findings.requests_failed(line, [call for call in asked if call.outcome is not Outcome.OK])


def _pass_reason(numbers: Mapping[str, float], found: Sequence[Outage]) -> str:
    return (
        f"{numbers.get('accepted', 0):.0f} orders accepted, each with one delivery and one stock movement; "
        f"{numbers.get('services_that_suffered', 0):.0f} services affected by {found[0].name} of "
        f"{found[0].target}, the worst "
        f"for {lasted(numbers.get('rto_ms', 0.0))}"
    )
