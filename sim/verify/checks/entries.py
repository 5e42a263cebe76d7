"""Closes the verdict: each source, workload, journey and objective has evidence, or gets an UNKNOWN that counts."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.acceptance import NOT_VERIFIED as NOT_VERIFIED_NAME
from sim.not_checked import NotChecked
from sim.result import LIVE_STEPS, NOWHERE, Origin, Place, Result, Rule, Severity, Step, StepRun, unfinished
from sim.verdict import Entry, EntryKind, Status
from sim.verify.checks import rule_names
from sim.verify.checks.outcome import FOR_A_STAND_IN, Covered

NOT_VERIFIED = Rule(
    NOT_VERIFIED_NAME,
    Step.ACCEPTED,
    Severity.ERROR,
    "Something that you named was not verified",
    promise="All that you named was verified",
    finds="A source, workload, journey or objective has no evidence, and no option of yours leaves it out. "
    "The result is UNKNOWN. In sim-accepted.yaml, this rule accepts every UNKNOWN of its `subject`, and no failure.",
    reason="A PASS would let something into production that nothing has tested.",
    fix="Use the option that the result names, or accept it with the lines that the report prints.",
    can_fail=False,
)
_OF_A_START = frozenset({rule_names.NOT_STARTED, rule_names.NOT_APPLIED, rule_names.NO_IMAGE})


@dataclass(frozen=True, slots=True, kw_only=True)
class Asked:
    """An entry as it is known before the run. ``why`` and ``fix`` are shown if no result says why it lacks evidence.

    ``step``: the one that should have its evidence. ``measured``: for an objective, all that it may be measured on;
    for a journey, the aspect of its results.
    """

    kind: EntryKind
    name: str
    step: Step
    why: str = ""
    fix: str = ""
    place: Place = NOWHERE
    measured: tuple[str, ...] = ()
    is_read: bool = False
    """Reading it is all that this run does with it, and that has worked."""
    is_left_out: bool = False
    chosen_stand_ins: tuple[str, ...] = ()
    """The containers for which ``--image`` has chosen one."""
    is_scheduled: bool = False
    """It is a CronJob, which has no start and no drill."""
    needs_a_drill: bool = False
    """All drills run, so one must hit it."""

    @property
    def is_running_workload(self) -> bool:
        """Whether it is a workload that starts with the deployment, unlike a CronJob."""
        return self.kind is EntryKind.WORKLOAD and not self.is_scheduled


def closed(
    all_asked: Sequence[Asked], runs: Sequence[StepRun], covered: Mapping[str, Covered]
) -> tuple[list[StepRun], list[Entry]]:
    """Returns the steps with an UNKNOWN for each entry that lacks evidence, and the entries before any is accepted."""
    closing = _Closing(runs, covered)
    entries = [closing.entry_of(asked) for asked in all_asked]
    closing.count_what_nothing_explains()
    return closing.runs(), entries


def with_accepted(entries: Iterable[Entry], results: Iterable[Result]) -> tuple[Entry, ...]:
    """Marks an open entry as accepted if the user has accepted all of its UNKNOWNs."""
    reasons_by_entry: dict[str, list[str]] = defaultdict(list)
    for result in results:
        if result.entry and result.status is Status.UNKNOWN and not result.not_checked:
            reasons_by_entry[result.entry].append(result.accepted)
    marked = []
    for entry in entries:
        reasons = reasons_by_entry[entry.name]
        if entry.is_open and reasons and all(reasons):
            marked.append(replace(entry, accepted=reasons[0]))
        else:
            marked.append(entry)
    return tuple(marked)


class _Closing:
    """Matches entries with results. It keeps the results of all steps in one list, and edits them by position."""

    def __init__(self, runs: Sequence[StepRun], covered: Mapping[str, Covered]) -> None:
        self._runs = runs
        self._covered = covered
        self._results: list[Result] = []
        self._steps: list[Step] = []
        self._positions: dict[str, list[int]] = defaultdict(list)
        for run in runs:
            for result in run.results:
                position = self._append(result, run.step)
                for handle in _handles(result, run.step):
                    self._positions[handle].append(position)
        self._is_cut_short = any(result.rule.name == unfinished(result.rule.step).name for result in self._results)
        self._has_left_out_a_workload = False
        # A custom resource runs as the workloads that its operator has created for it. Any other runs as itself.
        self._runs_as: dict[str, list[str]] = defaultdict(list)
        for subject, workload in covered.items():
            self._runs_as[workload.created_for or subject].append(subject)

    def _append(self, result: Result, step: Step) -> int:
        """Adds a result of that step, and returns its position."""
        self._results.append(result)
        self._steps.append(step)
        return len(self._results) - 1

    def runs(self) -> list[StepRun]:
        by_step: dict[Step, list[Result]] = defaultdict(list)
        for step, result in zip(self._steps, self._results, strict=True):
            by_step[step].append(result)
        return [replace(run, results=tuple(by_step[run.step])) for run in self._runs]

    def entry_of(self, asked: Asked) -> Entry:
        """Decides whether it has evidence, is left out, or stays open. An open entry gets an UNKNOWN that counts."""
        entry = Entry(asked.kind, asked.name)
        if all(run.step is not asked.step for run in self._runs):
            return replace(entry, not_checked=NotChecked.LEFT_OUT)
        positions = self._positions_about(asked)
        results = [self._results[position] for position in positions]
        if asked.kind is EntryKind.JOURNEY:
            self._mark(positions, asked)
        if self._has_evidence(asked, results):
            return replace(entry, has_evidence=True)
        if (
            asked.is_left_out
            or self._has_run_with_chosen_stand_ins(asked)
            or _is_beside_the_chosen_drills(asked, results)
        ):
            self._leave_out(asked, positions)
            return replace(entry, not_checked=NotChecked.LEFT_OUT)
        self._report(asked, positions)
        return entry

    def _positions_about(self, asked: Asked) -> list[int]:
        positions: set[int] = set()
        for handle in asked.measured or (asked.name,):
            positions.update(self._positions[handle])
        return sorted(positions)

    def _has_evidence(self, asked: Asked, results: Sequence[Result]) -> bool:
        """Whether the run has verified it. An error is evidence too: it shows that the thing does not work."""
        if asked.kind is EntryKind.SOURCE:
            return asked.is_read or any(map(_is_an_error, results))
        if not asked.is_running_workload:
            return any(result.status is not Status.UNKNOWN for result in results)
        has_failed_to_start = any(_is_an_error(result) and result.rule.name in _OF_A_START for result in results)
        if asked.is_read or has_failed_to_start:
            return True
        if not self._has_run(asked):
            return False
        return not asked.needs_a_drill or self._has_met_the_drills(asked)

    def _has_run(self, asked: Asked) -> bool:
        workloads = [self._covered[subject] for subject in self._runs_as[asked.name]]
        return bool(workloads) and all(workload.has_started and not workload.stand_ins for workload in workloads)

    def _has_run_with_chosen_stand_ins(self, asked: Asked) -> bool:
        covered = self._covered.get(asked.name)
        if covered is None or not (covered.has_started and covered.stand_ins):
            return False
        return set(covered.stand_ins) <= set(asked.chosen_stand_ins)

    def _has_met_the_drills(self, asked: Asked) -> bool:
        """Whether a drill has hit it or a workload of the same shape, or a result of step 5 says why none has."""
        for subject in self._runs_as[asked.name]:
            if self._covered[subject].disrupted:
                return True
            for position in self._positions[subject]:
                result = self._results[position]
                if self._steps[position] is Step.SURVIVES and (result.same_as or result.status is not Status.PASS):
                    return True
        return False

    def _mark(self, positions: Iterable[int], asked: Asked) -> None:
        """Assigns the UNKNOWNs at these positions to the entry, unless another has them."""
        for position in positions:
            result = self._results[position]
            if result.status is Status.UNKNOWN and not result.entry:
                self._results[position] = replace(result, entry=asked.name)

    def _leave_out(self, asked: Asked, positions: Iterable[int]) -> None:
        """Gives the user's choice as the reason of those of its results that do not count."""
        if asked.is_running_workload:
            self._has_left_out_a_workload = True
        for position in positions:
            if self._results[position].not_checked:
                self._results[position] = replace(self._results[position], not_checked=NotChecked.LEFT_OUT)

    def _report(self, asked: Asked, positions: Sequence[int]) -> None:
        """Makes sure that an UNKNOWN counts for the open entry: one that says why it has no evidence, or a new one."""
        explaining = [position for position in positions if _explains_lack_of_evidence(self._results[position], asked)]
        self._mark(explaining, asked)
        if any(self._results[position].is_undecided for position in explaining):
            return
        if explaining:
            first = self._results[explaining[0]]
            self._results[explaining[0]] = replace(first, not_checked=None, fix=first.fix or asked.fix)
        elif not self._is_cut_short:  # an unfinished step is the reason then, and has its result
            self._append(self._not_verified(asked), asked.step)

    def _not_verified(self, asked: Asked) -> Result:
        why, fix = asked.why, asked.fix
        covered = self._covered.get(asked.name)
        if covered and covered.stand_ins:
            why, fix = "A stand-in ran in its pod: the real application was not tested.", FOR_A_STAND_IN
        elif covered and covered.start_failed:
            why, fix = "It did not start.", "Add step 3, which says why."
        elif asked.needs_a_drill and self._has_run(asked):
            why, fix = "No drill has hit it.", "Drill it alone, with --workload."
        rule = replace(NOT_VERIFIED, step=asked.step)
        subject = "" if asked.place.file and asked.kind is EntryKind.SOURCE else asked.name  # its place names it
        return rule.unknown(subject, why, place=asked.place, fix=fix, origin=Origin.SIM, entry=asked.name)

    def count_what_nothing_explains(self) -> None:
        """Lets the UNKNOWNs count that point to another result for their reason, if no result gives one."""
        live = [position for position, step in enumerate(self._steps) if step in LIVE_STEPS]
        if self._has_left_out_a_workload or any(_may_explain_others(self._results[position]) for position in live):
            return
        for position in live:
            if self._results[position].not_checked is NotChecked.REPORTED_ELSEWHERE:
                self._results[position] = replace(self._results[position], not_checked=None)


