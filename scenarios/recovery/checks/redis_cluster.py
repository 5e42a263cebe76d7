"""What the drills of the Redis cluster check beyond :mod:`.cluster_drill`.

Operations: ``promotion``, ``replacement`` and ``failback``.
"""

from __future__ import annotations

from collections.abc import Sequence

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.recovery import lasted, to_ms
from sim.history import Observation, Outcome, only


def check_promotion(seen: Sequence[Observation], findings: Findings) -> None:
    """The other shards go on accepting writes, so acknowledged writes alone do not show that a replica took over."""
    promotions = only(seen, ops.PROMOTION)
    if not promotions:
        findings.inconclusive.append("no replica was seen to take over")
    for promotion in promotions:
        if promotion.outcome is not Outcome.OK:
            deadline_s = promotion.detail["deadline_s"]
            findings.late_at(
                f"no replica took over from {promotion.target} within {deadline_s:g} s", promotion, deadline_s
            )


def check_retries_sufficed(seen: Sequence[Observation], findings: Findings) -> None:
    if failed := [o for o in only(seen, ops.WRITE) if o.outcome is not Outcome.OK]:
        findings.late(
            f"{len(failed)} writes failed in spite of retries, the first after {failed[0].detail['latency_s']:.0f} s: "
            f"{failed[0].detail.get('message', 'no answer')}",
            failed[0].t_s - failed[0].detail["latency_s"],
            failed[-1].t_s,
        )


def check_replacement(seen: Sequence[Observation], findings: Findings) -> None:
    """The ledger is compared with the last inventory, so that one must have been read from the new node."""
    replacement = next(iter(only(seen, ops.REPLACEMENT)), None)
    failback = next(reversed(only(seen, ops.FAILBACK)), None)
    if replacement is None or not replacement.detail["was_empty"]:
        findings.inconclusive.append("the new node was not seen empty")
    else:
        findings.numbers["rejoin_ms"] = to_ms(float(replacement.detail["took_s"]))
    if failback is None:
        findings.inconclusive.append("no failover to the new node was tried")
    elif failback.outcome is not Outcome.OK:
        line = f"the new node {failback.target} did not become master when it was asked to"
        findings.late(line, replacement.t_s if replacement else 0.0, failback.t_s)
    elif not any(o.outcome is Outcome.OK and o.t_s >= failback.t_s for o in only(seen, ops.INVENTORY)):
        findings.inconclusive.append(f"no keys were read from the new node {failback.target}")


def note_loss_without_wait(seen: Sequence[Observation], findings: Findings) -> None:
    """For how long the master that was cut off acknowledged writes that it then discarded."""
    listed = [o for o in only(seen, ops.CONTROL_INVENTORY) if o.outcome is Outcome.OK]
    if not listed:
        return
    kept = set(listed[-1].detail["whole"])
    lost_s = [o.t_s for o in only(seen, ops.CONTROL_WRITE) if o.outcome is Outcome.OK and o.detail["id"] not in kept]
    if lost_s:
        findings.numbers["control_loss_ms"] = span_ms = to_ms(max(lost_s) - min(lost_s))
        findings.notes.append(f"without WAIT, the shard's acknowledged writes of {lasted(span_ms)} were lost")
