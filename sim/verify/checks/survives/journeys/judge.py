"""The results of each journey: one for each rule and workload, however many drills show it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from http import HTTPStatus
from typing import NamedTuple

from sim.checks.ledger import named
from sim.facts import Facts
from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity
from sim.servers.discovered.usage import LocationRole
from sim.support.wording import listed
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.starts.running import Running
from sim.verify.checks.subjects import Subjects, end_of_log, last_error_line
from sim.verify.checks.survives.journeys.blame import Blame
from sim.verify.checks.survives.journeys.half_done import described
from sim.verify.checks.survives.journeys.rules import IN_DRILLS, IN_UPGRADE, JOURNEY_FAILS, NOT_TESTED, RuleSet
from sim.verify.checks.survives.journeys.turns import CountedTurn, turns_of
from sim.verify.events import operations as ops
from sim.verify.events.drills import DrillsPlanned, JobState
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import Idleness, JourneyTried

_NAMED_IDS = 3
_REDELIVER_SOONER = (
    "Shorten the time after which the broker redelivers a job, such as Celery's visibility_timeout, or have a worker"
    " take back the abandoned jobs when it starts."
)
_WITHOUT_BACKLOG = frozenset({Idleness.NO_BACKLOG, Idleness.BACKLOG_NOT_COUNTED})
_WHY_IDLE = {
    Idleness.NO_BACKLOG: "sim saw too few writes waiting for it when the fault began",
    Idleness.BACKLOG_NOT_COUNTED: "sim could not count the waiting writes when the fault began",
    Idleness.SEVERAL_WORKERS: "sim cannot tell for which of the journey's workers a write is waiting",
    Idleness.KILLED_FROM_ITS_POD: "with --context, a kill ends process 1 only while it computes, not while it waits",
}
_KEEP_BUSY = {
    Idleness.NO_BACKLOG: "Give the journey a write whose job takes longer, and a read that shows the job's result.",
    Idleness.BACKLOG_NOT_COUNTED: "Check that the journey's writes can be read while more of them arrive.",
    Idleness.SEVERAL_WORKERS: (
        "If its writes need only one worker, verify a copy of the manifests in which the others have replicas: 0,"
        " without --context."
    ),
    Idleness.KILLED_FROM_ITS_POD: "Run the kill drill without --context.",
}


def judge_journeys(
    observations: Sequence[Observation],
    inventory: Inventory,
    all_attempts: Sequence[Observation] = (),
    *,
    rules: RuleSet | None = None,
) -> Iterator[Result]:
    """The results of the drills' part of the history, or of the upgrade's. ``all_attempts``: if it lacks some."""
    journeys = JourneyTried.all_in(observations)
    if not journeys:
        return
    subjects = Subjects(inventory)
    for journey in journeys:
        if journey.culprit and journey.part != ops.UPGRADE:
            yield _not_working(journey, Running(observations, inventory))
            continue
        own_rules = rules or (IN_UPGRADE if journey.part == ops.UPGRADE else IN_DRILLS)
        turns = turns_of(journey, observations, all_attempts or observations, subjects) if journey.is_ok else []
        drills_with_jobs = {job.part for job in JobState.all_in(observations)}
        yield from _Judge(journey, own_rules, subjects, drills_with_jobs).results(turns)


def has_only_tried_journeys(observations: Sequence[Observation]) -> bool:
    return any(plan.only_journeys for plan in DrillsPlanned.all_in(observations))


def judge_trials(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """The results of a run without drills. The journeys are all that it was asked for, so each counts."""
    subjects = Subjects(inventory)
    for journey in JourneyTried.all_in(observations):
        judge = _Judge(journey, IN_DRILLS, subjects, set())
        if journey.culprit:
            yield _not_working(journey, Running(observations, inventory))
        else:
            yield judge.works() if journey.is_ok else replace(judge.not_tried(), not_checked=None)


def transcripts_in(observations: Sequence[Observation]) -> dict[str, list[str]]:
    """Returns each journey's steps with their answers, if the run has only tried those."""
    tried = JourneyTried.all_in(observations) if has_only_tried_journeys(observations) else ()
    return {journey.target: journey.transcript.splitlines() for journey in tried}


