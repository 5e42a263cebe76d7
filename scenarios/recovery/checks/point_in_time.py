"""Compares the restored rows with those that were acknowledged before the recovery point.

Operations: ``write`` with an ``id`` and its ``latency_s``; ``load``; ``backup``; ``server-time`` relates the server's
clock to the history's; ``restore`` with the rows found. Writes in flight at the recovery point may or may not be
restored.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.ledger import named
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict


@dataclass(frozen=True, slots=True)
class Cut:
    """Entries around the recovery point: acknowledged ``before`` it, begun ``after`` it, or ``under_way`` then."""

    at_s: float
    before: tuple[str, ...]
    after: tuple[str, ...]
    under_way: tuple[str, ...]

    def lost(self, found: Collection[str]) -> tuple[str, ...]:
        return tuple(entry for entry in self.before if entry not in found)

    def too_late(self, found: Collection[str]) -> tuple[str, ...]:
        return tuple(entry for entry in self.after if entry in found)


def cut_at(writes: Sequence[Observation], unix_s: float, clock: Observation) -> Cut:
    """Split the writes at a second of the server's clock. ``clock`` relates that clock to the history's."""
    error_s = float(clock.detail["error_s"])
    at_s = clock.t_s + unix_s - float(clock.detail["unix_s"])
    return cut_between(writes, at_s - error_s, at_s + error_s)


def cut_between(writes: Sequence[Observation], from_s: float, to_s: float) -> Cut:
    """Split the writes at an instant that is known to lie between these two."""
    before, after, under_way = [], [], []
    for write in writes:
        entry, began_s = str(write.detail["id"]), write.t_s - float(write.detail["latency_s"])
        if began_s >= to_s:
            after.append(entry)
        elif write.outcome is Outcome.OK and write.t_s < from_s:
            before.append(entry)
        else:
            under_way.append(entry)
    return Cut((from_s + to_s) / 2, tuple(before), tuple(after), tuple(under_way))


@dataclass(frozen=True, slots=True)
class _Restored:
    cut: Cut
    whole: frozenset[str]
    dump_alone: frozenset[str]
    took_s: float


def _restored(seen: Sequence[Observation], findings: Findings) -> Mapping[str, _Restored]:
    """Server → its restored rows, after the checks that apply to every restore."""
    writes, clock, found = only(seen, ops.WRITE), only(seen, ops.SERVER_TIME), {}
    backups = only(seen, ops.BACKUP)
    findings.failures += [f"{o.target}: {o.detail['message']}" for o in backups if "message" in o.detail]
    if not backups:
        findings.inconclusive.append("no backup was made")
        return {}
    if not any(o.outcome is Outcome.OK and o.detail.get("attempted") == len(writes) for o in only(seen, ops.LOAD)):
        findings.inconclusive.append("the writers did not finish cleanly")
    for one in only(seen, ops.RESTORE):
        if one.outcome is not Outcome.OK:
            findings.data_fault(f"{one.target} cannot be restored: {one.detail.get('message', '')}")
            continue
        before_s = one.detail["before_unix_s"]
        if before_s is None:
            cut = cut_between(writes, backups[0].t_s - float(backups[0].detail["took_s"]), backups[0].t_s)
        elif clock:
            cut = cut_at(writes, float(before_s), clock[-1])
        else:
            findings.inconclusive.append("the server's clock was not read")
            continue
        whole, broken = (tuple(map(str, one.detail[part])) for part in ("whole", "broken"))
        found[one.target] = _Restored(
            cut, frozenset(whole), frozenset(one.detail["dump_alone"]), float(one.detail["took_s"])
        )
        _check(one.target, cut, whole, broken, findings)
    if not found and not findings.failures:
        findings.inconclusive.append("nothing was restored")
    return found


def _check(server: str, cut: Cut, whole: tuple[str, ...], broken: tuple[str, ...], findings: Findings) -> None:
    known = {*cut.before, *cut.after, *cut.under_way}
    problems = {
        "acknowledged before the recovery point, and lost": cut.lost(whole),
        "written after the recovery point, and restored": cut.too_late(whole),
        "restored that were never written": tuple(entry for entry in whole if entry not in known),
        "incomplete": broken,
    }
    for problem, entries in problems.items():
        if entries:
            findings.data_fault(f"{server}: {len(entries)} rows {problem}: {named(entries)}")
    if not cut.before or not cut.after:
        findings.inconclusive.append(f"{server}: rows were not written both before and after the recovery point")


def _numbers(findings: Findings, found: Mapping[str, _Restored], lost_at_s: float | None = None) -> None:
    """``lost_at_s``: when data was lost, if any was. The recovery point is the second that was restored."""
    cut = next(iter(found.values())).cut
    findings.numbers |= {
        "acknowledged": float(len(cut.before)),
        "lost": float(sum(len(one.cut.lost(one.whole)) for one in found.values())),
        "under_way": float(len(cut.under_way)),
        "rto_ms": round(sum(one.took_s for one in found.values()) * 1000, 1),
    }
    if lost_at_s is not None:
        findings.numbers["rpo_ms"] = round(max(0.0, lost_at_s - cut.at_s) * 1000, 1)


def judge_backup_in_use(evidence: Evidence) -> Verdict:
    """The control: the rows written after the backup must be missing."""
    findings = Findings.of(evidence)
    found = _restored(evidence.observations, findings)
    if found:
        _numbers(findings, found)
        findings.numbers["control_lost"] = float(sum(len(one.cut.after) for one in found.values()))
        findings.notes.append(f"control: {findings.numbers['control_lost']:.0f} rows written later are missing")
    return findings.verdict(
        lambda n: f"all {n['acknowledged']:.0f} rows acknowledged before the backup began are in it, each one complete"
    )


def judge_dropped_table(evidence: Evidence) -> Verdict:
    """The control is the dump alone, without its binary logs: it must lose rows."""
    findings, seen = Findings.of(evidence), evidence.observations
    found, dropped = _restored(seen, findings), only(seen, ops.DROP)
    if not dropped:
        findings.inconclusive.append("no table was dropped")
    elif found:
        _numbers(findings, found, dropped[0].t_s)
    _check_dumps(found, findings)
    return findings.verdict(
        lambda n: (
            f"all {n['acknowledged']:.0f} rows acknowledged before the second of the drop are back, none later, after"
            f" {n['rto_ms'] / 1000:.1f} s"
        )
    )


def judge_bad_migration(evidence: Evidence) -> Verdict:
    """Two controls: the migration must have damaged rows, and the dump alone must lose rows."""
    findings, seen = Findings.of(evidence), evidence.observations
    found = _restored(seen, findings)
    migrations = [o for o in only(seen, ops.MIGRATION) if o.detail["damaged"]]
    if not migrations:
        findings.inconclusive.append("no migration damaged a row")
    elif found:
        _numbers(findings, found, migrations[0].t_s)
        findings.numbers["damaged"] = float(migrations[0].detail["damaged"])
    _check_dumps(found, findings)
    return findings.verdict(
        lambda n: (
            f"the migration damaged {n['damaged']:.0f} rows; all {n['acknowledged']:.0f} acknowledged before its second"
            f" are complete again after {n['rto_ms'] / 1000:.1f} s"
        )
    )


def judge_lost_volume(evidence: Evidence) -> Verdict:
    """The control: the rows written after the last binary log was saved must be missing."""
    findings, seen = Findings.of(evidence), evidence.observations
    found = _restored(seen, findings)
    killed = [o for o in only(seen, ops.FAULT) if o.detail.get("phase") == "inject" and o.outcome is Outcome.OK]
    if not killed:
        findings.inconclusive.append("the server was not killed")
    elif found:
        _numbers(findings, found, killed[0].t_s)
        missed = sum(len(one.cut.after) for one in found.values())
        findings.numbers["beyond_last_log"] = float(missed)
        findings.notes.append(f"control: {missed} rows written after the last saved log are missing")
    _check_dumps(found, findings)
    return findings.verdict(
        lambda n: (
            f"all {n['acknowledged']:.0f} rows committed before the last log was saved are back after"
            f" {n['rto_ms'] / 1000:.1f} s; the last {n['rpo_ms'] / 1000:.1f} s are lost"
        )
    )


def judge_one_instant(evidence: Evidence) -> Verdict:
    """No row in the second database without its pair in the first. The control uses the first one's dump alone."""
    findings, seen = Findings.of(evidence), evidence.observations
    found = _restored(seen, findings)
    if len(found) == 2:
        first, second = found.values()
        _numbers(findings, found)
        if orphans := tuple(sorted(second.whole - first.whole)):
            findings.data_fault(
                f"{len(orphans)} rows in the second database lack their pair in the first: {named(orphans)}"
            )
        if not second.whole - first.dump_alone:
            findings.inconclusive.append(
                "the control shows nothing: dumps from two different instants would have agreed, too"
            )
    elif not findings.failures:
        findings.inconclusive.append("two databases were to be restored")
    return findings.verdict(
        lambda n: (
            f"all {n['acknowledged']:.0f} pairs finished before that second are in both databases, none is orphaned"
        )
    )


def _check_dumps(found: Mapping[str, _Restored], findings: Findings) -> None:
    for server, one in found.items():
        missed = one.cut.lost(one.dump_alone)
        findings.numbers["control_lost"] = float(len(missed))
        if missed:
            findings.notes.append(f"control: without its binary logs, {server} would lack {len(missed)} rows")
        else:
            findings.inconclusive.append(
                f"sim cannot detect lost writes: {server} lacks nothing without its binary logs"
            )
