"""Tries candidates on the copy, and withdraws those that do not remove their findings or that cause a new error."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from sim.manifests.units.finding import Unit
from sim.result import Result, Severity, Step, unfinished
from sim.verdict import Status
from sim.verify.checks.predicted.confirmation import settled
from sim.verify.checks.repeats import DRILLS_OF
from sim.verify.context import Verification
from sim.verify.fixes.candidates import Candidate, candidates_for
from sim.verify.fixes.change import NoPatchError, Verb, value_at
from sim.verify.fixes.patch import file_patch
from sim.verify.fixes.rules.table import FIXES
from sim.verify.fixes.source_edits import uses_own
from sim.verify.fixes.tree import Tree
from sim.verify.redaction import Redactor
from sim.verify.report.fixes import FixState
from sim.verify.steps.table import run_steps

_STATIC = (Step.ACCEPTED, Step.DOCUMENTED)
_ROUNDS = 3
"""A fix can bring another finding to light: a Service gets pods, and then its port is wrong."""
_Key = tuple[str, str, str]


@dataclass(frozen=True, slots=True)
class _Trial:
    units: Sequence[Unit]
    results: Sequence[Result]

    @property
    def failures(self) -> dict[_Key, Result]:
        return {each.key: each for each in self.results if each.status is Status.FAIL}

    def errors_beside(self, known: Collection[_Key]) -> list[Result]:
        return [each for each in self.results if _is_error(each) and each.key not in known]


class Prover:
    """``candidates`` has what is known so far, also after Ctrl-C."""

    def __init__(self, context: Verification, tree: Tree, folder: Path, redactor: Redactor) -> None:
        self._context, self._tree, self._folder, self._redactor = context, tree, folder, redactor
        self.candidates: list[Candidate] = []

    @property
    def kept(self) -> list[Candidate]:
        return _kept(self.candidates)

    def patch(self) -> str:
        texts = self._texts(self.kept)
        return "".join(self._file_patch(file, texts[file]) for file in sorted(texts))

    def statically(self, findings: Sequence[Result]) -> None:
        """Steps 1 and 2, before and after. A candidate counts only once it has passed them."""
        steps = tuple(each for each in _STATIC if each is Step.ACCEPTED or each in self._context.steps)
        run, done = partial(self._run, steps=steps), list[Candidate]()
        trial = untouched = run([])
        errors, seen = {each.key for each in trial.results if _is_error(each)}, set(trial.failures)
        for _ in range(_ROUNDS):
            self._tree.write(self._texts(_kept(done)))
            candidates = [*done, *candidates_for(findings, trial.units, self._tree)]
            for each in (new := _kept(candidates[len(done) :])):
                each.follows = [one for one in _kept(done) if one.subjects & each.subjects]
            if new:
                trial = self._sift(candidates, run, errors, _static_fault, excused=FIXES) or untouched
            done = candidates
            findings = [each for each in trial.results if each.status is Status.FAIL and each.key not in seen]
            seen.update(trial.failures)
            if not findings:
                break
        if trial.errors_beside(errors):  # no further fix has removed them
            self._sift(done, run, errors, _static_fault)
        self.candidates = done

    def live(self, before: Sequence[Result]) -> None:
        """Only the steps and drills that measured the findings, and step 3 to see that everything still starts."""
        measured = [each for candidate in self.kept for each in _measured(candidate)]
        if not measured:
            return
        wanted = {Step.STARTS, *(each.rule.step for each in measured)}
        steps, drills = tuple(each for each in self._context.steps if each in wanted), self._drills(measured)
        errors = {each.key for each in before if _is_error(each)}
        trial = self._sift(self.kept, lambda some: self._run(some, steps, drills), errors, _live_fault, repeat=False)
        for candidate in self.kept if trial else ():
            _conclude(candidate, trial.results if trial else ())

    def _drills(self, measured: Sequence[Result]) -> tuple[str, ...]:
        from sim.verify.drills.table import DRILLS  # noqa: PLC0415 - slow to load

        options, chosen = (
            {one.name: each.option for each in DRILLS for one in (each, each.without_own_nodes) if one},
            self._context.options.drills,
        )
        wanted = {
            option
            for each in measured
            if each.rule.step is Step.SURVIVES
            for option in ([options[each.aspect]] if each.aspect in options else DRILLS_OF.get(each.rule.name, ()))
        }
        return (
            tuple(each for each in dict.fromkeys(options.values()) if each in wanted and (not chosen or each in chosen))
            or chosen
        )

    def _sift(
        self,
        candidates: Sequence[Candidate],
        run: Callable[[Sequence[Candidate]], _Trial],
        errors: Collection[_Key],
        fault_of: Callable[[Candidate, _Trial], str],
        *,
        repeat: bool = True,
        excused: Collection[str] = (),
    ) -> _Trial | None:
        """The last trial. Without ``repeat``, a candidate that only had no effect costs no further one.

        New errors of the ``excused`` rules withdraw nothing.
        """
        known = set(errors)
        while True:
            self._drop_unwritable(candidates)
            if not (kept := _kept(candidates)):
                return None
            trial = run(kept)
            new = [each for each in trial.errors_beside(known) if each.rule.name not in excused]
            if blamed := _culprits(new, kept, run, known):
                for error, culprit in blamed:
                    culprit.withdraw(f"It causes a new error, {error.rule.name}: {error.subject} {error.message}")
                continue
            faults = [(each, why) for each in kept if (why := fault_of(each, trial))]
            for each, why in faults:
                each.withdraw(why)
            if not faults or not repeat:
                return trial

    def _texts(self, candidates: Sequence[Candidate]) -> dict[Path, str]:
        texts: dict[Path, str] = {}
        for each in candidates:
            with suppress(NoPatchError):  # it builds on one that is left out
                texts = self._tree.texts_with(each.edits, texts)
        return texts

    def _drop_unwritable(self, candidates: Sequence[Candidate]) -> None:
        """One that cannot be written, or only with a secret, becomes advice."""
        for each in _kept(candidates):
            if len(_kept(each.follows)) < len(each.follows):
                each.withdraw("Its finding appears only with a fix that is not in the patch.")
        with suppress(NoPatchError):  # a diff for each of them takes much longer
            for file, text in self._tree.texts_with((e for each in _kept(candidates) for e in each.edits), {}).items():
                self._file_patch(file, text)
            return
        texts: dict[Path, str] = {}
        for each in _kept(candidates):
            try:
                more = self._tree.texts_with(each.edits, texts)
                for file in (file for file in more if more[file] != texts.get(file)):
                    self._file_patch(file, more[file])
                texts = more
            except NoPatchError as obstacle:
                each.leave_to_user(str(obstacle))

    def _file_patch(self, file: Path, text: str) -> str:
        return file_patch(self._tree.name_of(file), self._tree.original(file), text, self._redactor.text)

    def _run(self, candidates: Sequence[Candidate], steps: tuple[Step, ...], drills: tuple[str, ...] = ()) -> _Trial:
        self._tree.write(self._texts(candidates))
        given, units = self._context, self._tree.units()
        originals = {each.name: each for each in given.units}
        context = Verification(
            units,
            given.topology,
            given.environment,
            steps,
            self._folder,
            lambda text: given.say(f"proving the fixes: {text}"),
            replace(given.options.for_another_side(), drills=drills, shared=None),
            secrets=set(given.secrets),
            documented=lambda unit: given.documented(originals.get(self._tree.as_given(unit.name), given.units[0])),
            server=False if given.options.shared else given.server,
        )
        results = [each for run in settled(list(run_steps(context))) for each in run.results]
        if context.secrets != given.secrets:  # a cluster has generated some
            results = Redactor.of([each.inventory for each in units], context.secrets).results(results)
        return _Trial(units, self._redactor.results(results))


def _kept(candidates: Sequence[Candidate]) -> list[Candidate]:
    return [each for each in candidates if each.state in (FixState.NOT_DRILLED, FixState.PROVED)]


def _is_error(result: Result) -> bool:
    return result.status is Status.FAIL and result.severity is not Severity.WARNING


def _measured(candidate: Candidate) -> list[Result]:
    return [each for each in candidate.findings if each.rule.step not in _STATIC]


def _culprits(
    errors: Sequence[Result], kept: Sequence[Candidate], run: Callable[[Sequence[Candidate]], _Trial], known: set[_Key]
) -> list[tuple[Result, Candidate]]:
    """The only one that edits an error's object; else the first with which the first error appears, by bisection.

    Errors that appear without any fix, too, are nobody's fault: they are added to ``known``.
    """
    suspects = [(error, [each for each in kept if error.subject in each.subjects]) for error in errors]
    if plain := [(error, own[0]) for error, own in suspects if len(own) == 1]:
        return plain
    if errors:
        known.update(each.key for each in run([]).errors_beside(known))
    if not (error := next((each for each in errors if each.key not in known), None)):
        return []

    def appears(last: int) -> bool:
        return any(each.key == error.key for each in run(kept[: last + 1]).errors_beside(known))

    return [(error, kept[bisect_left(range(len(kept) - 1), True, key=appears)])]  # noqa: FBT003 - what is sought


def _static_fault(candidate: Candidate, trial: _Trial) -> str:
    if broken := next((each for each in trial.results if each.rule == unfinished(each.rule.step)), None):
        return f"It could not be checked: {broken.message}"
    failures = trial.failures
    if left := next((failures[each.key] for each in candidate.findings if each.key in failures), None):
        return f"The finding remains: {left.message}"
    units = {each.name: each for each in trial.units}
    for unit, change in candidate.changes:
        objects = units[unit.name].inventory.objects if unit.name in units else {}
        for edit in (each for each in change.edits if each.known in objects and not uses_own(each)):
            is_a_word = edit.path and isinstance(edit.path[-1], int)
            value = value_at(objects[edit.known], edit.path)
            is_lost = edit.verb is Verb.SET and isinstance(edit.value, int) and value != edit.value
            if is_lost or (edit.verb is not Verb.REMOVE and not is_a_word and value is None):
                return "Another patch or a template overrides it."
    return ""


def _live_fault(candidate: Candidate, trial: _Trial) -> str:
    failures = trial.failures
    candidate.after = [failures[each.key] for each in _measured(candidate) if each.key in failures]
    return f"The finding remains: {candidate.after[0].message}" if candidate.after else ""


def _conclude(candidate: Candidate, results: Sequence[Result]) -> None:
    """That a finding is missing proves nothing: its step must have judged the same object."""
    after = []
    for finding in _measured(candidate):
        own = [each for each in results if each.subject == finding.subject and each.rule.step is finding.rule.step]
        same = [each for each in own if each.rule.name == finding.rule.name and each.aspect in {"", finding.aspect}]
        drilled = [each for each in own if each.aspect and each.aspect == finding.aspect]
        doubts = [each for each in (*same, *drilled) if each.status is Status.UNKNOWN]
        doubts += [each for each in results if each.rule == unfinished(finding.rule.step)]
        passed = [each for each in same or own if each.status is Status.PASS]
        if doubts or not passed or (finding.rule.promise and not same):
            candidate.why = f"The proof is UNKNOWN: {doubts[0].message if doubts else 'nothing measured it.'}"
            return
        after.append(next((each for each in passed if each.key == finding.key), passed[0]))
    if after:
        candidate.state, candidate.after = FixState.PROVED, after
