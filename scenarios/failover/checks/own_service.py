"""Judges the drill of a service of the user's: it recovers from each fault, and keeps what it has acknowledged."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import pairwise

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.checks.recovery import RECOVERY_DEADLINE_S
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.support.wording import listed
from sim.topology import programs
from sim.verdict import Verdict, unknown

JOURNEY, WRITE, READ = "service-journey", "service-write", "service-read"
VICTIM, ARRIVAL, PASSES = "service-victim", "service-arrival", "service-passed"
POD, DATABASE, BROKER = "pod", "database", "broker"
STEADY_WRITES = 10
"""So many acknowledged writes show that the service works: before a fault, and again after it."""
SETTLE_S = 60.0
"""How long after the last fault an entry may take to be readable and processed."""
CONTROL, LEADER = "service-read-absent", "service-queue-leader"
"""Only in histories of 0.7.0 and before."""
_FORMER_BROKER = "leader"
_NOT_FOUND = 404
_SHOWN = 3


class Fate(StrEnum):
    """What the last look for an acknowledged write has found."""

    WHOLE = "whole"
    REPEATED = "repeated"
    LOST = "lost"
    """Its read says that there is no such entry."""
    MISSING = "missing"
    """A list or a server does not have it. It may still be on its way."""
    UNPROCESSED = "unprocessed"
    """Its read finds it, without what ``contains`` says."""
    UNREADABLE = "unreadable"


@dataclass(frozen=True, slots=True)
class _Journey:
    """The observations of one journey. ``prefix`` begins each line about it."""

    prefix: str
    trial: Observation
    writes: Sequence[Observation]
    reads: Mapping[str, Observation]

    @property
    def acknowledged(self) -> list[Observation]:
        return [write for write in self.writes if write.outcome is Outcome.OK]

    def may_be_cut_off(self, entries: Sequence[str]) -> bool:
        """Whether they are its first or its last writes, and its read is a list, which may end after some entries."""
        order = [write.target for write in self.acknowledged]
        is_at_an_end = set(entries) in (set(order[: len(entries)]), set(order[-len(entries) :]))
        return bool(self.trial.detail.get("is_list")) and is_at_an_end


def judge_own_service(key: str, evidence: Evidence) -> Verdict:
    name = programs.programs(evidence.topology)[key].name
    seen = evidence.observations
    if not only(seen, ops.INTENT):
        seen = tuple(_as_recorded_today(key, evidence))
    intent = next(iter(only(seen, ops.INTENT)), None)
    if intent is None or not intent.detail["journeys"]:
        return unknown(f"no journey wrote through {name}")
    findings = Findings.of(evidence)
    writes = only(seen, WRITE)
    acknowledged = sum(write.outcome is Outcome.OK for write in writes)
    findings.numbers = {"writes": float(len(writes)), "acknowledged": float(acknowledged)}
    journeys = list(_working_journeys(findings, seen, name, intent.detail["journeys"]))
    for journey in journeys:
        _check_entries(findings, journey, counts_repeats="allows_repeats" in journey.trial.detail)
        for part in intent.detail["tries"]:
            _check_part(findings, seen, journey, part)
    if journeys and not _passes_the_service(seen):
        findings.inconclusive.append(f"nothing shows that the writes of any journey pass {name}")
    return findings.verdict(lambda numbers: f"{name} kept {_summary(numbers)}")


def _summary(numbers: Mapping[str, float]) -> str:
    pauses = [
        f"{seconds:.1f} s for the {what.removesuffix('_outage_s')}"
        for what, seconds in numbers.items()
        if what.endswith("_outage_s")
    ]
    return f"all {numbers['acknowledged']:.0f} acknowledged writes; writes paused at most {', '.join(pauses)}"


def _working_journeys(
    findings: Findings, seen: Sequence[Observation], service: str, names: Sequence[str]
) -> Iterator[_Journey]:
    """Yields those that worked before the first fault, and reports the others."""
    trials = {trial.target: trial for trial in only(seen, JOURNEY)}
    reads = {read.target: read for read in only(seen, READ)}
    for name in names:
        prefix = f"{service}{f', journey {name}' if len(names) > 1 else ''}: "
        if name not in trials:
            findings.inconclusive.append(f"{prefix}the journey was not tried")
            continue
        writes = [write for write in only(seen, WRITE) if write.detail["journey"] == name]
        journey = _Journey(prefix, trials[name], writes, reads)
        if journey.trial.outcome is not Outcome.OK:
            _report_failed_trial(findings, journey)
        elif len(journey.acknowledged) < STEADY_WRITES:
            _report_too_few(findings, journey)
        else:
            if counted_in := journey.trial.detail.get("counted_in"):
                findings.notes.append(f"journey {name} is counted in {listed(counted_in)}")
            yield journey


def _report_failed_trial(findings: Findings, journey: _Journey) -> None:
    detail = journey.trial.detail
    line = f"{journey.prefix}without any fault, {detail['message']}"
    refused = [write for write in journey.writes if write.outcome is not Outcome.OK]
    if journey.trial.outcome is not Outcome.FAILED:
        findings.inconclusive.append(line)
        findings.notes += filter(None, [detail.get("advice")])
    elif detail.get("are_lost"):
        findings.data_fault(f"{line}, and none of its servers has them: the acknowledged writes are lost")
        findings.notes.append("If it stores the id hashed or encrypted, no search finds it: check the journey's read.")
    elif len(refused) == len(journey.writes) > 0:
        findings.requests_failed(line, refused)
    else:
        findings.persists(line, journey.writes[0].t_s, journey.trial.t_s)
    findings.notes += detail.get("evidence", "").splitlines()


def _report_too_few(findings: Findings, journey: _Journey) -> None:
    refused = [write for write in journey.writes if write.outcome is not Outcome.OK]
    why = f"; the last refusal: {refused[-1].detail['message']}" if refused else ""
    counts = f"{len(journey.acknowledged)} of {len(journey.writes)}"
    findings.inconclusive.append(f"{journey.prefix}{counts} writes were acknowledged, too few to drill{why}")


def _passes_the_service(seen: Sequence[Observation]) -> bool:
    """Beside what the drill has noted, a write that failed while its pod was down shows that."""
    pods = [victim.target for victim in only(seen, VICTIM) if victim.detail["part"] == POD]
    times_s = [fault.t_s for fault in only(seen, ops.FAULT) if fault.target in pods]
    refused = [write for write in only(seen, WRITE) if write.outcome is not Outcome.OK]
    has_failed = bool(times_s) and any(
        min(times_s) <= write.t_s and write.detail["sent_s"] <= max(times_s) for write in refused
    )
    return has_failed or bool(only(seen, PASSES))


def _check_entries(findings: Findings, journey: _Journey, *, counts_repeats: bool) -> None:
    written = [journey.reads.get(write.target) for write in journey.acknowledged]
    found = [read for read in written if read]
    bad = [read for read in found if read.detail["fate"] not in {Fate.WHOLE, Fate.REPEATED}]
    final = [read for read in bad if read.detail["after_s"] >= SETTLE_S]
    # Entries that are only late are the last ones; one that later entries have overtaken has lost its message.
    last_whole = max((n for n, read in enumerate(written) if read and read.outcome is Outcome.OK), default=-1)
    overtaken = {read.target for read in written[: last_whole + 1] if read}
    for fate in (Fate.LOST, Fate.MISSING, Fate.UNREADABLE, Fate.UNPROCESSED):
        reads = [read for read in final if read.detail["fate"] == fate]
        counted_as = Fate.LOST if fate is Fate.MISSING else fate
        line = f"{_counted(journey, reads)} are {counted_as} after {SETTLE_S:g} s: {_examples(reads)}"
        if reads and journey.may_be_cut_off([read.target for read in reads]):
            findings.inconclusive.append(
                f"{line}; but its read is a list, which may show a part: read by id, or omit it"
            )
            continue
        _add(findings, counted_as, len(reads))
        if any(fate in {Fate.LOST, Fate.UNREADABLE} or read.target in overtaken for read in reads):
            findings.data_fault(line)
        elif reads:
            findings.late_at(line, reads[-1], SETTLE_S)
    if counts_repeats:
        repeated = [read for read in found if read.detail["fate"] == Fate.REPEATED]
        _add(findings, Fate.REPEATED, len(repeated))
        if repeated and not journey.trial.detail["allows_repeats"]:
            findings.data_fault(f"{_counted(journey, repeated)} took effect more than once: {_examples(repeated)}")
    if open_count := written.count(None) + len(bad) - len(final):
        findings.inconclusive.append(
            f"{journey.prefix}{open_count} of {len(written)} acknowledged writes were not read to the end"
        )


def _counted(journey: _Journey, reads: Sequence[Observation]) -> str:
    return f"{journey.prefix}{len(reads)} of {len(journey.acknowledged)} acknowledged writes"


def _examples(reads: Sequence[Observation]) -> str:
    return ", ".join(f"{read.target} ({read.detail['message']})" for read in reads[:_SHOWN])


def _add(findings: Findings, fate: Fate, count: int) -> None:
    findings.numbers[fate.value] = findings.numbers.get(fate.value, 0.0) + count


def _check_part(findings: Findings, seen: Sequence[Observation], journey: _Journey, part: str) -> None:
    victims = [victim for victim in only(seen, VICTIM) if victim.detail["part"] == part]
    if not victims:
        findings.inconclusive.append(f"{journey.prefix}its {part} was not killed")
    for victim in victims:
        if why := victim.detail.get("why"):
            findings.notes.append(f"{victim.target} {why}")
        _check_recovery(findings, seen, journey, victim)


def _check_recovery(findings: Findings, seen: Sequence[Observation], journey: _Journey, victim: Observation) -> None:
    """Writes must succeed again: without a broker node, and otherwise once the server is back."""
    server, part = victim.target, victim.detail["part"]
    while_down = part in {BROKER, _FORMER_BROKER}
    phases = {o.detail["phase"]: o for o in only(seen, ops.FAULT) if o.target == server and o.outcome is Outcome.OK}
    if phases.keys() != {"inject", "heal"}:
        _report_not_restarted(findings, seen, journey, victim)
        return
    killed, healed = phases["inject"], phases["heal"]
    start = killed if while_down else healed
    since_s = start.t_s + start.detail["effect_after_s"]
    deadline_s = since_s + RECOVERY_DEADLINE_S
    until_s = min(deadline_s, healed.t_s) if while_down else deadline_s
    tried = [write for write in journey.writes if write.detail["sent_s"] >= since_s and write.t_s <= until_s]
    good = [write for write in tried if write.outcome is Outcome.OK]
    when = f"while {server} was down" if while_down else f"after {server} was back"
    if len(good) >= STEADY_WRITES:
        times_s = sorted(write.t_s for write in journey.acknowledged)
        around = [b - a for a, b in pairwise(times_s) if b > killed.t_s and a < good[STEADY_WRITES - 1].t_s]
        number = f"{part}_outage_s"
        findings.numbers[number] = max(findings.numbers.get(number, 0.0), round(max(around), 3))
        _check_arrival(findings, seen, journey, server, when)
        return
    refused = [write for write in tried if write.outcome is not Outcome.OK]
    if refused and until_s >= deadline_s and any(write.t_s >= until_s for write in journey.writes):
        line = f"{journey.prefix}{len(good)} of {len(tried)} writes succeeded in {RECOVERY_DEADLINE_S:g} s {when}"
        findings.requests_failed(f"{line}: {refused[-1].detail['message']}", refused)
    else:
        findings.inconclusive.append(f"{journey.prefix}too few writes were answered {when}")


def _report_not_restarted(
    findings: Findings, seen: Sequence[Observation], journey: _Journey, victim: Observation
) -> None:
    """That the service's own container does not serve again is its failure. Anything else is sim's."""
    healings = [o for o in only(seen, ops.FAULT) if o.target == victim.target and o.detail["phase"] == "heal"]
    if victim.detail["part"] == POD and healings and "container" in healings[-1].detail:
        line = f"{journey.prefix}it did not serve again after kill -9: {healings[-1].detail.get('evidence', '')}"
        findings.persists(line, healings[-1].t_s, healings[-1].t_s + healings[-1].detail["effect_after_s"])
    else:
        findings.inconclusive.append(f"{victim.target} was not killed and started again")


def _check_arrival(findings: Findings, seen: Sequence[Observation], journey: _Journey, server: str, when: str) -> None:
    """A write that was acknowledged after the fault must also be carried out."""
    if not journey.trial.detail.get("counted_in"):  # 0.7.0 looked only at the end
        return
    arrivals = [
        one for one in only(seen, ARRIVAL) if (one.target, one.detail["journey"]) == (server, journey.trial.target)
    ]
    if not arrivals:
        findings.inconclusive.append(f"{journey.prefix}sim did not look for the writes that were acknowledged {when}")
        return
    arrival = arrivals[-1]
    if arrival.outcome is Outcome.OK:
        return
    line = f"{journey.prefix}writes were acknowledged {when}, and not carried out within {RECOVERY_DEADLINE_S:g} s"
    if abandoned := arrival.detail.get("abandoned"):  # it has answered requests all that time, however busy the machine
        findings.failures.append(f"{line}: its consumer of {listed(abandoned)} has not reconnected")
    elif journey.trial.detail["is_list"]:
        findings.inconclusive.append(f"{line}; but its read is a list, which may show a part: read by id, or omit it")
    else:
        findings.persists(line, arrival.t_s - arrival.detail["waited_s"], arrival.t_s)


def _as_recorded_today(key: str, evidence: Evidence) -> Iterator[Observation]:
    """Translates a history of 0.7.0 or before: one journey, the database, and the leader of a queue."""
    seen, service = evidence.observations, evidence.topology.services.get(key)
    if not seen or service is None or service.drill is None:
        return

    def added(op: str, target: str, outcome: Outcome = Outcome.OK, **detail: object) -> Observation:
        return replace(seen[0], op=op, target=target, outcome=outcome, detail=detail)

    parts = [*([DATABASE] if service.database else []), *([_FORMER_BROKER] if service.named_queues else [])]
    yield added(ops.INTENT, "", tries=parts, journeys=[key])
    yield added(PASSES, service.name)
    if any(control.detail["status"] == _NOT_FOUND for control in only(seen, CONTROL)):
        yield added(JOURNEY, key)
    else:
        message = "reading an entry that was never written did not give 404, so a loss cannot be seen"
        yield added(JOURNEY, key, Outcome.INDETERMINATE, message=message)
    if service.database:
        yield added(VICTIM, evidence.topology.databases[service.database].deployment, part=DATABASE)
    for one in seen:
        if one.op == LEADER and one.outcome is Outcome.OK:
            yield added(VICTIM, one.detail["leader"], part=_FORMER_BROKER)
        elif one.op == WRITE and (one.detail["status"] or one.outcome is Outcome.OK):
            yield replace(one, detail={**one.detail, "journey": key})
        elif one.op == READ and one.detail["status"]:
            fate = _former_fate(one)
            yield replace(
                one, outcome=Outcome.OK if fate is Fate.WHOLE else Outcome.FAILED, detail={**one.detail, "fate": fate}
            )
        elif one.op == ops.FAULT:
            yield one


def _former_fate(read: Observation) -> Fate:
    if read.outcome is Outcome.OK:
        return Fate.WHOLE if read.detail["processed"] else Fate.UNPROCESSED
    return Fate.LOST if read.detail["status"] == _NOT_FOUND else Fate.UNREADABLE
