"""Checks a game day: whatever faults occurred, in any order, every acknowledged operation took effect exactly once.

Operations: those of the broker drills for messages, ``<kept>`` and ``<kept>-inventory`` for each of :data:`KEPT`, those
of a sale for orders, ``fault``, and ``game`` with the ``minutes`` requested and ``played``.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence

from sim.checks import operations as ops
from sim.checks.durability import EVERYSEC_LOSS_S, check_unread
from sim.checks.findings import Findings
from sim.checks.ledger import balance, named, outcomes_by_id
from sim.checks.outages import INJECT, Outage, outages
from sim.checks.recovery import operation_timeline, to_ms
from sim.documented.checks.sales import check_sales
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

from .broker_drills import check_nothing_left, message_ledger, sent

KEPT: Mapping[str, str] = {ops.ROW: "mysql", ops.ENTRY: "redis", ops.OBJECT: "object-store"}
"""What is written → the kind of server that stores it."""
_PLURAL = {
    ops.ROW: "rows",
    ops.ENTRY: "entries",
    ops.OBJECT: "objects",
    ops.CLUSTER_ROW: "cluster_rows",
    ops.CLUSTER_ENTRY: "cluster_entries",
    ops.CLUSTER_OBJECT: "cluster_objects",
}

_LONGEST_PAUSE_S = 120.0
"""Longer than any single fault and its recovery prevent checkouts."""
_MOST_NOTES = 20
_MOST_MISSED = 0.05


def judge_game_day(evidence: Evidence) -> Verdict:
    """FAIL on anything acknowledged and lost, incomplete, unexpected or done twice; UNKNOWN without observations."""
    return check_game(evidence).verdict(describe)


def describe(numbers: Mapping[str, float]) -> str:
    return (
        f"{numbers['faults']:.0f} faults in {numbers['minutes']:.1f} minutes: {numbers['messages']:.0f} messages, "
        f"{numbers['rows']:.0f} rows, {numbers['orders']:.0f} orders acknowledged, none lost, none twice"
    )


def check_game(evidence: Evidence, in_clusters: Sequence[str] = ()) -> Findings:
    """``in_clusters``: the operations that wrote to clusters."""
    seen = evidence.observations
    findings = Findings.of(evidence)
    found = outages(seen, findings, may_miss=True)
    _check_missed_faults(seen, findings)
    del findings.notes[_MOST_NOTES:]
    lost = _check_messages(seen, findings)
    lost += sum(_check_stored(seen, kept, found, findings) for kept in (*KEPT, *in_clusters))
    lost += _check_orders(seen, findings)
    _check_completed(seen, found, findings)
    _note_recovery(seen, found, findings)
    findings.numbers["lost"] = float(lost)
    findings.numbers["faults"] = float(len(found))
    return findings


def _check_missed_faults(seen: Sequence[Observation], findings: Findings) -> None:
    """Checks the faults that the rig failed to inject.

    A single miss does not invalidate the run. It is UNKNOWN if one kind of fault never worked, or if more than 5 %
    missed.
    """
    tried: dict[str, list[bool]] = {}
    for o in only(seen, ops.FAULT):
        if o.detail.get("phase") == INJECT:
            tried.setdefault(str(o.detail.get("name", ops.FAULT)), []).append(o.outcome is Outcome.OK)
    missed = sum(worked.count(False) for worked in tried.values())
    findings.numbers["faults_missed"] = float(missed)
    findings.inconclusive += [
        f"no {name} of {len(worked)} had an observed effect" for name, worked in tried.items() if not any(worked)
    ]
    if missed > _MOST_MISSED * sum(map(len, tried.values())):
        findings.inconclusive.append(f"{missed} faults had no observed effect: too many for a game day")


def _check_messages(seen: Sequence[Observation], findings: Findings) -> int:
    tally = message_ledger(seen)
    findings.numbers["messages"] = float(len(tally.acknowledged))
    if not tally.acknowledged:
        findings.inconclusive.append("no message was ever acknowledged")
    if not any(o.outcome is Outcome.OK for o in only(seen, ops.DRAIN)):
        findings.inconclusive.append("the queue was not fully drained")
        return 0
    _check_load(seen, ops.PUBLISH, len(tally.attempted) - len(only(seen, ops.ARRIVAL)), findings)
    readers = only(seen, ops.CONSUMER)
    if not readers or any(o.outcome is not Outcome.OK for o in readers):
        findings.inconclusive.append("not every consumer finished cleanly")
    check_nothing_left(seen, findings)
    if tally.lost:
        findings.data_fault(f"{len(tally.lost)} acknowledged messages lost: {named(tally.lost)}")
    if tally.unexpected:
        findings.data_fault(f"{len(tally.unexpected)} messages that were never published: {named(tally.unexpected)}")
    return len(tally.lost)


def _check_stored(seen: Sequence[Observation], kept: str, found: Sequence[Outage], findings: Findings) -> int:
    """Checks one kind of data."""
    writes = only(seen, kept)
    last = next((o for o in reversed(only(seen, ops.inventory_of(kept))) if o.outcome is Outcome.OK), None)
    what = _PLURAL[kept].replace("_", " ")
    if not writes:
        findings.inconclusive.append(f"the writes of {what} were not observed")
        return 0
    if last is None:
        check_unread(only(seen, ops.inventory_of(kept)), what, findings)
        return 0
    tally = balance(outcomes_by_id(writes), [*last.detail["whole"], *last.detail["broken"]])
    findings.numbers[_PLURAL[kept]] = float(len(tally.acknowledged))
    _check_load(seen, kept, len(tally.attempted), findings)
    gone = tally.lost
    if kept == ops.ENTRY:
        gone = _beyond_bound(gone, writes, found)
    sentences = [f"{len(gone)} acknowledged {what} lost: {named(gone)}"] if gone else []
    if last.detail["broken"]:
        sentences.append(f"{len(last.detail['broken'])} {what} are incomplete: {named(last.detail['broken'])}")
    if tally.unexpected:
        sentences.append(f"{len(tally.unexpected)} {what} that were never written: {named(tally.unexpected)}")
    findings.data_fault(*sentences)
    return len(gone)


def _beyond_bound(lost: tuple[str, ...], writes: Sequence[Observation], found: Sequence[Outage]) -> tuple[str, ...]:
    """Lost entries that were acknowledged earlier than the allowed time before any fault."""
    at_s = {str(o.detail["id"]): o.t_s for o in writes if o.outcome is Outcome.OK}
    return tuple(
        entry for entry in lost if not any(0 <= outage.from_s - at_s[entry] <= EVERYSEC_LOSS_S for outage in found)
    )


def _check_load(seen: Sequence[Observation], op: str, attempted: int, findings: Findings) -> None:
    ends = [o for o in only(seen, ops.LOAD) if o.detail.get("of") == op]
    if not any(o.outcome is Outcome.OK and o.detail.get("attempted") == attempted for o in ends):
        findings.inconclusive.append(f"the load of {op} did not finish cleanly")


def _check_orders(seen: Sequence[Observation], findings: Findings) -> int:
    found = check_sales(seen, findings)
    if found is None:
        return 0
    findings.numbers["orders"] = float(len(found.accepted))
    bought_s = [o.t_s for o in only(seen, ops.CHECKOUT) if o.outcome is Outcome.OK]
    ended_s = [o.t_s for o in only(seen, ops.GAME)]
    if not found.accepted:
        findings.inconclusive.append("no checkout was accepted")
    elif ended_s and ended_s[-1] - bought_s[-1] > _LONGEST_PAUSE_S:
        findings.inconclusive.append(f"no checkout was accepted in the last {ended_s[-1] - bought_s[-1]:.0f} s")
    return sum(order not in found.states for order in found.accepted)


def _check_completed(seen: Sequence[Observation], found: Sequence[Outage], findings: Findings) -> None:
    ends = [o for o in only(seen, ops.GAME) if o.outcome is Outcome.OK]
    findings.numbers["minutes"] = float(ends[-1].detail["played"]) if ends else 0.0
    if not ends:
        findings.inconclusive.append("the game day did not run to its end")
    kinds = {outage.name for outage in found}
    findings.numbers["kinds_of_fault"] = float(len(kinds))


def _note_recovery(seen: Sequence[Observation], found: Sequence[Outage], findings: Findings) -> None:
    """Reports the worst outage around any fault, for each kind of operation; RPO is zero where nothing is lost.

    The baseline is the time before the first fault: after it there is no period without faults.
    """
    worst = (0.0, 0.0)
    for op in (ops.PUBLISH, *KEPT, ops.CHECKOUT):
        seen_of = (
            operation_timeline(sent(seen) if op == ops.PUBLISH else only(seen, op), found[0].from_s) if found else None
        )
        if seen_of is None:
            continue
        each = [seen_of.around(outage.from_s, outage.to_s) for outage in found]
        finite = [one for one in each if math.isfinite(one.rto_s)]
        if finite:
            longest = max(finite, key=lambda one: one.rto_s)
            findings.numbers.update(longest.numbers(op))
            worst = max(worst, (longest.rto_s, longest.resolution_s))
    findings.numbers["rto_ms"], findings.numbers["rto_resolution_ms"] = map(to_ms, worst)
    if not findings.failures:
        findings.numbers["rpo_ms"] = 0.0
