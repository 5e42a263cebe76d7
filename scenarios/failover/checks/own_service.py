"""Judges the drill of a service of the user's: it recovers from each fault, and keeps what it has acknowledged."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import pairwise

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.recovery import RECOVERY_DEADLINE_S
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Verdict, unknown

WRITE, READ, CONTROL, LEADER = "service-write", "service-read", "service-read-absent", "service-queue-leader"
STEADY_WRITES = 10
"""So many acknowledged writes show that the service works: before a fault, and again after it."""
SETTLE_S = 60.0
"""How long after the last fault an entry may take to be readable and processed."""
_NOT_FOUND = 404
_SHOWN = 3


def judge_own_service(key: str, evidence: Evidence) -> Verdict:
    service, seen = evidence.topology.services[key], evidence.observations
    writes = only(seen, WRITE)
    acknowledged = [write for write in writes if write.outcome is Outcome.OK]
    if len(acknowledged) < STEADY_WRITES or service.drill is None:
        refused = [write for write in writes if write.outcome is not Outcome.OK]
        why = f"; the last refusal: {_answer(refused[-1])}" if refused else ""
        return unknown(
            f"{service.name} acknowledged {len(acknowledged)} of {len(writes)} writes, too few to drill{why}"
        )
    control = only(seen, CONTROL)
    if not control or control[0].detail["status"] != _NOT_FOUND:
        got = _answer(control[0]) if control else "no answer"
        return unknown(f"reading an entry that was never written gave {got}, not 404: a loss cannot be seen")
    findings = Findings.of(evidence)
    findings.numbers = {"writes": float(len(writes)), "acknowledged": float(len(acknowledged))}
    _check_entries(findings, seen, acknowledged, has_marker=bool(service.drill.processed))
    if service.database:
        database = evidence.topology.databases[service.database].deployment
        _check_recovery(findings, seen, "database", database, while_down=False)
    if service.named_queues:
        _check_leader(findings, seen, service.named_queues[0])
    kept = "kept and processed" if service.drill.processed else "kept"
    return findings.verdict(lambda numbers: f"{service.name} {kept} {_summary(numbers)}")


def _summary(numbers: Mapping[str, float]) -> str:
    pauses = [
        f"{numbers[f'{what}_outage_s']:.1f} s for the {what}"
        for what in ("database", "leader")
        if f"{what}_outage_s" in numbers
    ]
    return f"all {numbers['acknowledged']:.0f} acknowledged writes; writes paused at most {' and '.join(pauses)}"


def _check_entries(
    findings: Findings, seen: Sequence[Observation], acknowledged: Sequence[Observation], *, has_marker: bool
) -> None:
    reads = {read.target: read for read in only(seen, READ)}
    written = [reads.get(write.target) for write in acknowledged]
    bad = [read for read in written if read and not (read.outcome is Outcome.OK and read.detail["processed"])]
    # Without a status the gateway was not reached, which says nothing about the service.
    final = [read for read in bad if read.detail["after_s"] >= SETTLE_S and read.detail["status"]]
    kinds = {
        "lost": [read for read in final if read.detail["status"] == _NOT_FOUND],
        "unreadable": [
            read for read in final if read.outcome is not Outcome.OK and read.detail["status"] != _NOT_FOUND
        ],
        "unprocessed": [read for read in final if read.outcome is Outcome.OK],
    }
    # Entries that are only late are the last ones; one that later entries have overtaken has lost its message.
    last_whole = max((n for n, read in enumerate(written) if read and read.detail["processed"]), default=-1)
    overtaken = {read.target for read in written[: last_whole + 1] if read}
    for what, found in kinds.items():
        findings.numbers[what] = float(len(found))
        examples = ", ".join(f"{read.target} ({_answer(read)})" for read in found[:_SHOWN])
        line = f"{len(found)} of {len(written)} acknowledged writes are {what} after {SETTLE_S:g} s: {examples}"
        if any(what != "unprocessed" or read.target in overtaken for read in found):
            findings.data_fault(line)
        elif found:
            findings.late_at(line, found[-1], SETTLE_S)
    if open_count := written.count(None) + len(bad) - len(final):
        findings.inconclusive.append(f"{open_count} of {len(written)} acknowledged writes were not read to the end")
    if not has_marker:
        findings.notes.append("the drill has no `processed`, so a lost message would not be seen")


def _check_leader(findings: Findings, seen: Sequence[Observation], queue: str) -> None:
    led = [one for one in only(seen, LEADER) if one.outcome is Outcome.OK]
    if not led:
        why = "has no leader, or was never declared" if only(seen, LEADER) else "was not drilled"
        findings.inconclusive.append(f"the queue {queue} {why}")
        return
    leader = str(led[0].detail["leader"])
    findings.notes.append(f"{leader} led the {led[0].detail['type']} queue {queue}")
    _check_recovery(findings, seen, "leader", leader, while_down=True)


def _check_recovery(
    findings: Findings, seen: Sequence[Observation], what: str, server: str, *, while_down: bool
) -> None:
    """Writes must succeed again: ``while_down`` without the server, else once it is back."""
    phases = {o.detail["phase"]: o for o in only(seen, ops.FAULT) if o.target == server and o.outcome is Outcome.OK}
    if phases.keys() != {"inject", "heal"}:
        findings.inconclusive.append(f"{server} was not killed and started again")
        return
    killed, healed = phases["inject"], phases["heal"]
    start = killed if while_down else healed
    since_s = start.t_s + start.detail["effect_after_s"]
    deadline_s = since_s + RECOVERY_DEADLINE_S
    until_s = min(deadline_s, healed.t_s) if while_down else deadline_s
    writes = only(seen, WRITE)
    tried = [write for write in writes if write.detail["sent_s"] >= since_s and write.t_s <= until_s]
    good = [write for write in tried if write.outcome is Outcome.OK]
    when = f"while {server} was down" if while_down else f"after {server} was back"
    if len(good) >= STEADY_WRITES:
        times_s = sorted(write.t_s for write in writes if write.outcome is Outcome.OK)
        around = [(a, b) for a, b in pairwise(times_s) if b > killed.t_s and a < good[STEADY_WRITES - 1].t_s]
        findings.numbers[f"{what}_outage_s"] = round(max(b - a for a, b in around), 3)
        return
    refused = [write for write in tried if write.outcome is not Outcome.OK and write.detail["status"]]
    if refused and until_s >= deadline_s and any(write.t_s >= until_s for write in writes):
        line = f"{len(good)} of {len(tried)} writes succeeded in {RECOVERY_DEADLINE_S:g} s {when}"
        findings.requests_failed(f"{line}: {_answer(refused[-1])}", refused)
    else:
        findings.inconclusive.append(f"too few writes were answered {when}")


def _answer(observation: Observation) -> str:
    return f"{observation.detail['status'] or 'no answer'} {observation.detail['message']}".strip()
