"""Tries candidates on the copy, and withdraws those that do not remove their findings or that cause a new error."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from sim.manifests.units.finding import Unit
from sim.report.redacted_results import redacted_results
from sim.result import Result, Severity, Step, StepRun
from sim.support.wording import labelled
from sim.verdict import Status
from sim.verify.checks.predicted.confirmation import settled
from sim.verify.checks.predicted.upgrade import PREFIX
from sim.verify.checks.repeats import DRILLS_OF
from sim.verify.context import Hooks, RunState, Verification
from sim.verify.events import operations as ops
from sim.verify.fixes.candidates import STATIC_STEPS, Candidate, candidates_for
from sim.verify.fixes.change import NoPatchError
from sim.verify.fixes.patch import file_patch
from sim.verify.fixes.rules.table import FIXES
from sim.verify.fixes.sharing import Neighbours, keep_to_own_units
from sim.verify.fixes.side_effects import intended_objects, side_effect
from sim.verify.fixes.tree import Tree
from sim.verify.fixes.trial import (
    FixTrial,
    ResultKey,
    conclude,
    error_keys,
    live_fault,
    measured_findings,
    removed_consequences,
    revived_subjects,
    static_fault,
)
from sim.verify.fixes.upgrade_trial import UpgradeOutcome
from sim.verify.report.fixes import FixState
from sim.verify.sources import Sources
from sim.verify.steps.table import run_steps
from sim.verify.upgrade.sides import Upgrade

_MAX_ROUNDS = 3
"""A fix can bring another finding to light: a Service gets pods, and then its port is wrong."""
_RunTrial = Callable[[Sequence[Candidate]], FixTrial]


class Prover:
    """Finds the edits for findings, and proves them. ``candidates`` has what is known so far, also after Ctrl-C."""

    def __init__(self, context: Verification, sources: Sources, tree: Tree, folder: Path) -> None:
        self._context = context
        self._sources = sources
        self._tree = tree
        self._folder = folder
        self.candidates: list[Candidate] = []

    @property
    def kept(self) -> list[Candidate]:
        return _kept(self.candidates)

    def patch(self) -> str:
        texts = self._texts(self.kept)
        return "".join(self._file_patch(file, texts[file]) for file in sorted(texts))

    def statically(self, findings: Sequence[Result]) -> None:
        """Makes the candidates, and runs steps 1 and 2 without and with them. Only those that pass count."""
        steps = STATIC_STEPS if Step.DOCUMENTED in self._context.steps else (Step.ACCEPTED,)
        run = partial(self._run, steps=steps)
        trial = untouched = run([])
        old_errors = error_keys(untouched.results)
        reported = set(untouched.failures)
        candidates: list[Candidate] = []
        for _ in range(_MAX_ROUNDS):
            new = self._further_candidates(findings, trial, candidates)
            candidates += new
            if _kept(new):
                trial = self._sift(candidates, run, old_errors, static_fault, excused=FIXES) or untouched
            findings = [
                result
                for result in trial.results
                if result.status is Status.FAIL and result.severity is not Severity.NOTE and result.key not in reported
            ]
            reported.update(trial.failures)
            if not findings:
                break
        if trial.errors_beside(old_errors):  # no further fix has removed them
            self._sift(candidates, run, old_errors, static_fault)
        intended = intended_objects(_kept(candidates))
        for candidate in _kept(candidates):
            if obstacle := candidate.obstacle or side_effect(candidate, trial.units, intended):
                candidate.leave_to_user(obstacle)
        self._check_neighbours(candidates)
        self.candidates = candidates

    def live(self, before: Sequence[Result]) -> None:
        """Runs the steps and drills that measured the findings, and applies the patch over the running old version."""
        deployed = [candidate for candidate in self.kept if self._changes_deployed_unit(candidate)]
        if not deployed:
            return
        measured = [finding for candidate in deployed for finding in measured_findings(candidate)]
        needed = {Step.STARTS, *(finding.rule.step for finding in measured)}.intersection(self._context.steps)
        steps = tuple(step for step in Step if step in needed or step is Step.SURVIVES)
        run = partial(self._run_with_upgrade, steps=steps, drills=self._drills(measured))
        trial = self._sift(deployed, run, error_keys(before), live_fault, repeat=False)
        if trial is None:
            return
        revived = revived_subjects(before, trial.results)
        for candidate in _kept(deployed):
            outcome = UpgradeOutcome(candidate, self._context.inventory, trial.results)
            candidate.upgrade = outcome.own_results()
            candidate.measured_costs = list(outcome.measured_costs())
            conclude(candidate, trial.results, outcome.doubt(revived))
            if candidate.state is FixState.PROVED:
                candidate.findings += removed_consequences(candidate, before, trial.results)

    def leave_risks_to_user(self) -> None:
        """Turns each candidate that is not proved into advice, unless it cannot break what works today."""
        for candidate in self.kept:
            doubt = candidate.doubt.removesuffix(".")
            if candidate.state is FixState.PROVED:
                continue
            if not candidate.risk:
                candidate.why = f"The proof is UNKNOWN: {doubt}." if doubt else ""
            elif doubt:
                candidate.leave_to_user(f"{candidate.risk}, and the proof is UNKNOWN: {doubt}")
            else:
                candidate.leave_to_user(f"{candidate.risk}, and it has not been proved on a cluster")
        self._drop_unwritable(self.candidates)
        # The user does not have the finding of one that follows a fix which is not in the patch.
        self.candidates = [candidate for candidate in self.candidates if not _has_lost_its_cause(candidate)]

    def _changes_deployed_unit(self, candidate: Candidate) -> bool:
        """Whether one of its findings is in the unit that the live steps run."""
        deployed, *others = self._context.units
        return not others or any(self._tree.as_given(unit.name) == deployed.name for unit, _ in candidate.changes)

    def _further_candidates(
        self, findings: Sequence[Result], trial: FixTrial, earlier: Sequence[Candidate]
    ) -> list[Candidate]:
        """The candidates for findings that appear once the ``earlier`` ones are in the copy."""
        applied = _kept(earlier)
        self._tree.write(self._texts(applied))
        candidates = candidates_for(findings, trial.units, self._tree)
        self._spare_bystanders(_kept(candidates), applied)
        for candidate in candidates:
            candidate.follows = [previous for previous in applied if previous.subjects & candidate.subjects]
        return candidates

    def _spare_bystanders(self, candidates: Sequence[Candidate], applied: Sequence[Candidate]) -> None:
        """Keeps each candidate to its own units, if it would change another that does not need it."""
        if not candidates:
            return
        self._context.say("proving the fixes: reading the units that share their files")
        neighbours = Neighbours(self._tree, self._audit)
        suspects = {}
        for candidate in (candidate for candidate in candidates if not candidate.obstacle):
            if unbuilt := neighbours.unbuilt(candidate):
                keep_to_own_units(candidate, unbuilt, self._tree)
            else:
                suspects[candidate] = neighbours.bystanders(candidate)
        suspects = {candidate: objects for candidate, objects in suspects.items() if any(objects.values())}
        if not suspects:
            return
        self._tree.write(self._texts([*applied, *suspects]))
        after = self._tree.neighbours()
        self._tree.write(self._texts(applied))
        for candidate, objects in suspects.items():
            if bystanders := neighbours.changed_in(after, objects):
                keep_to_own_units(candidate, bystanders, self._tree)

    def _check_neighbours(self, candidates: Sequence[Candidate]) -> None:
        """Withdraws the candidates whose files get a new error in a unit that shares them."""
        self._drop_unwritable(candidates)
        if not (kept := _kept(candidates)):
            return
        self._tree.write({})
        before = Neighbours(self._tree, self._audit)
        sharing = {candidate: before.sharing_files_with(candidate) for candidate in kept}
        old_errors = {unit.name: error_keys(before.failures(unit)) for units in sharing.values() for unit in units}
        if not old_errors:
            return
        self._tree.write(self._texts(kept))
        for unit in self._tree.neighbours():
            if unit.name not in old_errors:
                continue
            errors = FixTrial([unit], self._audit(unit)).errors_beside(old_errors[unit.name])
            for candidate, units in sharing.items():
                if errors and any(shared.name == unit.name for shared in units):
                    candidate.withdraw(f"It causes a new error in {unit.name}, {_describe_error(errors[0])}")

    def _audit(self, unit: Unit) -> list[Result]:
        """The failures of step 1 in one unit of the copy, without an API server."""
        verification = replace(self._verification([unit], (Step.ACCEPTED,)), server=False)
        results = (result for run in run_steps(verification) for result in run.results)
        return redacted_results([result for result in results if result.status is Status.FAIL])

    def _drills(self, measured: Sequence[Result]) -> tuple[str, ...]:
        """The drills that measure these findings again, among those that the user has chosen, and the upgrade."""
        options = _drill_options()
        needed: set[str] = set()
        for finding in measured:
            if finding.rule.step is not Step.SURVIVES:
                continue
            if finding.aspect in options:
                needed.add(options[finding.aspect])
            else:
                seen_in = [options[drill] for drill in finding.facts.drills if drill in options]
                needed.update(DRILLS_OF.get(finding.rule.name, seen_in))
        chosen = self._context.options.drills
        if chosen:
            needed &= set(chosen)
        drills = tuple(option for option in dict.fromkeys(options.values()) if option in needed)
        if not drills and any(finding.rule.step is Step.SURVIVES for finding in measured):
            drills = chosen or tuple(dict.fromkeys(options.values()))
        return (*(drill for drill in drills if drill not in ops.OF_OLD_CLUSTER), ops.UPGRADE)

    def _sift(
        self,
        candidates: Sequence[Candidate],
        run: _RunTrial,
        old_errors: Collection[ResultKey],
        fault_of: Callable[[Candidate, FixTrial], str],
        *,
        repeat: bool = True,
        excused: Collection[str] = (),
    ) -> FixTrial | None:
        """Withdraws candidates until a trial finds no fault with the rest. Returns that; None if none is left.

        Without ``repeat``, a candidate that only had no effect costs no further trial. New errors of the ``excused``
        rules withdraw nothing.
        """
        expected = set(old_errors)
        while True:
            self._drop_unwritable(candidates)
            if not (kept := _kept(candidates)):
                return None
            trial = run(kept)
            new_errors = [error for error in trial.errors_beside(expected) if error.rule.name not in excused]
            new_errors = [error for error in new_errors if not self._is_foreseen(error, kept)]
            if blamed := _culprits(new_errors, kept, run, expected):
                for error, culprit in blamed:
                    culprit.withdraw(f"It causes a new error, {_describe_error(error)}")
                continue
            faults = [(candidate, why) for candidate in kept if (why := fault_of(candidate, trial))]
            for candidate, why in faults:
                candidate.withdraw(why)
            if not faults or not repeat:
                return trial

    def _is_foreseen(self, error: Result, candidates: Sequence[Candidate]) -> bool:
        """Whether the cost of a candidate covers this error of the upgrade."""
        outcomes = (UpgradeOutcome(candidate, self._context.inventory, ()) for candidate in candidates)
        return error.rule.name.startswith(PREFIX) and any(
            outcome.is_declared(error) or outcome.follows_from_declared_loss(error) for outcome in outcomes
        )

    def _texts(self, candidates: Sequence[Candidate]) -> dict[Path, str]:
        """The text of each file that they edit."""
        texts: dict[Path, str] = {}
        for candidate in candidates:
            with suppress(NoPatchError):  # it builds on one that is left out
                texts = self._tree.texts_with(candidate.edits, texts)
        return texts

    def _drop_unwritable(self, candidates: Sequence[Candidate]) -> None:
        """Turns each that cannot be written, or only with a secret, into advice. Withdraws those that follow one."""
        for candidate in _kept(candidates):
            if _has_lost_its_cause(candidate):
                candidate.withdraw("Its finding appears only with a fix that is not in the patch.")
        if self._can_write_all(_kept(candidates)):  # a diff for each of them takes much longer
            return
        texts: dict[Path, str] = {}
        for candidate in _kept(candidates):
            try:
                edited = self._tree.texts_with(candidate.edits, texts)
                for file, text in edited.items():
                    if text != texts.get(file):
                        self._file_patch(file, text)
                texts = edited
            except NoPatchError as obstacle:
                candidate.leave_to_user(str(obstacle))

    def _can_write_all(self, candidates: Sequence[Candidate]) -> bool:
        edits = (edit for candidate in candidates for edit in candidate.edits)
        try:
            for file, text in self._tree.texts_with(edits, {}).items():
                self._file_patch(file, text)
        except NoPatchError:
            return False
        return True

    def _file_patch(self, file: Path, text: str) -> str:
        return file_patch(self._tree.name_of(file), self._tree.original(file), text)

    def _run(self, candidates: Sequence[Candidate], steps: tuple[Step, ...]) -> FixTrial:
        """Verifies the copy with these candidates in it."""
        self._tree.write(self._texts(candidates))
        copy = self._verification(self._tree.units(), steps)
        return self._trial(copy, list(run_steps(copy)))

    def _run_with_upgrade(
        self, candidates: Sequence[Candidate], steps: tuple[Step, ...], drills: tuple[str, ...]
    ) -> FixTrial:
        """Verifies the copy on an empty cluster. Then upgrades the user's version, which has started on another."""
        from sim.verify.steps.head_start import with_head_start  # noqa: PLC0415 - slow to load

        self._tree.write(self._texts(candidates))
        new = self._verification(self._tree.units()[:1], steps)
        new = replace(new, options=replace(new.options, drills=drills))
        old = self._verification(self._context.units[:1], (Step.STARTS,), "proving the fixes, old version")
        # A shortened delay would count as a change, and restart its server.
        old = replace(old, folder=self._folder / "old", options=replace(old.options, shortens_delays=False))
        upgrade = Upgrade(new, old, self._sources, is_proof=True)
        old.folder.mkdir(exist_ok=True)
        with old.state.resources:
            with with_head_start(new, old) as first:
                runs = list(run_steps(replace(first, hooks=replace(first.hooks, after_last_step=upgrade.run_control))))
            if upgrade.can_run:
                list(run_steps(replace(old, hooks=replace(old.hooks, after_last_step=partial(upgrade.run_on, old)))))
        upgrade.finish()
        return self._trial(new, [upgrade.added_to(run) for run in runs])

    def _trial(self, copy: Verification, runs: Sequence[StepRun]) -> FixTrial:
        results = [result for run in settled(runs) for result in run.results]
        return FixTrial(copy.units, redacted_results(results))

    def _verification(
        self, units: Sequence[Unit], steps: tuple[Step, ...], label: str = "proving the fixes"
    ) -> Verification:
        original = self._context
        by_name = {unit.name: unit for unit in original.units}
        return Verification(
            units=units,
            steps=steps,
            folder=self._folder,
            options=original.options.copy_for_another_side(),
            server=original.server if original.options.capabilities.deploys_workloads else False,
            topology=original.topology,
            environment=original.environment,
            documented=lambda unit: original.documented(by_name.get(self._tree.as_given(unit.name), original.units[0])),
            hooks=Hooks(on_progress=lambda text: original.say(labelled(label, text))),
            state=RunState(),
        )


