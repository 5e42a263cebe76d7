"""Checks that a cluster which loses nodes keeps every acknowledged entry, and serves meanwhile as promised.

Operations: those of :mod:`sim.checks.durability`, the control's included; ``survivors-inventory`` and
``cluster-complete``.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum

from sim.checks import operations as ops
from sim.checks.durability import DurabilityPromise, check_durability, check_unread
from sim.checks.findings import Findings
from sim.checks.ledger import named
from sim.checks.recovery import RECOVERY_DEADLINE_S, lasted, to_ms
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict

BEFORE, AFTER = "before", "after"
LEAST_WRITES = 10
"""So many acknowledged writes show that a cluster serves."""

Check = Callable[[Sequence[Observation], Findings], None]


class Writes(Enum):
    """What becomes of writes while the fault is active."""

    UNINTERRUPTED = "uninterrupted"
    RESUME = "resume"
    REFUSED = "refused"


@dataclass(frozen=True, slots=True)
class ClusterPromise:
    """What a cluster promises about ``what`` (``commits``, ``objects``) while it lacks nodes.

    ``control`` says what was done to lose entries on purpose. ``readable``: the remaining nodes serve every entry.
    ``injections``: how many the history must show. One injection can take several nodes away.
    ``read_attempts``: how often the remaining nodes are asked before they count as unreadable.
    """

    what: str
    control: str
    writes: Writes
    readable: bool = True
    injections: int = 1
    read_attempts: int = 1


def judge_cluster(promise: ClusterPromise, *own_checks: Check) -> Callable[[Evidence], Verdict]:
    """``own_checks`` add what is special about one scenario."""

    def judge(evidence: Evidence) -> Verdict:
        findings, seen = Findings.of(evidence), evidence.observations
        check_membership(seen, findings)
        found = check_durability(
            DurabilityPromise(promise.what, promise.control), seen, findings, faults=promise.injections
        )
        if found:
            writes = only(seen, ops.WRITE)
            from_s, to_s = max(one.effect_s for one in found), min(one.to_s for one in found)
            _check_writes(promise, writes, (from_s, to_s), findings)
            if promise.writes is Writes.UNINTERRUPTED:
                _check_none_failed(promise, [o for o in writes if o.t_s >= found[0].from_s], findings)
            if promise.readable:
                _check_survivors(promise, seen, found[0].from_s, findings)
        for check in own_checks:
            check(seen, findings)
        return findings.verdict(lambda numbers: _summary(promise, numbers))

    return judge


def check_membership(seen: Sequence[Observation], findings: Findings) -> None:
    by_phase = {o.detail["phase"]: o for o in only(seen, ops.CLUSTER_COMPLETE)}
    before, after = by_phase.get(BEFORE), by_phase.get(AFTER)
    if before is None or before.outcome is not Outcome.OK:
        findings.inconclusive.append("the cluster was not seen complete before the fault")
    elif after is None:
        findings.inconclusive.append("the cluster's members were not listed after the fault")
    elif after.outcome is not Outcome.OK:
        check_rejoined(after, findings)
    else:
        findings.numbers["rejoin_ms"] = to_ms(float(after.detail["waited_s"]))


def check_rejoined(listed: Observation, findings: Findings) -> None:
    if listed.outcome is not Outcome.OK:
        line = f"{listed.target} still lacks a node {listed.detail['waited_s']:.0f} s after the fault ended"
        findings.late_at(line, listed, listed.detail["waited_s"])


def _check_writes(
    promise: ClusterPromise, writes: Sequence[Observation], active: tuple[float, float], findings: Findings
) -> None:
    """Only a write that began and ended while every fault was ``active`` says what the remaining nodes do."""
    from_s, to_s = active
    during = [o for o in writes if o.t_s - float(o.detail["latency_s"]) >= from_s and o.t_s <= to_s]
    acknowledged = tuple(str(o.detail["id"]) for o in during if o.outcome is Outcome.OK)
    findings.numbers["attempted_in_fault"] = float(len(during))
    findings.numbers["acknowledged_in_fault"] = float(len(acknowledged))
    if not during:
        findings.inconclusive.append("no write began and ended while the fault was active")
    elif promise.writes is Writes.REFUSED:
        if acknowledged:
            findings.failures.append(
                f"{len(acknowledged)} {promise.what} acknowledged without a quorum: {named(acknowledged)}"
            )
    elif len(acknowledged) < LEAST_WRITES:
        line = f"the remaining nodes acknowledged {len(acknowledged)} {promise.what} in {to_s - from_s:.0f} s"
        if to_s - from_s >= RECOVERY_DEADLINE_S and not acknowledged:
            findings.persists(line, from_s, to_s)
        else:
            findings.inconclusive.append(line)


def _check_none_failed(promise: ClusterPromise, writes: Sequence[Observation], findings: Findings) -> None:
    if failed := [o for o in writes if o.outcome is not Outcome.OK]:
        findings.requests_failed(
            f"{len(failed)} writes of {promise.what} failed, the first at {failed[0].t_s:.2f} s: "
            f"{failed[0].detail.get('message', 'no answer')}",
            failed,
        )


def _check_survivors(promise: ClusterPromise, seen: Sequence[Observation], fault_s: float, findings: Findings) -> None:
    reads = only(seen, ops.SURVIVORS_INVENTORY)
    if not reads:
        findings.inconclusive.append("nothing was read while the fault was active")
        return
    *repeated, listed = reads
    if listed.outcome is not Outcome.OK:
        check_unread(reads, promise.what, findings)
        return
    if stalled := [o for o in repeated if o.outcome is not Outcome.OK]:
        # The service is back only when it can be read, too.
        numbers = findings.numbers
        numbers["rto_write_ms"], numbers["rto_read_ms"] = numbers.get("rto_ms", 0.0), to_ms(stalled[-1].t_s - fault_s)
        numbers["rto_ms"] = max(numbers["rto_write_ms"], numbers["rto_read_ms"])
    began_s, whole = listed.t_s - float(listed.detail["took_s"]), set(listed.detail["whole"])
    acknowledged = [str(o.detail["id"]) for o in only(seen, ops.WRITE) if o.outcome is Outcome.OK and o.t_s < began_s]
    findings.numbers["read_in_fault"] = float(len(whole))
    if missing := tuple(entry for entry in acknowledged if entry not in whole):
        findings.data_fault(
            f"{len(missing)} acknowledged {promise.what} are missing or incomplete on the remaining nodes: "
            f"{named(missing)}"
        )


def _summary(promise: ClusterPromise, numbers: Mapping[str, float]) -> str:
    meanwhile = {
        Writes.UNINTERRUPTED: "no write failed",
        Writes.RESUME: f"writes paused for {lasted(numbers.get('rto_write_ms', numbers.get('rto_ms', 0.0)))}",
        Writes.REFUSED: f"none of {numbers['attempted_in_fault']:.0f} writes was acknowledged without a quorum",
    }[promise.writes]
    if "rto_read_ms" in numbers:
        meanwhile += f", reads failed until {lasted(numbers['rto_read_ms'])} after the fault"
    return (
        f"{numbers['acknowledged']:.0f} {promise.what} acknowledged, none lost; {meanwhile}; "
        f"the control lost {numbers['control_lost']:.0f}"
    )
