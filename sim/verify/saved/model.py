"""What a verification stores beside its history, and the report that follows from it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from typing import TYPE_CHECKING

from sim.acceptance import Acceptance
from sim.manifests.units.guesses import Guessed, without_guessed_errors
from sim.result import ChartValue, Result, Step, StepRun, all_results
from sim.verdict import Entry, Status
from sim.verify.checks.acceptance import with_acceptances
from sim.verify.checks.entries import Asked, closed, with_accepted
from sim.verify.checks.outcome import Coverage, Covered, Repeat, summed
from sim.verify.checks.predicted.confirmation import settled
from sim.verify.report.causes import cause_keys
from sim.verify.report.model import Against, Report
from sim.verify.saved.carried import Carried
from sim.verify.saved.inputs import Inputs

if TYPE_CHECKING:
    from sim.verify.checks.judge import VerifyEvidence
    from sim.verify.saved.observed import Observed


@dataclass(frozen=True, slots=True)
class OldSide:
    """What ``--against`` compared with. Without ``new_is_whole``, parts of the new side could not be read."""

    name: str
    results: tuple[Result, ...]
    new_is_whole: bool
    by_chance: tuple[tuple[str, str, str], ...] = ()
    """The keys of the new side's findings that did not repeat."""
    partial_steps: tuple[Step, ...] = ()
    """Those that ran only for the new side's findings, and so cannot show what got better."""


@dataclass(frozen=True, slots=True)
class NamedValues:
    """The values of a chart for one finding. They are stored, because it takes the chart to find them."""

    key: tuple[str, str, str]
    units: tuple[str, ...]
    path: tuple[str | int, ...]
    values: tuple[ChartValue, ...]

    @classmethod
    def of(cls, finding: Result, values: tuple[ChartValue, ...]) -> NamedValues:
        return cls(finding.key, finding.units, finding.place.path, values)


