"""Step 5: programs that go on failing although everything that they need is back."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from sim.checks.recovery import lasted
from sim.checks.timed import shortage_in
from sim.facts import Facts, Problem
from sim.history import Observation, Outcome
from sim.manifests.audit.storage_advice import persistence_fix
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import is_supplied
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.servers.discovered.usage_access import Waits
from sim.support.log_excerpts import NETWORK_ERROR, misses_data
from sim.support.wording import counted, listed
from sim.verify.checks.contention import undecided_by
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects, end_of_log, log_lines
from sim.verify.checks.survives.requests import failed, how_it_failed
from sim.verify.checks.survives.turns import Turn, all_needs, turns_in
from sim.verify.events.clients import Absence, Stuck, WorksAgain
from sim.verify.events.connections import LoginRejected, Reconnected
from sim.verify.events.drills import DroppedOut
from sim.verify.events.journeys import JourneyCounted, JourneyTried
from sim.verify.events.pods import PodTransition

NO_RECONNECT = Rule(
    "does-not-reconnect",
    Step.SURVIVES,
    Severity.ERROR,
    "An application keeps failing after its server is back",
    promise="Applications recover when their servers are back",
    finds="A pod still fails 60 s after a drill on its server has ended, or a worker has not gone back to consuming "
    "or polling that server. sim then restarts the pod, except with `--context`; if that does not help, it is a "
    "warning. So is a connection that kept receiving data, and after `cut` or `silence` returns only with a restart, "
    "unless a request or a journey stops with it.",
    reason="A database restart of a few seconds becomes an outage that lasts until somebody restarts the "
    "application by hand.",
    fix="After a connection error, resolve the host again and reconnect. Or exit, so that the kubelet restarts the "
    "container.",
)
_NO_HELP = "A restart does not help, so check whether the server has lost data or accounts that it needs."
_RETRY_AT_STARTUP = "Have it retry its startup until its servers answer, or exit if that fails."
_RESUME_WORK = (
    "After a connection error, reconnect and consume again, or exit so that the kubelet restarts the container. Give "
    "each blocking read a timeout, or it waits for ever on a dead connection."
)
_WORK = {Waits.JOBS: "consuming from", Waits.NOTIFICATIONS: "subscribed to", Waits.NOTHING: "polling"}
_EFFECT_OF_A_RESTART = {
    Outcome.OK: "it worked again once sim had restarted those pods",
    Outcome.FAILED: "a restart of those pods did not help",
    Outcome.INDETERMINATE: "sim has not restarted those pods, so they may still be failing",
}
_LONGEST_BACK_OFF_S = 45.0
"""Of a client that does reconnect, on a quiet machine."""
SET_A_READ_TIMEOUT = (
    "Nothing tells a client that its peer is gone. Give that connection a read timeout or heartbeats below 60 s, and "
    "open it again after them."
)


def judge_reconnects(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """One result for each program, however many drills show it."""
    subjects = Subjects(inventory)
    turns = turns_in(observations, inventory)
    dropped_out = {dropout.target for dropout in DroppedOut.all_in(observations)}
    rejected = {rejection.target for rejection in LoginRejected.all_in(observations) if not rejection.has_session}
    journeys = [journey for journey in JourneyTried.all_in(observations) if journey.is_ok]
    for program, needs in all_needs(observations).items():
        if program in subjects.workloads and subjects.workloads[program].runs_to_completion:
            continue
        occasions = [(turn, stuck) for turn in turns for stuck in turn.of(Stuck, program)]
        if not occasions:
            if program not in rejected:  # otherwise it has had no connection to lose
                yield from _never_stuck(program, needs, turns, journeys, subjects)
            continue
        # Once one copy has waited in vain, the others wait only briefly, and theirs may be the earlier drill.
        (turn, stuck), *later = sorted(occasions, key=lambda occasion: occasion[1].after_s < _LONGEST_BACK_OFF_S)
        if stuck.is_ok or program not in dropped_out:  # otherwise ``does-not-recover`` reports it
            result = _got_stuck(turn, stuck, needs, [later_turn.drill for later_turn, _ in later], subjects)
            emptied = [server for server in result.facts.faulted if _misses_data(stuck, server, turn, turns, subjects)]
            yield _after_data_loss(result, emptied, subjects) if emptied else result


def _misses_data(stuck: Stuck, server: str, turn: Turn, turns: Sequence[Turn], subjects: Subjects) -> bool:
    """Whether the program fails because the server has come back without its data, and not for lack of a connection."""
    if server not in subjects.servers or not subjects.servers[server].has_no_persistent_volume or is_supplied(server):
        return False
    if misses_data(stuck.log):
        return True
    others = (other for other in turns if server in other.hit and stuck.target not in other.hit)
    has_reconnected = any(_has_reconnected(stuck.target, other) for other in others)
    return turn.facts.replaces_pod and has_reconnected and not NETWORK_ERROR.search(stuck.log) and not stuck.absence


def _has_reconnected(program: str, turn: Turn) -> bool:
    if turn.of(Stuck, program) or turn.changes(program, PodTransition.RESTARTED):
        return False
    return bool(turn.of(WorksAgain, program) and failed(turn.requests_to(program)))


def _after_data_loss(result: Result, servers: Sequence[str], subjects: Subjects) -> Result:
    names = subjects.names(servers)
    return replace(
        result,
        message=f"{result.message} The data of {names} is on no PVC, and it does not work without that data.",
        fix=persistence_fix(subjects.servers[servers[0]]),
        origin=Origin.MANIFESTS,
        facts=replace(result.facts, problem=Problem.STORED_DATA_LOST, faulted=tuple(servers)),
    )


def _got_stuck(
    turn: Turn, stuck: Stuck, needs: Collection[str], later_drills: Sequence[str], subjects: Subjects
) -> Result:
    program = stuck.target
    others = [workload for workload in turn.hit if workload != program]
    faulted = _needed(turn, stuck.absence.servers if stuck.absence else needs) or others or turn.hit
    if turn.facts.cuts_connections and program in turn.hit:
        faulted = [program]
    names = subjects.names(faulted)
    place = subjects.place(program)
    details: Details = {
        "place": place,
        "origin": Origin.IMAGES,
        "fix": turn.facts.reconnect_fix or NO_RECONNECT.fix,
        "facts": Facts(drills=(turn.drill,), faulted=tuple(faulted), quotes=end_of_log(stuck.log)),
    }
    still_failed = f"still failed {stuck.after_s:.0f} s after"
    if turn.facts.cuts_connections:
        fate = "went silent" if turn.facts.silences_connections else "were cut"
        message = f"It worked before the connections of {names} {fate}, and {still_failed} that."
    elif others and _was_started_anew(program, turn):
        message = f"It started before {names} ({turn.drill}), and {still_failed} that was up."
        details["fix"] = _RETRY_AT_STARTUP
    elif stuck.absence:
        message = (
            f"It was {_WORK[stuck.absence.waits]} {names} before that was disrupted ({turn.drill}), and had not "
            f"resumed {stuck.after_s:.0f} s after {names} was back."
        )
        details["fix"] = _RESUME_WORK
    else:
        message = f"It worked before {names} was disrupted ({turn.drill}), and {still_failed} {names} was back."
    evidence = _evidence(stuck, later_drills)
    may_be_late = stuck.answer is None or stuck.answer.failure == "timeout"
    if stuck.refused_write:
        may_be_late = not stuck.refused_write.status
    if may_be_late and (shortage := shortage_in(turn.end, stuck.after_s - _LONGEST_BACK_OFF_S)):
        return NO_RECONNECT.unknown(program, message, *evidence, shortage, **undecided_by(turn.end) | {"place": place})
    return NO_RECONNECT.failed(program, message, *evidence, **details | _details_after_restart(stuck))


def _needed(turn: Turn, needs: Collection[str]) -> list[str]:
    """Those of a program's ``needs`` that the turn has hit."""
    return [workload for workload in turn.hit if workload in needs]


