"""Checks which servers keep serving when a zone is lost or a node is drained, and whether disruption budgets held.

Operations: ``standing`` (a server outside the lost zone, asked during the loss), ``returned`` (one of the zone, asked
afterwards), ``eviction`` (granted or refused), ``kept-serving`` (a pod of an application with a budget, asked during
the drain).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.outages import last_heal_s
from sim.history import Observation, Outcome, only
from sim.topology.cluster import DisruptionBudget

from .partitions import Check


def check_blast_radius(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks that only the zone's own servers were down, and that all of them came back."""
    standing, returned = only(seen, ops.STANDING), only(seen, ops.RETURNED)
    findings.numbers["stood_outside"] = float(sum(o.outcome is Outcome.OK for o in standing))
    findings.numbers["returned"] = float(sum(o.outcome is Outcome.OK for o in returned))
    if not standing:
        findings.inconclusive.append("no server outside the zone was probed while it was lost")
    if not returned:
        findings.inconclusive.append("no server of the zone was probed when it was back")
    for probe in standing:
        if probe.outcome is not Outcome.OK:
            findings.late(f"{probe.target}, of another zone, did not serve while the zone was lost")
    for probe in returned:
        if probe.outcome is not Outcome.OK:
            findings.persists(f"{probe.target} did not recover", last_heal_s(seen), probe.t_s)


def budgets_kept(budgets: Mapping[str, DisruptionBudget]) -> Check:
    """Checks that evictions respected the disruption budgets and that the remaining pods kept serving."""

    def check(seen: Sequence[Observation], findings: Findings) -> None:
        evictions = only(seen, ops.EVICTION)
        serving = only(seen, ops.KEPT_SERVING)
        if not evictions:
            findings.inconclusive.append("no eviction was requested")
        if not any(o.detail.get("app") in budgets for o in evictions):
            findings.inconclusive.append("no pod with a PDB was on the drained node")
        if not serving:
            findings.inconclusive.append("the application with the PDB was not probed while the node was drained")
        findings.numbers["evicted"] = float(sum(o.outcome is Outcome.OK for o in evictions))
        findings.numbers["refused"] = float(sum(o.outcome is not Outcome.OK for o in evictions))
        for o in evictions:
            budget, ready = budgets.get(str(o.detail.get("app"))), bool(o.detail.get("ready", True))
            allowed = budget is None or budget.allows_eviction(int(o.detail["available"]), ready=ready)
            if o.outcome is not Outcome.OK:
                what = "" if ready else ", though it is not ready"
                findings.notes.append(
                    f"C18: {o.target} cannot be evicted{what}: {o.detail['available']} available, the PDB requires "
                    f"{o.detail['least']} after it; this node is never fully drained"
                )
                if allowed:
                    findings.inconclusive.append(
                        f"{o.target} was not evicted although its PDB allows it: sim's drain was faulty"
                    )
            elif not allowed:
                findings.inconclusive.append(f"{o.target} was evicted in violation of its PDB: sim's drain was faulty")
        for silent in (probe for probe in serving if probe.outcome is not Outcome.OK):
            findings.late(f"{silent.target} did not serve while the node was drained")

    return check
