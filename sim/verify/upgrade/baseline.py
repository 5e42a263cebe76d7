"""The old side of ``--against``: its results come from an earlier report, or from verifying its manifests too.

The new side is installed afresh and drilled. The old one is installed once to be upgraded and rolled back, beside those
drills if there is room, and is itself drilled only for what the new one fails.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, cast

from sim.errors import BadInput
from sim.report.redacted_results import redacted_results
from sim.result import Result, Step, StepRun, all_results, has_live_step
from sim.support.wording import labelled
from sim.verdict import Status
from sim.verify.checks.outcome import Changes
from sim.verify.checks.predicted.confirmation import settled
from sim.verify.checks.repeats import RepeatFinder, Turns
from sim.verify.context import Hooks, RunState, SideWork, Verification
from sim.verify.sources import Sources
from sim.verify.steps.results import accounting_step, unfinished_run
from sim.verify.steps.table import run_steps
from sim.verify.upgrade.remeasuring import Key, Remeasuring
from sim.verify.upgrade.sides import Upgrade

if TYPE_CHECKING:
    from sim.cluster.own_cluster import OwnCluster
    from sim.verify.cluster.deployed import Deployed

_OLD_FOLDER, _AGAIN_FOLDER = "old", "again"


@dataclass(frozen=True, slots=True)
class Baseline:
    """What ``--against`` names: ``sources`` that are verified too, or else the ``stored_runs`` of an earlier report."""

    name: str
    sources: Sources | None = None
    stored_runs: Sequence[StepRun] = ()
    is_drilled_wholly: bool = False


@dataclass(frozen=True, slots=True)
class OldResults:
    """They are redacted. For the other fields, see :class:`.saved.model.OldSide`."""

    results: Sequence[Result] = ()
    by_chance: Collection[Key] = ()
    partial_steps: Collection[Step] = ()


@dataclass(slots=True)
class _Installation:
    """The old side's first steps, and then the upgrade on their cluster. Implements :class:`.context.SideWork`."""

    old: Verification
    upgrade: Upgrade
    accounts_for_symptoms: bool
    runs: list[StepRun] = field(default_factory=list)
    is_beside_drills: bool = False
    _is_cancelled: threading.Event = field(default_factory=threading.Event)

    def run(self) -> None:
        old = self.old
        if self.is_beside_drills:
            old.state.yields_cpu = True
            old = replace(old, hooks=Hooks(on_progress=self._unless_cancelled, on_started=_stop_yielding_cpu))
        # It is deployed also if step 3 was not asked for, and only a live step has what sim supplies.
        deployed = replace(old, steps=(*old.steps, Step.STARTS))
        old = replace(old, hooks=replace(old.hooks, after_last_step=partial(self.upgrade.run_on, deployed)))
        self.runs = list(run_steps(old, accounts_for_symptoms=self.accounts_for_symptoms))

    def cancel(self) -> None:
        self._is_cancelled.set()
        self.old.state.clock.interrupt_other_threads()

    def _unless_cancelled(self, _text: str) -> None:
        if self._is_cancelled.is_set() and not self.old.state.is_deployed:
            raise SystemExit  # a cluster's start does not wait on that clock


def _stop_yielding_cpu(platform: Deployed) -> None:
    cast("OwnCluster", platform.cluster).stop_yielding_cpu()


