"""Checks what is special about the InnoDB cluster: the election, a split brain, and the read replica.

Operations: those of :mod:`.cluster_drill`; ``primary``, ``expel-timeout``, ``rolled``, ``direct-write``,
``direct-inventory``, ``replica-source`` and ``replica-inventory``.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.ledger import named
from sim.checks.outages import HEAL
from sim.checks.recovery import lasted, to_ms
from sim.documented.servers.mysql_cluster.protocol import READ_ONLY
from sim.history import Observation, Outcome, only

from .cluster_drill import BEFORE, ClusterPromise, Writes

DURING = "during"

_CONTROL = "the asynchronous replica was cut off before the last commits, and read as if it had been promoted"
FAILS_OVER = ClusterPromise("commits", _CONTROL, Writes.RESUME, read_attempts=3)
"""MySQL Router stalls some new connections for seconds after writes have resumed: it still tries the old primary."""
REFUSES = ClusterPromise("commits", _CONTROL, Writes.REFUSED, readable=False, injections=2)

_DETECTION_S = 5.0
"""A member is suspected after this long without a message. It cannot be set."""
_HEARTBEAT_S = 1.0
"""The last message of a member can be this much older than its death."""


def check_primary_was_known(seen: Sequence[Observation], findings: Findings) -> None:
    if _primary(seen, BEFORE) is None:
        findings.inconclusive.append("the primary before the fault is not known")


def measure_silence(seen: Sequence[Observation], findings: Findings) -> None:
    """The longest time between two acknowledged commits. Unlike ``rto_ms`` it includes the clients' own time-outs."""
    times_s = sorted(o.t_s for o in only(seen, ops.WRITE) if o.outcome is Outcome.OK)
    if gaps_s := [later - earlier for earlier, later in pairwise(times_s)]:
        findings.numbers["silence_ms"] = to_ms(max(gaps_s))


def check_failover(seen: Sequence[Observation], findings: Findings) -> None:
    before, during, setting = _primary(seen, BEFORE), _primary(seen, DURING), _last(seen, ops.EXPEL_TIMEOUT)
    if before is None or during is None or setting is None:
        findings.inconclusive.append("the new primary or the group's expel timeout is not known")
    elif before.target == during.target:
        findings.inconclusive.append(f"{before.target} stayed the primary, so no failover was tried")
    else:
        seconds = float(setting.detail["seconds"])
        findings.numbers["expel_timeout_ms"] = to_ms(seconds)
        findings.notes.append(
            f"{during.target} replaced {before.target} as the primary, "
            f"with group_replication_member_expel_timeout = {seconds:g}"
        )


def check_default_pause(_seen: Sequence[Observation], findings: Findings) -> None:
    """Runs after :func:`check_failover`. A busy machine can only lengthen the pause."""
    pause_ms, timeout_ms = findings.numbers.get("silence_ms"), findings.numbers.get("expel_timeout_ms")
    if pause_ms is None or timeout_ms is None:
        findings.inconclusive.append("the pause was not measured")
    elif pause_ms < to_ms(_DETECTION_S - _HEARTBEAT_S) + timeout_ms:
        findings.failures.append(
            f"writes paused for only {lasted(pause_ms)}: the expel timeout of {lasted(timeout_ms)} had no effect"
        )


def check_all_rolled(seen: Sequence[Observation], findings: Findings) -> None:
    rolled, primary = only(seen, ops.ROLLED), _primary(seen, BEFORE)
    if primary is None or primary.target not in {o.target for o in rolled}:
        findings.inconclusive.append("the primary was not seen to get another image")
    else:
        findings.numbers["member_down_ms"] = to_ms(max(float(o.detail["down_s"]) for o in rolled))


def check_no_split_brain(seen: Sequence[Observation], findings: Findings) -> None:
    """The old primary's own client: the group has whatever it acknowledged, and it commits nothing beside a new one."""
    writes, inventory, elected = only(seen, ops.DIRECT_WRITE), _last(seen, ops.DIRECT_INVENTORY), _primary(seen, DURING)
    healed_s = max((o.t_s for o in only(seen, ops.FAULT) if o.detail.get("phase") == HEAL), default=0.0)
    if inventory is None or elected is None or not _ids(writes, Outcome.OK):
        findings.inconclusive.append("the commits of the old primary's own client were not compared with the group's")
        return
    stored = {*inventory.detail["whole"], *inventory.detail["broken"]}
    if lost := tuple(entry for entry in _ids(writes, Outcome.OK) if entry not in inventory.detail["whole"]):
        findings.data_fault(
            f"split brain: the old primary acknowledged {len(lost)} commits that the group lacks: {named(lost)}"
        )
    if refused := tuple(entry for entry in _ids(writes, Outcome.FAILED) if entry in stored):
        findings.data_fault(f"{len(refused)} commits exist that the old primary refused: {named(refused)}")
    beside = [o for o in writes if elected.t_s <= o.t_s - float(o.detail["latency_s"]) and o.t_s <= healed_s]
    findings.numbers["attempted_on_old_primary"] = float(len(beside))
    if acknowledged := _ids(beside, Outcome.OK):
        findings.failures.append(f"split brain: two primaries acknowledged commits, the old one {named(acknowledged)}")
    elif not any(o.outcome is Outcome.INDETERMINATE or _is_read_only(o) for o in beside):
        findings.inconclusive.append("no commit reached the old primary after the election")


def check_replica(seen: Sequence[Observation], findings: Findings) -> None:
    source, inventory = _last(seen, ops.REPLICA_SOURCE), _last(seen, ops.REPLICA_INVENTORY)
    elected, tried = _primary(seen, DURING), only(seen, ops.DIRECT_WRITE)
    if source is None or inventory is None or elected is None or not tried:
        findings.inconclusive.append("the read replica was not examined after the election")
        return
    replica = source.target
    if source.detail["source"] != elected.target:
        findings.failures.append(
            f"{replica} replicates from {source.detail['source'] or 'no member'}, not from the primary {elected.target}"
        )
    # The drill waits for the commits acknowledged before it asks for the source; later ones may be under way.
    acknowledged = _ids([o for o in only(seen, ops.WRITE) if o.t_s <= elected.t_s], Outcome.OK)
    if missing := tuple(sorted(set(acknowledged) - set(inventory.detail["whole"]))):
        findings.data_fault(f"{replica} lacks {len(missing)} acknowledged commits: {named(missing)}")
    else:
        findings.numbers["replica_caught_up_ms"] = to_ms(inventory.t_s - elected.t_s)
    if _ids(tried, Outcome.OK):
        findings.failures.append(f"{replica} accepted a write")
    elif not all(map(_is_read_only, tried)):
        findings.inconclusive.append(
            f"a write to {replica} failed for another reason: {tried[0].detail.get('message')}"
        )


def _is_read_only(write: Observation) -> bool:
    return f"({READ_ONLY})" in str(write.detail.get("message", ""))


def _ids(writes: Sequence[Observation], outcome: Outcome) -> tuple[str, ...]:
    return tuple(str(o.detail["id"]) for o in writes if o.outcome is outcome)


def _primary(seen: Sequence[Observation], phase: str) -> Observation | None:
    return _last([o for o in seen if o.detail.get("phase") == phase], ops.PRIMARY)


def _last(seen: Sequence[Observation], op: str) -> Observation | None:
    return next((o for o in reversed(only(seen, op)) if o.outcome is Outcome.OK), None)
