"""Where the drill meets the verifications of the two sides: after the last step of each, before its cluster goes."""

from __future__ import annotations

import importlib
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.objects import Objects
from sim.manifests.units.finding import Unit
from sim.result import Result, Step, StepRun, unfinished
from sim.verify.checks.judge import judge_step
from sim.verify.checks.predicted.upgrade import upgrade_results
from sim.verify.context import Verification
from sim.verify.events import operations as ops
from sim.verify.sources import Sources
from sim.verify.steps.results import results_of
from sim.verify.upgrade.release import as_released, generated_keys


@dataclass
class Upgrade:
    """``old`` and its ``sources`` are None where the old side is an earlier report."""

    new: Verification
    old: Verification | None
    sources: Sources | None
    _unfinished: list[Result] = field(default_factory=list)
    _took_s: float = 0.0

    def predictions(self, unit: Unit) -> Iterable[Result]:
        earlier = self._earlier(unit)
        return upgrade_results(earlier.inventory, self._released(unit, earlier)) if earlier else ()

    def on_new_side(self) -> None:
        if self._is_chosen and not self._why_not():
            self._run("on_empty_volumes", self.old, self.new)

    def on_old_side(self) -> None:
        if self.old and self._is_chosen and not self._why_not() and not self._unfinished:
            self._run("over_data", self.old, self.new, self._released(self.new.units[0], self.old.units[0]))

    def added_to(self, run: StepRun) -> StepRun:
        """Step 5 of the new side is judged again, with what this drill has written to its history since."""
        if run.step is not Step.SURVIVES or not self._is_chosen or self.new.evidence is None:
            return run
        if why := self._why_not():
            seen = self.new.evidence()
            at_s = max((each.t_s for each in seen.observations), default=0.0)
            left_out = Observation(at_s, ops.UPGRADE, "rig", ops.UPGRADE_LEFT_OUT, "", Outcome.OK, {"why": why})
            self.new.evidence = lambda: replace(seen, observations=(*seen.observations, left_out))
        ended = [*(each for each in run.results if each.rule == unfinished(run.step)), *self._unfinished]
        judged = judge_step(run.step, self.new.steps, self.new.evidence(), finished=not ended)
        return replace(run, results=(*judged, *ended), duration_s=run.duration_s + self._took_s)

    @property
    def _is_chosen(self) -> bool:
        """If the new side has no cluster, step 5 says so already."""
        new = self.new
        is_named = ops.UPGRADE in (new.options.drills or (ops.UPGRADE,))
        return is_named and Step.SURVIVES in new.steps and new.evidence is not None

    def _why_not(self) -> str:
        new, old = self.new, self.old
        if new.options.shared or new.options.deploy:
            return "with --context sim deploys nothing" if new.options.shared else "it needs sim's own cluster"
        if old is None:
            return "the old version is a report, which has no manifests to deploy"
        if self._earlier(new.units[0]) is not old.units[0]:
            return "the old version does not have this unit"
        if not (new.manifests.is_whole and old.manifests.is_whole):
            return "not all manifests could be read, and the missing ones would count as removed"
        if not old.inventory.workloads:
            return "the old version has no workloads"
        return "both versions have the same objects" * (old.inventory.objects == new.inventory.objects)

    def _earlier(self, unit: Unit) -> Unit | None:
        """The old side's unit of that name, or its only one for the only one."""
        units = self.old.units if self.old else ()
        if len(units) == len(self.new.units) == 1:
            return units[0]
        return next((each for each in units if each.name == unit.name), None)

    @cached_property
    def _rendered_again(self) -> Mapping[str, Objects]:
        return {each.name: each.inventory.objects for each in self.sources.all_units()} if self.sources else {}

    def _released(self, unit: Unit, earlier: Unit) -> Inventory:
        """Only a second rendering tells a password that a chart generates from one that somebody has changed."""
        old, new = earlier.inventory, unit.inventory
        generated = list(generated_keys(old.objects, new.objects))
        generated = generated and list(generated_keys(old.objects, self._rendered_again.get(earlier.name, {})))
        if names := sorted({known.name for known, _, _ in generated}):
            self.new.notes.append(
                f"each rendering generates other values for {', '.join(names)}. The upgrade keeps the old ones, as a"
                " chart's lookup does; with helm template or Argo CD they would change"
            )
        return as_released(old, new, generated)

    def _run(self, function: str, *arguments: object) -> None:
        """Loaded when it runs, as the live steps are."""
        new, began_s = self.new, time.monotonic()

        def run(_context: Verification) -> Iterable[Result]:
            getattr(importlib.import_module("sim.verify.upgrade.drill"), function)(*arguments)
            return ()

        try:
            self._unfinished += results_of(Step.SURVIVES, new, run)
        finally:
            self._took_s += time.monotonic() - began_s