def _handles(result: Result, step: Step) -> list[str]:
    """The names under which entries look this result up."""
    if step not in LIVE_STEPS:
        return [result.entry] if result.entry else []
    handles = [result.subject]
    if step is Step.SURVIVES:
        journey, _, _ = result.aspect.partition(",")  # the aspect of an upgrade has more after a comma
        handles.append(journey)
    handles += map(objective_handle, result.facts.measured)
    return [handle for handle in handles if handle]


def objective_handle(measured: str) -> str:
    """Tells the results of an objective from all others about the same server, Service or journey."""
    return f"objective of {measured}"


def _is_an_error(result: Result) -> bool:
    return result.status is Status.FAIL and result.severity.is_error


def _is_beside_the_chosen_drills(asked: Asked, results: Sequence[Result]) -> bool:
    """Whether it is a journey that works, and that none of the drills which the user has chosen concerns."""
    if asked.kind is not EntryKind.JOURNEY or asked.needs_a_drill:
        return False
    return all(result.not_checked not in {None, NotChecked.REPORTED_ELSEWHERE} for result in results)


def _explains_lack_of_evidence(result: Result, asked: Asked) -> bool:
    """Whether it is an UNKNOWN that can stand for this entry, and stands for no other yet."""
    if result.status is not Status.UNKNOWN or result.entry not in {"", asked.name}:
        return False
    return not asked.is_running_workload or _says_why_it_did_not_run(result)


def _says_why_it_did_not_run(result: Result) -> bool:
    return result.rule.name in _OF_A_START or (result.is_undecided and result.rule.step is Step.SURVIVES)


def _may_explain_others(result: Result) -> bool:
    if result.status is Status.FAIL:
        return result.severity.is_error or bool(result.facts.reason)
    return result.status is Status.UNKNOWN and not result.not_checked