@dataclass(slots=True)
class Comparison:
    """The two sides of one verification. ``old`` is None where the baseline is a report."""

    baseline: Baseline
    new: Verification
    old: Verification | None
    upgrade: Upgrade
    _installation: _Installation | None = None

    @classmethod
    def of(cls, new: Verification, baseline: Baseline) -> Comparison:
        """Reads the old side's manifests. Raises BadInput."""
        old = _old_verification(new, baseline.sources) if baseline.sources else None
        return cls(baseline, new, old, Upgrade(new, old, baseline.sources))

    def hooks(self, hooks: Hooks) -> Hooks:
        """Adds those that the new side's run needs."""
        return replace(
            hooks,
            predict_upgrade=self.upgrade.predictions,
            on_started=self.upgrade.measure_new_version,
            changed_workloads=self.upgrade.changed_workloads,
            beside_drills=self._beside_drills,
            after_last_step=self.upgrade.run_control,
        )

    def _beside_drills(self) -> SideWork | None:
        self.upgrade.run_control()
        if not (self.old and self.upgrade.needs_old_cluster):
            return None
        self._installation = self._install(self.old)
        self._installation.is_beside_drills = True
        return self._installation

    def _install(self, old: Verification) -> _Installation:
        """It leaves step 4 out, too, where the new side has drills: that is then measured only for its findings."""
        new = self.new
        accounting = accounting_step(new) if has_live_step(new.steps) else None
        later = {Step.SURVIVES, Step.FAST, *([Step.ISOLATED] if accounting is Step.SURVIVES else [])}
        steps = tuple(step for step in old.steps if step not in later)
        # A shortened delay would count as a change, and restart its server.
        options = replace(old.options, shortens_delays=False)
        first = _on_a_new_cluster(replace(old, steps=steps, options=options), new.folder, _OLD_FOLDER)
        return _Installation(first, self.upgrade, accounts_for_symptoms=accounting in steps)

    def run_old_side(self) -> Sequence[StepRun] | None:
        """Runs its first steps and the upgrade, unless that is done. None if it is the same as the new side."""
        old = self.old
        if old is None:
            stored = {run.step: run for run in self.baseline.stored_runs}
            return [stored.get(step) or unfinished_run(step, "Not run.") for step in self.new.steps]
        if not old.inventory.objects and not old.manifests.unread:
            return ()
        if _deploy_the_same(old, self.new):
            return None  # a second cluster could differ only by chance
        if self._installation and self.upgrade.discard_if_disturbed():
            self.new.note("the upgrade was repeated alone, since something was left open beside the other drills")
            self._installation = None
        if self._installation is None:
            self._installation = self._install(old)
            self._installation.run()
        return self._installation.runs

    def old_results(
        self,
        old_runs: Sequence[StepRun],
        new_runs: Sequence[StepRun],
        changes_with: Callable[[OldResults], Changes],
    ) -> OldResults:
        """Measures again what seems worse. ``changes_with`` compares the new side with such results."""
        old, evidence = self.old, self.new.state.evidence
        if old is None or evidence is None or self._installation is None:
            return OldResults(_results_of(old_runs))
        if self.baseline.is_drilled_wholly:
            old_runs = self._with_all_steps(old, old_runs)
        new_predictions, old_predictions = _predictions(new_runs), _predictions(old_runs)
        partial_steps = set(old.steps) - {run.step for run in old_runs}
        seen = evidence()
        remeasuring = Remeasuring(
            new=_results_of(new_runs),
            old=_results_of(old_runs),
            measured_steps={run.step for run in old_runs},
            predicted_anew=new_predictions - old_predictions,
            changes_with=lambda results, by_chance: changes_with(OldResults(results, by_chance, partial_steps)),
            turns_for=RepeatFinder(seen.observations, seen.inventory).turns_for,
            measure_old=partial(self._measure, old, _OLD_FOLDER),
            measure_new=partial(self._measure, self._new_again, _AGAIN_FOLDER),
        )
        remeasuring.run()
        # A prediction that no drill of the old side has settled would pass for one that is gone.
        decided = new_predictions - _predictions(settled(new_runs))
        decided |= {each.key for each in remeasuring.old if each.status is Status.FAIL and not _is_prediction(each)}
        results = [each for each in remeasuring.old if not (_is_prediction(each) and each.key in decided)]
        return OldResults(results, remeasuring.by_chance, partial_steps)

    @property
    def _new_again(self) -> Verification:
        new = self.new
        hooks = Hooks(on_progress=lambda text: new.say(labelled("once more", text)))
        return replace(new, options=new.options.copy_for_another_side(), hooks=hooks)

    def _with_all_steps(self, old: Verification, first_runs: Sequence[StepRun]) -> list[StepRun]:
        done = {run.step for run in first_runs}
        wanted = [step for step in old.steps if step not in done]
        if old.options.only_upgrades:
            wanted.remove(Step.SURVIVES)
        return [*first_runs, *(run for run in self._run(old, _OLD_FOLDER, wanted) if run.step in wanted)]

    def _measure(self, side: Verification, folder: str, steps: Collection[Step], turns: Turns) -> list[Result]:
        options = replace(side.options, turns=turns, drills=() if side.options.only_upgrades else side.options.drills)
        if side is self.old and turns:
            known = {workload.id for workload in side.inventory.workloads} | side.inventory.objects.keys()
            is_all_new = known.isdisjoint(workload for _, workload in turns) and not side.inventory.operated
            steps = set(steps) - {Step.SURVIVES} if is_all_new else steps
        return _results_of(self._run(replace(side, options=options), folder, steps))

    def _run(self, side: Verification, folder: str, wanted: Collection[Step]) -> list[StepRun]:
        if not wanted:
            return []
        steps = tuple(step for step in side.steps if step in wanted or step is Step.STARTS)
        return list(run_steps(_on_a_new_cluster(replace(side, steps=steps), self.new.folder, folder)))

    def notes(self) -> Iterator[str]:
        """What could not be read of the old side."""
        if self.old is None:
            return
        for unit in self.old.units:
            if not unit.manifests.is_whole:
                for failure in unit.manifests.failures:
                    yield f"{self.baseline.name} could not be read completely: {failure.message}"


def _results_of(runs: Sequence[StepRun]) -> list[Result]:
    return redacted_results(all_results(settled(runs)))


def _is_prediction(result: Result) -> bool:
    return result.rule.step is Step.ACCEPTED and result.status is Status.FAIL


def _predictions(runs: Sequence[StepRun]) -> set[Key]:
    return {result.key for result in all_results(runs) if _is_prediction(result)}


def _on_a_new_cluster(side: Verification, parent: Path, name: str) -> Verification:
    """It has a folder of its own, and the servers and passwords that sim has chosen for that side."""
    folders = (parent / (f"{name}-{number}" if number > 1 else name) for number in count(1))
    folder = next(each for each in folders if not each.exists())
    folder.mkdir()
    return replace(side, folder=folder, state=RunState(supplies=side.state.supplies))


def _old_verification(new: Verification, sources: Sources) -> Verification:
    try:
        units = sources.read_like(new.units)
    except BadInput as error:
        raise BadInput(f"--against: {error.what}", next_step=error.next_step) from error
    obtaining = new.options.obtaining.moved(new.units[0].base, sources.base)
    return Verification(
        units=units,
        steps=new.steps,
        folder=new.folder / _OLD_FOLDER,
        options=replace(new.options.copy_for_another_side(), obtaining=obtaining),
        server=new.server,
        topology=new.topology,
        environment=new.environment,
        documented=lambda unit: new.documented(new.units[0] if unit is units[0] else unit),
        hooks=Hooks(on_progress=lambda text: new.say(labelled("old version", text))),
        state=RunState(),
    )


def _deploy_the_same(old: Verification, new: Verification) -> bool:
    """Whether both sides were read completely and have the same objects, and no image is built from their sources."""
    if new.options.obtaining.builds or old.manifests.conflicts or new.manifests.conflicts:
        return False
    if not all(unit.manifests.is_whole for unit in (*old.units, *new.units)):
        return False
    return [unit.inventory.objects for unit in old.units] == [unit.inventory.objects for unit in new.units]
