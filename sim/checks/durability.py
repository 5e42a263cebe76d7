"""Checks that entries written while their server was killed survive: every acknowledged one complete, and no others.

Operations: ``write`` with an ``id``; ``unfinished`` for an entry begun but never finished (no commit, or parts
missing); ``inventory`` with everything found at the end, ``whole`` and ``broken``; ``fault``; ``load`` (how the writers
ended). The control records ``control-write`` and ``control-inventory``; ``simulated`` means that the rig itself
truncated the data.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.ledger import Ledger, balance, named, outcomes_by_id, rpo_s
from sim.checks.outages import Outage, outages
from sim.checks.recovery import (
    RECOVERY_DEADLINE_S,
    STEADY_SHARE,
    availability_percent,
    first_after_s,
    lasted,
    recovery,
    share_confirmed,
    to_ms,
)
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.servers.redis import store as redis
from sim.verdict import Verdict

CONTROL_MARK = "(control)"
"""Suffix of the name of a fault that belongs to the control."""
EVERYSEC_LOSS_S = redis.EVERYSEC_LOSS_S


@dataclass(frozen=True, slots=True)
class DurabilityPromise:
    """What a server promises about ``what`` (``transactions``, ``objects``, ``cache entries``).

    ``within_s``: acknowledged entries may be lost if written at most this long before the kill; 0 allows no loss.
    ``unfinished``: some writes must have been in progress at the kill, and none of them may be visible. ``control``
    describes what must have been lost in the control.
    """

    what: str
    control: str
    within_s: float = 0.0
    unfinished: bool = False


def judge_durability(promise: DurabilityPromise) -> Callable[[Evidence], Verdict]:
    """FAIL on loss beyond the bound, or a partial or uncommitted entry; UNKNOWN where evidence is missing."""

    def judge(evidence: Evidence) -> Verdict:
        findings = Findings.of(evidence)
        found = check_durability(promise, evidence.observations, findings)
        return findings.verdict(
            lambda numbers: (
                f"{numbers['attempted']:.0f} {promise.what} attempted, {numbers['acknowledged']:.0f} acknowledged, "
                f"{numbers['lost']:.0f} lost, none incomplete; unavailable for {lasted(numbers.get('rto_ms', 0.0))} by "
                f"{found[0].name} of {found[0].target}, back {lasted(numbers.get('after_heal_ms', 0.0))} after its "
                "restart"
            )
        )

    return judge


def check_durability(
    promise: DurabilityPromise, observations: Sequence[Observation], findings: Findings, *, faults: int = 1
) -> tuple[Outage, ...]:
    """Add what the ledger and the control show to ``findings``. Returns the faults that took effect."""
    # The control's own fault is recorded too, but it is not the one to check.
    seen = [o for o in observations if not _of_control(o)]
    writes = only(seen, ops.WRITE)
    inventory = _inventory(seen, ops.INVENTORY)
    begun = {str(o.detail["id"]) for o in only(seen, ops.UNFINISHED) if o.outcome is Outcome.OK}
    tally = balance(outcomes_by_id(writes), (entry for entry in inventory.all if entry not in begun))
    findings.numbers.update(tally.numbers())
    found = outages(seen, findings, wanted=faults)
    fault_s = found[0].struck_s(writes) if found else math.inf
    if not inventory.seen:
        check_unread(only(seen, ops.INVENTORY), promise.what, findings)
    else:
        _check_loss(promise, tally, writes, fault_s, findings)
        if inventory.broken:
            findings.data_fault(f"{len(inventory.broken)} {promise.what} are incomplete: {named(inventory.broken)}")
        _check_unfinished(promise, begun, inventory, findings)
    _check_load(seen, tally, findings)
    if found:
        _check_recovery(seen, writes, found, findings)
    check_control(promise, seen, findings)
    return found


def check_unread(reads: Sequence[Observation], what: str, findings: Findings) -> None:
    """None of the ``reads`` of the final inventory worked: the server's failure, unless the rig could not ask."""
    if asked := [o for o in reads if not o.detail.get("rig_error")]:
        findings.data_fault(f"the {what} on {asked[-1].target} cannot be read: {asked[-1].detail.get('message', '')}")
    else:
        findings.inconclusive.append(f"the final inventory of the {what} was not taken")


def _of_control(observation: Observation) -> bool:
    return observation.op == ops.FAULT and str(observation.detail.get("name", "")).endswith(CONTROL_MARK)


@dataclass(frozen=True, slots=True)
class _Inventory:
    """Complete and partial entries. ``seen``: the inventory was taken. ``simulated``: the rig truncated the data."""

    seen: bool = False
    whole: tuple[str, ...] = ()
    broken: tuple[str, ...] = ()
    simulated: bool = False

    @property
    def all(self) -> tuple[str, ...]:
        return (*self.whole, *self.broken)


def _inventory(seen: Sequence[Observation], op: str) -> _Inventory:
    last = next((o for o in reversed(only(seen, op)) if o.outcome is Outcome.OK), None)
    if last is None:
        return _Inventory()
    whole, broken = (tuple(map(str, last.detail[part])) for part in ("whole", "broken"))
    return _Inventory(seen=True, whole=whole, broken=broken, simulated=bool(last.detail.get("simulated")))