def _describe_error(error: Result) -> str:
    return f"{error.rule.name}: {error.subject} {error.message}"


def _drill_options() -> dict[str, str]:
    """The name for ``--drills`` of each drill, by the aspect of its results. A drill's substitute has the same."""
    from sim.verify.drills.table import ALL_DRILLS  # noqa: PLC0415 - slow to load

    return {
        variant.name: drill.option for drill in ALL_DRILLS for variant in (drill, drill.without_own_nodes) if variant
    }


def _kept(candidates: Sequence[Candidate]) -> list[Candidate]:
    """Those that are in the patch."""
    return [candidate for candidate in candidates if candidate.state in (FixState.NOT_DRILLED, FixState.PROVED)]


def _has_lost_its_cause(candidate: Candidate) -> bool:
    """Whether its finding appears only with a fix that is not in the patch."""
    return len(_kept(candidate.follows)) < len(candidate.follows)


def _culprits(
    errors: Sequence[Result], kept: Sequence[Candidate], run: _RunTrial, expected: set[ResultKey]
) -> list[tuple[Result, Candidate]]:
    """New errors, each with the candidate to blame.

    That is the only one that edits the error's object; else the first with which the first error appears. Errors that
    appear without any fix, too, are nobody's fault: they are added to ``expected``.
    """
    if not errors:
        return []
    if obvious := _only_editors(errors, kept):
        return obvious
    expected.update(error.key for error in run([]).errors_beside(expected))
    for error in errors:
        if error.key not in expected:
            return [(error, _first_to_cause(error, kept, run, expected))]
    return []


def _only_editors(errors: Sequence[Result], kept: Sequence[Candidate]) -> list[tuple[Result, Candidate]]:
    """The errors whose object exactly one candidate edits, each with that candidate."""
    pairs = []
    for error in errors:
        editors = [candidate for candidate in kept if error.subject in candidate.subjects]
        if len(editors) == 1:
            pairs.append((error, editors[0]))
    return pairs


def _first_to_cause(
    error: Result, kept: Sequence[Candidate], run: _RunTrial, expected: Collection[ResultKey]
) -> Candidate:
    """Bisects for the first candidate with which, together with those before it, the error appears."""

    def appears(last: int) -> bool:
        return any(result.key == error.key for result in run(kept[: last + 1]).errors_beside(expected))

    return kept[bisect_left(range(len(kept) - 1), True, key=appears)]  # noqa: FBT003 - what is sought