@dataclass(frozen=True, slots=True)
class Saved:
    """What a verification stores beside its history, so that its report can be made again.

    ``heading`` is the report without steps. ``steps`` have the results that do not follow from the history:
    all of steps 1 and 2, which read the manifests themselves, why a later step did not finish, and in a merged report
    what went wrong only on a further shard before its drills.
    ``inputs`` let a later run build on this one, and ``carried`` is what this one has taken from an earlier one.
    """

    heading: Report
    steps: tuple[StepRun, ...]
    acceptances: tuple[Acceptance, ...]
    today: date
    old: OldSide | None
    inputs: Inputs | None = None
    why_no_inputs: str = ""
    carried: Carried | None = None
    guessed: Mapping[str, Guessed | None] = field(default_factory=dict)
    """By unit."""
    asked: tuple[Asked, ...] | None = None
    """None while the run lasts, and in the report of a release before 0.8."""
    named_values: tuple[NamedValues, ...] = ()

    def joined(self, runs: Sequence[StepRun], evidence: VerifyEvidence | None) -> Sequence[StepRun]:
        """The steps, with the results that are carried over."""
        if not self.carried:
            return runs
        from sim.verify.saved.joining import with_carried  # noqa: PLC0415 - only --since needs it

        return with_carried(self.carried, runs, self._coverage(evidence))

    def covered(self, evidence: VerifyEvidence | None) -> dict[str, Covered]:
        """How far each workload was tested, in this run or in the one that its results are carried over from."""
        covered: dict[str, Covered] = {}
        if evidence:
            covered.update(_observed(evidence).covered())
        if self.carried:
            covered.update(self.carried.covered)
        return covered

    def repeats(self, evidence: VerifyEvidence | None, results: Sequence[Result]) -> tuple[Repeat, ...]:
        """How to repeat each measured finding, also those that are carried over."""
        repeats: list[Repeat] = []
        if self.carried:
            repeats += self.carried.repeats
        if evidence:
            repeats += _observed(evidence).repeats(results)
        return tuple(repeats)

    def report(self, runs: Sequence[StepRun], evidence: VerifyEvidence | None) -> Report:
        """The report of these steps, with accepted findings, the comparison, the coverage and the pictures' data."""
        joined = self._with_chart_values(self.joined(runs, evidence))
        results = all_results(self._with_acceptances(settled(joined)))
        steps, entries = self.decided(joined, evidence)
        report = replace(
            self.heading,
            steps=steps,
            entries=entries,
            against=self._compare_with_old(results, steps),
            coverage=self._coverage(evidence),
            repeats=self.repeats(evidence, results),
        )
        if evidence is None:
            return report
        return _observed(evidence).added_to(report, results, is_incremental=self.carried is not None)

    def decided(
        self, joined: Sequence[StepRun], evidence: VerifyEvidence | None
    ) -> tuple[tuple[StepRun, ...], tuple[Entry, ...]]:
        """The steps and the entries as the verdict counts them."""
        steps = []
        for run in self._with_acceptances(settled(joined)):
            results = without_guessed_errors(run.results, self.guessed)
            steps.append(replace(run, results=tuple(results)))
        if self.asked is None:
            return tuple(steps), ()
        closed_steps, entries = closed(self._asked_of_this_shard(self.asked), steps, self.covered(evidence))
        # Guesses and entries have added UNKNOWNs, which the user may have accepted too.
        final_steps = self._with_acceptances(closed_steps)
        return final_steps, with_accepted(entries, all_results(final_steps))

    def _asked_of_this_shard(self, all_asked: Sequence[Asked]) -> Sequence[Asked]:
        """What one shard must have evidence for: it runs only some drills, and only the first runs the CronJobs."""
        shards = self.heading.shards
        if shards is None or shards.is_merged:
            return all_asked
        runs_cron_jobs = 1 not in shards.missing
        of_this_shard = []
        for asked in all_asked:
            is_left_out = asked.is_left_out or (asked.is_scheduled and not runs_cron_jobs)
            of_this_shard.append(replace(asked, needs_a_drill=False, is_left_out=is_left_out))
        return of_this_shard

    def _with_chart_values(self, runs: Sequence[StepRun]) -> Sequence[StepRun]:
        if not self.named_values:
            return runs
        values = {(named.key, named.units, named.path): named.values for named in self.named_values}

        def with_values(result: Result) -> Result:
            named = values.get((result.key, result.units, result.place.path))
            return replace(result, chart_values=named) if named and result.status is Status.FAIL else result

        return [replace(run, results=tuple(map(with_values, run.results))) for run in runs]

    def _with_acceptances(self, runs: Sequence[StepRun]) -> tuple[StepRun, ...]:
        """Marks the results that ``sim-accepted.yaml`` accepts."""
        if not self.acceptances:
            return tuple(runs)
        cause_of = cause_keys(replace(self.heading, steps=tuple(runs)))
        marked_runs = []
        for run in runs:
            results = with_acceptances(run.results, self.acceptances, self.today, cause_of)
            marked_runs.append(replace(run, results=results))
        return tuple(marked_runs)

    def _compare_with_old(self, results: Sequence[Result], steps: Sequence[StepRun]) -> Against | None:
        """What has changed since the old side of ``--against``; None without that option."""
        if not self.old:
            return None
        from sim.verify.checks.against import compare_results  # noqa: PLC0415 - only --against needs it

        old = self.old
        changes = compare_results(old.results, results, new_is_whole=old.new_is_whole, by_chance=old.by_chance)
        changes = replace(
            changes, better=tuple(each for each in changes.better if each.rule.step not in old.partial_steps)
        )
        judged = without_guessed_errors(changes.worse, self.guessed)
        worse = tuple(result for result in judged if result.status is Status.FAIL)
        guessed = [result for result in judged if result.status is Status.UNKNOWN]
        undecided = _undecided_changes([*changes.undecided, *guessed], all_results(steps))
        return Against(self.old.name, replace(changes, worse=worse, undecided=undecided))

    def _coverage(self, evidence: VerifyEvidence | None) -> Coverage | None:
        if self.carried:
            return summed(self.covered(evidence))
        if evidence:
            return _observed(evidence).coverage()
        return None


def _undecided_changes(candidates: Sequence[Result], final_results: Sequence[Result]) -> tuple[Result, ...]:
    """The UNKNOWNs of all open entries, and then the candidates that are neither among them nor accepted."""
    # That an entry was as open before proves nothing about the change.
    of_open_entries = [result for result in final_results if result.entry and result.is_undecided]
    accepted = [result for result in final_results if result.accepted]
    reported = {(result.key, result.place) for result in (*of_open_entries, *accepted)}
    others = [result for result in candidates if (result.key, result.place) not in reported]
    return (*of_open_entries, *others)


def _observed(evidence: VerifyEvidence) -> Observed:
    from sim.verify.saved.observed import Observed  # noqa: PLC0415 - it imports every check of the live steps

    return Observed(evidence)
