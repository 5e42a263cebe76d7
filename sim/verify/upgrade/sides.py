"""Runs the upgrade drill on the two sides of ``--against``: after the last step of each, before its cluster goes."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import is_supplied
from sim.manifests.read.manifest_set import in_cluster
from sim.manifests.read.objects import Objects
from sim.manifests.units.finding import Unit
from sim.result import Result, Step, StepRun, unfinished
from sim.verify.checks.judge import VerifyEvidence, judge_step
from sim.verify.checks.predicted.upgrade import upgrade_results
from sim.verify.context import Verification
from sim.verify.events import operations as ops
from sim.verify.events.clients import RouteTried
from sim.verify.events.upgrade import UpgradeLeftOut
from sim.verify.sources import Sources
from sim.verify.steps.results import results_of
from sim.verify.upgrade.release import as_released, generated_keys


@dataclass
class Upgrade:
    """The upgrade from ``old`` to ``new``. ``old`` and its ``sources`` are None where the old side is a report.

    ``is_proof``: the new side is sim's own patch, of which sim must know every effect. Server-side apply is then tried
    too, pods restart for a changed ConfigMap, and the data of a server without a PVC is also read back.
    """

    new: Verification
    old: Verification | None
    sources: Sources | None
    is_proof: bool = False
    _unfinished: list[Result] = field(default_factory=list)
    _answers_when_fresh: list[RouteTried] = field(default_factory=list)
    _took_s: float = 0.0

    def predictions(self, unit: Unit) -> Iterable[Result]:
        """What step 1 foresees of that unit's upgrade."""
        old_unit = self._old_unit(unit)
        if old_unit is None:
            return ()
        return upgrade_results(old_unit.inventory, self._released(unit.inventory, old_unit.inventory, old_unit.name))

    def run_control(self) -> None:
        """Runs the drill's control: which accounts and paths work on empty volumes."""
        if self.old and self.can_run:
            self._run(self._try_on_empty_volumes, self.old)

    def run_upgrade(self) -> None:
        """Applies the new version over the old one and its data."""
        if self.old and self.can_run:
            released = self._released(self.new.inventory, self.old.inventory, self.old.units[0].name)
            self._run(lambda old: self._upgrade_over_data(old, released), self.old)

    def added_to(self, run: StepRun) -> StepRun:
        """Judges step 5 of the new side again, with what this drill has written to its history since."""
        state = self.new.state
        if run.step is not Step.SURVIVES or not self._is_chosen or state.evidence is None:
            return run
        if why := self._why_left_out():
            evidence = _with_drill_left_out(state.evidence(), why)
            state.evidence = lambda: evidence
        errors = [result for result in run.results if result.rule == unfinished(run.step)] + self._unfinished
        judged = judge_step(run.step, self.new.steps, state.evidence(), finished=not errors)
        return replace(run, results=(*judged, *errors), duration_s=run.duration_s + self._took_s)

    @property
    def can_run(self) -> bool:
        """Whether the drill was asked for, is possible, and has not ended in an error."""
        return self._is_chosen and not self._why_left_out() and not self._unfinished

    @property
    def _is_chosen(self) -> bool:
        """Whether the drill was asked for and the new side has a cluster. If it has none, step 5 says so already."""
        new = self.new
        is_named = not new.options.drills or ops.UPGRADE in new.options.drills
        return is_named and Step.SURVIVES in new.steps and new.state.evidence is not None

    def _why_left_out(self) -> str:
        """Why the drill cannot run; empty if it can."""
        capabilities = self.new.options.capabilities
        if not capabilities.deploys_workloads:
            return "with --context sim deploys nothing"
        if not capabilities.controls_nodes:
            return "it needs sim's own cluster"
        if self.old is None:
            return "the old version is a report, which has no manifests to deploy"
        return self._why_no_upgrade_from(self.old)

    def _why_no_upgrade_from(self, old: Verification) -> str:
        new = self.new
        if self._old_unit(new.units[0]) is not old.units[0]:
            return "the old version does not have this unit"
        if not (new.manifests.is_whole and old.manifests.is_whole):
            return "not all manifests could be read, and the missing ones would count as removed"
        if not old.inventory.workloads:
            return "the old version has no workloads"
        if old.inventory.objects == new.inventory.objects:
            return "both versions have the same objects"
        if _from_outside(old, new) != _from_outside(new, old):
            return "the versions need different servers, accounts or Secrets from outside, which you would prepare"
        return ""

    def _old_unit(self, unit: Unit) -> Unit | None:
        """The old side's unit of that name, or its only one for the only one."""
        old_units = self.old.units if self.old else ()
        if len(old_units) == len(self.new.units) == 1:
            return old_units[0]
        return next((old_unit for old_unit in old_units if old_unit.name == unit.name), None)

    @cached_property
    def _rendered_again(self) -> Mapping[str, Objects]:
        """The objects of a second rendering of the old side, by unit."""
        if self.sources is None:
            return {}
        return {unit.name: unit.inventory.objects for unit in self.sources.all_units()}

    def _released(self, new: Inventory, old: Inventory, old_unit: str) -> Inventory:
        """The new side as an upgrade would apply it: with the old values of the passwords that a chart generates.

        Only a second rendering tells such a password from one that somebody has changed.
        """
        generated = list(generated_keys(old.objects, new.objects))
        if generated:
            generated = list(generated_keys(old.objects, self._rendered_again.get(old_unit, {})))
        if names := sorted({secret.name for secret, _, _ in generated}):
            self.new.note(
                f"each rendering generates other values for {', '.join(names)}. The upgrade keeps the old ones, as a"
                " chart's lookup does; with helm template or Argo CD they would change"
            )
        return as_released(old, new, generated)

    def _try_on_empty_volumes(self, old: Verification) -> None:
        from sim.verify.upgrade.servers import try_logins_on_empty_volumes  # noqa: PLC0415 - slow to load, as the live steps are
        from sim.verify.upgrade.services import answers_when_fresh  # noqa: PLC0415

        try_logins_on_empty_volumes(old, self.new)
        self._answers_when_fresh = answers_when_fresh(self.new)

    def _upgrade_over_data(self, old: Verification, released: Inventory) -> None:
        from sim.verify.upgrade.drill import upgrade_over_old_data  # noqa: PLC0415 - slow to load, as the live steps are

        upgrade_over_old_data(old, self.new, released, is_proof=self.is_proof, when_fresh=self._answers_when_fresh)

    def _run(self, phase: Callable[[Verification], None], old: Verification) -> None:
        """Runs a phase of the drill. Its time and an error that ends it are added to step 5 later."""

        def as_step(_context: Verification) -> Iterable[Result]:
            phase(old)
            return ()

        began_s = time.monotonic()
        try:
            self._unfinished += results_of(Step.SURVIVES, self.new, as_step)
        finally:
            self._took_s += time.monotonic() - began_s


def _from_outside(side: Verification, other: Verification) -> Objects:
    """The side's supplied servers, and the objects that are supplied for it but written in the other's manifests."""
    own, others = side.units[0].inventory.objects, other.units[0].inventory.objects
    written_there = {in_cluster(object_id) for object_id in others.keys() - own.keys()}
    objects = side.inventory.objects.items()
    return {known: data for known, data in objects if is_supplied(known) or in_cluster(known) in written_there}


def _with_drill_left_out(evidence: VerifyEvidence, why: str) -> VerifyEvidence:
    at_s = max((observation.t_s for observation in evidence.observations), default=0.0)
    event = UpgradeLeftOut(target="", outcome=Outcome.OK, why=why)
    detail = event.to_detail(redact=lambda text: text)  # it has no free text
    left_out = Observation(at_s, ops.UPGRADE, "rig", event.op, event.target, event.outcome, detail)
    return replace(evidence, observations=(*evidence.observations, left_out))