def _was_started_anew(program: str, turn: Turn) -> bool:
    return program in turn.hit and turn.facts.stops_all_pods and turn.facts.replaces_pod


def _evidence(stuck: Stuck, later_drills: Sequence[str]) -> list[str]:
    how = _how_it_is_missed(stuck.absence) if stuck.absence else "not Ready"
    if stuck.answer:
        how = f"GET {stuck.answer.path}: {how_it_failed(stuck.answer)}"
    where = f"on {stuck.pods} of {stuck.wanted} pods"
    if stuck.ready:
        where += ", which stayed Ready"
    symptom = f"{how}, {where}"
    if stuck.refused_write:
        symptom = f"no write was acknowledged: {stuck.refused_write.description}"
    evidence = [symptom, _EFFECT_OF_A_RESTART[stuck.outcome]]
    if later_drills:
        evidence.append(f"the same after: {', '.join(dict.fromkeys(later_drills))}")
    return [*evidence, *log_lines(stuck.log)]


def _how_it_is_missed(absence: Absence) -> str:
    if absence.waits is Waits.NOTHING:
        return "no command reached the server"
    missing = f"no consumer of {listed(absence.queues)}" if absence.queues else "no connection waited for messages"
    return f"{missing} (it may be busy with a long job)" if absence.may_be_busy else missing


