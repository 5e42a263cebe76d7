"""The old side of ``--against``: its results come from an earlier report, or from verifying its manifests too."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from sim.errors import BadInput
from sim.result import Step, StepRun
from sim.verify.context import Hooks, RunState, Verification
from sim.verify.events import operations as ops
from sim.verify.sources import Sources
from sim.verify.steps.results import unfinished_run
from sim.verify.steps.table import run_steps
from sim.verify.upgrade.sides import Upgrade

_OLD_FOLDER = "old"


@dataclass(frozen=True, slots=True)
class Baseline:
    """What ``--against`` names: ``sources`` that are verified too, or else the ``stored_runs`` of an earlier report."""

    name: str
    sources: Sources | None = None
    stored_runs: Sequence[StepRun] = ()


@dataclass(frozen=True, slots=True)
class Comparison:
    """The two sides of one verification. ``old`` is None where the baseline is a report."""

    baseline: Baseline
    new: Verification
    old: Verification | None
    upgrade: Upgrade

    @classmethod
    def of(cls, new: Verification, baseline: Baseline) -> Comparison:
        """Reads the old side's manifests. Raises BadInput."""
        old = _old_verification(new, baseline.sources) if baseline.sources else None
        return cls(baseline, new, old, Upgrade(new, old, baseline.sources))

    def old_runs(self, new_runs: Sequence[StepRun]) -> Sequence[StepRun]:
        """The old side's results. Its steps run only if its objects differ from the new side's."""
        new = self.new
        old = self.old
        if old is None:
            stored = {run.step: run for run in self.baseline.stored_runs}
            return [stored.get(step) or unfinished_run(step, "Not run.") for step in new.steps]
        if not old.inventory.objects and not old.manifests.unread:
            return ()
        if _deploy_the_same(old, new):
            return new_runs  # a second cluster could differ only by chance
        old.folder.mkdir()
        steps = old.steps
        if new.options.drills == (ops.UPGRADE,):
            steps = tuple(step for step in steps if step is not Step.SURVIVES)
        hooks = replace(old.hooks, after_last_step=self.upgrade.run_upgrade)
        return list(run_steps(replace(old, steps=steps, hooks=hooks)))

    def notes(self) -> Iterator[str]:
        """What could not be read of the old side."""
        if self.old is None:
            return
        for unit in self.old.units:
            if not unit.manifests.is_whole:
                for failure in unit.manifests.failures:
                    yield f"{self.baseline.name} could not be read completely: {failure.message}"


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
        hooks=Hooks(on_progress=lambda text: new.say(f"old version: {text}")),
        state=RunState(),
    )


def _deploy_the_same(old: Verification, new: Verification) -> bool:
    """Whether both sides were read completely and have the same objects, and no image is built from their sources."""
    if new.options.obtaining.builds or old.manifests.conflicts or new.manifests.conflicts:
        return False
    if not all(unit.manifests.is_whole for unit in (*old.units, *new.units)):
        return False
    return [unit.inventory.objects for unit in old.units] == [unit.inventory.objects for unit in new.units]