def _not_working(journey: JourneyTried, running: Running) -> Result:
    subject = journey.culprit
    name = f"journey {journey_name(journey.target)}"
    what = f"The {name} fails before any fault: {journey.message.removesuffix('.')}"
    evidence = [*journey.evidence.splitlines(), *last_error_line(journey.log)]
    details: Details = {"aspect": name, "place": running.subjects.place(subject)}
    if absent := running.not_started_for(subject):
        return NOT_TESTED.unknown(
            subject, f"{what}, and {running.subjects.names(absent)} did not start.", *evidence, **details
        )
    is_client_error = HTTPStatus.BAD_REQUEST <= journey.status < HTTPStatus.INTERNAL_SERVER_ERROR
    if doubt := running.doubts.about_answer(subject, journey.log, is_client_error=is_client_error):
        return NOT_TESTED.unknown(subject, f"{what}, but {doubt}.", *evidence, **details | {"fix": doubt.fix})
    details["facts"] = Facts(quotes=end_of_log(journey.log))
    return JOURNEY_FAILS.failed(subject, f"{what}.", *evidence, **details | {"fix": journey.fix or JOURNEY_FAILS.fix})


@dataclass(frozen=True, slots=True)
class _Judge:
    """``drills_with_jobs``: those in which sim has run the Jobs again, one of which may rebuild a schema."""

    journey: JourneyTried
    rules: RuleSet
    subjects: Subjects
    drills_with_jobs: set[str]

    @property
    def _name(self) -> str:
        return f"journey {journey_name(self.journey.target)}"

    def results(self, turns: Sequence[CountedTurn]) -> Iterator[Result]:
        if not self.journey.is_ok:
            yield self.not_tried()
            return
        counted = [turn for turn in turns if not self._why_not_counted(turn)]
        yield from self._not_counted(turns)
        loss_in = partial(self._loss, self._careless_program(counted))
        blamed = {failure.subject for failure in map(loss_in, counted) if failure}
        yield from self._idle_workers(counted, blamed)
        yield from self._judge(self.rules.lost, counted, loss_in, "none is lost")
        yield from self._judge(self.rules.stuck, counted, self._stuck, "none is stuck")
        if not self.journey.allows_repeats:
            yield from self._judge(self.rules.repeated, counted, self._repeat, "none is repeated")

    def _judge(
        self, rule: Rule, turns: Sequence[CountedTurn], failure_in: Callable[[CountedTurn], Result | None], holds: str
    ) -> Iterator[Result]:
        """The failures by workload, and a PASS for each other workload that was hit in a turn without one."""
        failures: dict[str, list[_FailedTurn]] = defaultdict(list)
        good_turns: dict[str, list[CountedTurn]] = defaultdict(list)
        for turn in turns:
            if failure := failure_in(turn):
                failures[failure.subject].append(_FailedTurn(failure, turn))
            elif turn.balance.acknowledged and turn.balance.examined:
                for workload in sorted(set(turn.suspects.hit).intersection(self.journey.path)):
                    if not turn.idleness_of(workload):
                        good_turns[workload].append(turn)
        yield from (_merged(failed, self._amount_of(rule)) for failed in failures.values())
        for workload, shown_in in good_turns.items():
            if workload not in failures:
                yield self._passed(rule, workload, shown_in, holds)

    def _passed(self, rule: Rule, workload: str, turns: Sequence[CountedTurn], holds: str) -> Result:
        acknowledged = sum(turn.balance.acknowledged for turn in turns)
        drills = tuple(dict.fromkeys(turn.drill for turn in turns))
        message = f"Of {acknowledged} acknowledged writes of {self._name}, {holds} ({', '.join(drills)})."
        details = self._details(workload, drills) | {"numbers": {"acknowledged": acknowledged}}
        return rule.passed(workload, message, self._route(), **details)

    def _idle_workers(self, turns: Sequence[CountedTurn], blamed: set[str]) -> Iterator[Result]:
        """A drill shows nothing about a worker that may have held no job. Those ``blamed`` for a loss did hold one."""
        for worker in sorted(set(self.journey.workers) - blamed):
            by_drill = {turn.drill: idleness for turn in turns if (idleness := turn.idleness_of(worker))}
            if by_drill:
                what = f"does not show that {self.subjects.name(worker)} held a job ({', '.join(by_drill)})."
                reasons = sorted(set(by_drill.values()))
                details = not_checked(NotChecked.NO_FAULT) | {"fix": " ".join(_KEEP_BUSY[reason] for reason in reasons)}
                details["facts"] = Facts(
                    drills=tuple(drill for drill in by_drill if by_drill[drill] in _WITHOUT_BACKLOG)
                )
                count_failures = {turn.balance.count.message for turn in turns if turn.idleness_of(worker)} - {""}
                evidence = [*(_WHY_IDLE[reason] for reason in reasons), *sorted(count_failures)]
                yield self._unknown(what, details, *evidence, subject=worker)

    def _careless_program(self, turns: Sequence[CountedTurn]) -> Blame | None:
        """One that has lost writes with its process. It is then also the one that drops them in an outage."""
        dropping = (turn for turn in turns if turn.balance.lost and not turn.balance.vanished)
        blames = (turn.suspects.blame_for_loss(turn.balance) for turn in dropping)
        return min(filter(self._is_a_program, blames), key=lambda blame: blame.workload, default=None)

    def _is_a_program(self, blame: Blame) -> bool:
        return blame.workload in self.journey.path and blame.workload not in self.subjects.servers

    def _loss(self, careless: Blame | None, turn: CountedTurn) -> Result | None:
        balance = turn.balance
        if not balance.lost:
            return None
        blame = turn.suspects.blame_for_loss(balance)
        if careless and not blame.problem and not balance.vanished and not self._is_a_program(blame):
            blame = careless
        evidence = [f"missing from {store}" for store in balance.lost_from]
        if balance.vanished:
            evidence.append(f"{len(balance.vanished)} of them were there at an earlier count")
        if balance.noticed_in:
            evidence.append(f"they were first missed after a later drill ({balance.noticed_in})")
        what, fix = "were lost", blame.fix
        if balance.is_partial and balance.lost_from:
            what = f"were stored only in part, and not in {listed(map(str, balance.lost_from))},"
            fix += " If no customer would miss that part, give the journey a read."
        failure = self._failed(self.rules.lost, blame.workload, turn, balance.lost, what, *evidence)
        origin = Origin.MANIFESTS if blame.problem else Origin.IMAGES
        facts = replace(failure.facts, problem=blame.problem)
        return replace(failure, fix=fix, origin=origin, facts=facts)

    def _repeat(self, turn: CountedTurn) -> Result | None:
        repeated = turn.balance.repeated
        if not repeated:
            return None
        workload = turn.suspects.blame_for_repeat()
        return self._failed(self.rules.repeated, workload, turn, repeated, "took effect more than once")

    def _stuck(self, turn: CountedTurn) -> Result | None:
        balance, count = turn.balance, turn.balance.count
        if not balance.stuck and not balance.delayed:
            return None
        evidence = [f"{queue.queue} has {queue.count} after {count.waited_s:.0f} s" for queue in count.unfinished]
        if not count.unfinished:
            evidence.append("sim found them in no queue")
        if not count.is_flowing and not count.refusal:
            evidence.append("the writes that sim sent after the drill have not arrived, either")
        blame = turn.suspects.blame_for_standstill(balance)
        if balance.stuck:
            what = "were left stuck" if count.unfinished else "did not arrive"
            if balance.delayed:
                evidence.append(f"{len(balance.delayed)} more were left waiting")
            failure = self._failed(self.rules.stuck, blame.workload, turn, balance.stuck, what, *evidence)
            return replace(failure, fix=blame.fix or failure.fix)
        places = (found.queue for found in count.unfinished if found.queue.location.role is not LocationRole.QUEUED)
        what = f"were left waiting in {listed(map(str, places))}"
        failure = self._failed(self.rules.stuck, blame.workload, turn, balance.delayed, what, *evidence)
        return replace(failure, severity=Severity.WARNING, fix=_REDELIVER_SOONER)

    def _failed(
        self, rule: Rule, workload: str, turn: CountedTurn, ids: tuple[str, ...], what: str, *evidence: str
    ) -> Result:
        hit, count = turn.suspects.hit, turn.balance.count
        on_path = [other for other in hit if other != workload and other in self.journey.path]
        when = f"when {count.when}" if workload in hit else f"by a fault of {self.subjects.names(on_path or hit)}"
        if workload == self.journey.target:
            what, when = f"{what.removesuffix(',')},", "but no fault hit their store or a workload on their way"
            evidence = (*evidence, f"they were first missed after a fault of {self.subjects.names(hit)}")
        message = f"{len(ids)} of {turn.balance.examined} acknowledged writes of {self._name} {what} {when}."
        points = (described(aimed, self.subjects) for aimed in turn.aimed_at if aimed.id in ids)
        lines = [f"{turn.drill}: {named(ids, _NAMED_IDS)}", *points, *evidence, self._route()]
        if on_path and workload in hit:
            lines.append(f"at the same time as {self.subjects.names(on_path)}")
        details = self._details(workload, (turn.drill,))
        details["numbers"] = {"acknowledged": turn.balance.examined, self._amount_of(rule): len(ids)}
        if workload not in hit and workload != self.journey.target:
            details["facts"] = replace(details["facts"], faulted=tuple(on_path or hit))
        if self.rules is not IN_DRILLS and not turn.balance.vanished and count.is_flowing:
            restarted = tuple(each for each in hit if each in self.journey.path)
            details["facts"] = replace(details["facts"], restarted=restarted)
        return rule.failed(workload, message, *lines, **details | {"origin": Origin.IMAGES})

    def _amount_of(self, rule: Rule) -> str:
        """Which of a result's numbers counts the writes that break that rule."""
        if rule is self.rules.lost:
            return "lost"
        return "stuck" if rule is self.rules.stuck else "repeated"

    def _details(self, workload: str, drills: tuple[str, ...]) -> Details:
        return {"aspect": self._name, "place": self.subjects.place(workload), "facts": Facts(drills=drills)}

    def _route(self) -> str:
        """The way of a write, as far as it was seen."""
        journey, names = self.journey, self.subjects.names
        stages = [
            journey.request,
            names(journey.entries),
            ", ".join(map(str, journey.queues)),
            names(journey.workers) if journey.queues else "",
            ", ".join(map(str, journey.stores)),
        ]
        return " → ".join(filter(None, stages))

    def _why_not_counted(self, turn: CountedTurn) -> tuple[str, bool] | None:
        """The reason, and whether that leaves the verdict open."""
        balance, count = turn.balance, turn.balance.count
        if not count.is_ok:
            return count.message, count.outcome is Outcome.FAILED
        if balance.is_unsettled:
            return "some had not arrived, and sim could not look again when their time was up", True
        if balance.vanished and turn.drill in self.drills_with_jobs:
            return "they are gone, but sim has run the Jobs again, and one may have removed them", True
        if not balance.acknowledged and not (balance.lost or balance.repeated):
            failure = balance.writes[-1].message if balance.writes else "none was sent"
            return f"none was acknowledged: {failure}", True
        return None

    def _not_counted(self, turns: Sequence[CountedTurn]) -> Iterator[Result]:
        reasons = [
            (f"was not counted ({turn.drill}): {reason[0]}", reason[1])
            for turn in turns
            if (reason := self._why_not_counted(turn))
        ]
        refusals = ((turn.drill, turn.balance.count.refusal) for turn in turns)
        stops = [(f"got no write acknowledged after a drill ({drill}): {why}", True) for drill, why in refusals if why]
        if reasons := [*stops, *reasons]:
            what, is_open = max(reasons, key=lambda reason: reason[1])
            others = dict.fromkeys(f"it {other}" for other, _ in reasons if other != what)
            yield self._unknown(f"{what}.", {} if is_open else not_checked(NotChecked.REPORTED_ELSEWHERE), *others)
        elif not turns:
            yield self._unknown("met no drill.", not_checked(NotChecked.NOTHING_TO_TEST))

    def works(self) -> Result:
        subject = self.journey.entries[0]
        evidence = *self.journey.transcript.splitlines(), self._route()
        message = f"The {self._name} works without a fault, and sim can count its writes."
        return JOURNEY_FAILS.passed(subject, message, *evidence, **self._details(subject, ()))

    def not_tried(self) -> Result:
        journey = self.journey
        details: Details = {"fix": journey.fix}
        evidence = journey.evidence.splitlines()
        if journey.part == ops.UPGRADE:  # the new version may have added its requests
            return self._unknown(
                f"did not run on the old version: {journey.message}.", not_checked(NotChecked.NO_BASELINE), *evidence
            )
        if journey.outcome is Outcome.INDETERMINATE:
            return self._unknown(
                f"was not checked: {journey.message}.", details | not_checked(NotChecked.REPORTED_ELSEWHERE), *evidence
            )
        return self._unknown(f"fails before any fault: {journey.message.removesuffix('.')}.", details, *evidence)

    def _unknown(self, what: str, details: Details, *evidence: str, subject: str = "") -> Result:
        subject = subject or next(iter(self.journey.entries), self.journey.target)
        aspect = f"{self._name}, upgrade" if self.journey.part == ops.UPGRADE else self._name
        details = {"aspect": aspect, "place": self.subjects.place(subject), **details}
        return NOT_TESTED.unknown(subject, f"The {self._name} {what}", *evidence, **details)


class _FailedTurn(NamedTuple):
    result: Result
    turn: CountedTurn


def _merged(failed: Sequence[_FailedTurn], amount: str) -> Result:
    """The worst of one workload's failures, with the others as evidence, and their sum."""
    worst, *others = sorted((each.result for each in failed), key=lambda failure: failure.severity.rank)
    if not others:
        return worst
    total = sum(each.result.numbers[amount] for each in failed)
    examined = frozenset[str]().union(*(each.turn.balance.examined_ids for each in failed))
    drills = tuple(dict.fromkeys(drill for failure in (worst, *others) for drill in failure.facts.drills))
    return replace(
        worst,
        message=f"{worst.message} In all, {total:.0f} of {len(examined)} in {len(failed)} faults.",
        evidence=(*worst.evidence, *(f"also: {failure.message}" for failure in others)),
        numbers={"acknowledged": len(examined), amount: total},
        facts=replace(worst.facts, drills=drills),
    )