def _details_after_restart(stuck: Stuck) -> Details:
    """The severity and the fix, by whether a restart has helped. Without one, only an error status is certain."""
    if stuck.outcome is Outcome.OK:
        return {"severity": Severity.WARNING} if stuck.absence and stuck.absence.may_be_busy else {}
    if stuck.outcome is Outcome.FAILED:
        return {"severity": Severity.WARNING, "fix": _NO_HELP}
    return {"severity": Severity.ERROR if stuck.answer and stuck.answer.status else Severity.WARNING}


def _never_stuck(
    program: str, needs: Collection[str], turns: Sequence[Turn], journeys: Sequence[JourneyTried], subjects: Subjects
) -> Iterator[Result]:
    """PASS if its requests failed and then succeeded again, or a server or a journey saw it at work afterwards.

    Only such failures show that a path uses the server.
    """
    of_peers = (turn for turn in turns if not turn.facts.cuts_connections)
    on_its_needs = [turn for turn in of_peers if program not in turn.hit and _needed(turn, needs)]
    answered = [turn for turn in on_its_needs if turn.of(WorksAgain, program) and failed(turn.requests_to(program))]
    recoveries = answered or [turn for turn in on_its_needs if turn.of(Reconnected, program)]
    details: Details = {"place": subjects.place(program)}
    if recoveries:
        seen_by = {back.server for turn in recoveries for back in turn.of(Reconnected, program)}
        names = _names_of_needed(recoveries, needs, subjects) if answered else subjects.names(seen_by)
        drills = ", ".join(dict.fromkeys(turn.drill for turn in recoveries))
        how = "Each of its pods answered again" if answered else "It went back to work on a new connection"
        if restarts := sum(len(turn.changes(program, PodTransition.RESTARTED)) for turn in recoveries):
            how = f"It recovered by restarting ({counted(restarts, 'restart')})"
            details["numbers"] = {"restarts": restarts}
        passed = NO_RECONNECT.passed(program, f"{how} when {names} was back ({drills}).", **details)
        yield _with_recovery_time(passed, answered)
    elif written := [turn for turn in on_its_needs if any(_wrote_after(turn, each, program) for each in journeys)]:
        drills = ", ".join(dict.fromkeys(turn.drill for turn in written))
        message = f"Writes went through it again when {_names_of_needed(written, needs, subjects)} was back ({drills})."
        yield NO_RECONNECT.passed(program, message, **details)
    elif outages := [turn for turn in on_its_needs if turn.facts.stops_all_pods]:
        names = _names_of_needed(outages, needs, subjects)
        details["fix"] = "Give a path that uses its servers with --url, or under urls in sim.toml."
        message = (
            f"It is not known whether it reconnects: sim saw no request fail without {names} and succeed afterwards."
        )
        yield NO_RECONNECT.unknown(program, message, **details | not_checked(NotChecked.NO_BASELINE))


def _with_recovery_time(passed: Result, turns: Sequence[Turn]) -> Result:
    """Adds for how long its requests went on failing once its servers were back, in the worst of these turns."""
    recoveries = []
    for turn in turns:
        failures = failed(turn.requests_to(passed.subject))
        if late := [request for request in failures if request.t_s > turn.healed_s]:
            recoveries.append((late[-1].ended_s - turn.healed_s, len(late), turn.drill))
    if not recoveries:
        return passed
    recovery_s, count, drill = max(recoveries)
    took = f"That took up to {lasted(recovery_s * 1000)}, in which {counted(count, 'request')} failed ({drill})."
    numbers = {**passed.numbers, "recovery_s": round(recovery_s, 2)}
    return replace(passed, message=f"{passed.message} {took}", numbers=numbers)


def _wrote_after(turn: Turn, journey: JourneyTried, program: str) -> bool:
    """Whether a write must have passed the program, and a server that the turn has hit, and has arrived."""
    if program in journey.entries:
        places = journey.queues or journey.stores
    elif journey.workers == (program,) and journey.queues:
        places = (*journey.queues, *journey.stores)
    else:
        return False
    has_arrived = any(
        count.is_ok and count.is_flowing and not count.refusal for count in turn.of(JourneyCounted, journey.target)
    )
    return has_arrived and any(place.workload in turn.hit for place in places)


def _names_of_needed(turns: Sequence[Turn], needs: Collection[str], subjects: Subjects) -> str:
    return subjects.names(workload for turn in turns for workload in _needed(turn, needs))