def _check_loss(
    promise: DurabilityPromise, tally: Ledger, writes: Sequence[Observation], fault_s: float, findings: Findings
) -> None:
    back_s = rpo_s(tally, writes, fault_s) if math.isfinite(fault_s) else 0.0
    findings.numbers["rpo_ms"] = round(back_s * 1000, 1)
    if not tally.acknowledged:
        findings.inconclusive.append(f"no {promise.what} were ever acknowledged")
    if tally.lost and not promise.within_s:
        findings.data_fault(f"{len(tally.lost)} acknowledged {promise.what} lost: {named(tally.lost)}")
    elif tally.lost and back_s > promise.within_s:
        findings.data_fault(
            f"{promise.what} acknowledged {back_s:.2f} s before the crash are lost, allowed: {promise.within_s:g} s: "
            f"{named(tally.lost)}"
        )
    elif tally.lost and not any(o.outcome is Outcome.OK and o.t_s < fault_s - back_s for o in writes):
        findings.inconclusive.append(
            f"no {promise.what} are older than the lost ones, so nothing shows that the loss ends within the bound"
        )
    elif tally.lost:
        findings.notes.append(
            f"{len(tally.lost)} {promise.what} of the last {back_s:.2f} s lost, {promise.within_s:g} s are allowed"
        )
    if tally.unexpected:
        findings.data_fault(
            f"{len(tally.unexpected)} {promise.what} exist that were never written: {named(tally.unexpected)}"
        )
    refused = tuple(entry for entry in tally.recovered if entry not in set(tally.indeterminate))
    if refused:
        findings.data_fault(f"{len(refused)} {promise.what} exist that were refused: {named(refused)}")
    if tally.recovered:
        findings.notes.append(f"never acknowledged, yet stored: {named(tally.recovered)}")


def _check_unfinished(promise: DurabilityPromise, begun: set[str], inventory: _Inventory, findings: Findings) -> None:
    findings.numbers["unfinished"] = float(len(begun))
    shown = tuple(entry for entry in inventory.all if entry in begun)
    if shown:
        findings.data_fault(f"{len(shown)} {promise.what} exist that were never finished: {named(shown)}")
    if promise.unfinished and not begun:
        findings.inconclusive.append("no write was in progress when the server was killed")


def _check_load(seen: Sequence[Observation], tally: Ledger, findings: Findings) -> None:
    ends = [o for o in only(seen, ops.LOAD) if o.detail.get("of") == ops.WRITE]
    if not any(o.outcome is Outcome.OK and o.detail.get("attempted") == len(tally.attempted) for o in ends):
        said = next((str(o.detail["message"]) for o in ends if o.detail.get("message")), "their end was not recorded")
        findings.inconclusive.append(f"the writers did not finish cleanly: {said}")


def _check_recovery(
    seen: Sequence[Observation], writes: Sequence[Observation], found: Sequence[Outage], findings: Findings
) -> None:
    from_s, to_s = found[0].from_s, max(o.to_s for o in found)
    confirmed_s = [o.t_s for o in writes if o.outcome is Outcome.OK]
    measured = recovery(writes, from_s, to_s)
    before = share_confirmed(o for o in writes if o.t_s < from_s)
    if measured is None or before < STEADY_SHARE:
        findings.inconclusive.append("no steady state before the fault to compare with")
        return
    until_s = max(o.t_s for o in writes)
    rate = next(
        (float(o.detail.get("rate_per_s", 0)) for o in only(seen, ops.LOAD) if o.detail.get("of") == ops.WRITE), 0.0
    )
    findings.numbers["baseline_gap_ms"] = to_ms(measured.baseline_s)
    if rate:
        findings.numbers["availability_percent"] = round(availability_percent(writes, from_s, until_s, rate), 2)
    after_s = first_after_s(confirmed_s, to_s)
    if after_s is not None:
        findings.numbers["after_heal_ms"] = to_ms(after_s)
    findings.numbers.update(measured.numbers())
    if math.isfinite(measured.outage_s):
        return
    if until_s - from_s >= RECOVERY_DEADLINE_S:
        findings.persists(f"nothing was acknowledged again within {RECOVERY_DEADLINE_S:g} s", from_s, until_s)
    else:
        findings.inconclusive.append(f"nothing was acknowledged again, tried for {until_s - from_s:.1f} s only")


def check_control(promise: DurabilityPromise, seen: Sequence[Observation], findings: Findings) -> None:
    inventory = _inventory(seen, ops.CONTROL_INVENTORY)
    tally = balance(outcomes_by_id(only(seen, ops.CONTROL_WRITE)), inventory.all)
    findings.numbers["control_acknowledged"] = float(len(tally.acknowledged))
    findings.numbers["control_lost"] = float(len(tally.lost))
    if not inventory.seen or not tally.acknowledged:
        findings.inconclusive.append("the control was not completed: nothing shows that sim can detect lost writes")
    elif not tally.lost:
        findings.inconclusive.append(f"sim cannot detect lost writes: {promise.control}, and nothing was missing")
    else:
        how = " (simulated: this host lost nothing, so sim truncated the inventory)" if inventory.simulated else ""
        findings.notes.append(
            f"control: {promise.control}, and sim detected {len(tally.lost)} of {len(tally.acknowledged)} lost{how}"
        )
