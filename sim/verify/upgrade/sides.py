"""Whether and how the drills ``upgrade`` and ``rollback`` run, and what they add to the new side's steps."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from sim.history import History, Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import is_supplied
from sim.manifests.read.manifest_set import in_cluster
from sim.manifests.read.objects import Objects
from sim.manifests.units.finding import Unit
from sim.result import Result, Step, StepRun, unfinished
from sim.support.object_id import ObjectId
from sim.verdict import Status
from sim.verify.checks.judge import VerifyEvidence, judge_step, step_of_costs
from sim.verify.checks.predicted.side_effects import side_effect_results
from sim.verify.checks.predicted.upgrade import is_of_the_change, upgrade_results
from sim.verify.context import Verification
from sim.verify.events import operations as ops
from sim.verify.events.clients import RouteTried
from sim.verify.events.upgrade import UpgradeLeftOut
from sim.verify.sources import Sources
from sim.verify.steps.results import results_of
from sim.verify.upgrade.release import as_released, generated_keys

if TYPE_CHECKING:
    from sim.verify.cluster.deployed import Deployed
    from sim.verify.cluster.recorder import Recorder
    from sim.verify.upgrade.costs import Costs


@dataclass(slots=True)
class _Attempt:
    """What was seen on one cluster of the old side. It joins the new side's history only when it is complete."""

    history: History = field(default_factory=History)
    unfinished: list[Result] = field(default_factory=list)
    took_s: float = 0.0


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
    _control: _Attempt | None = None
    _attempt: _Attempt = field(default_factory=_Attempt)
    _answers_when_fresh: list[RouteTried] = field(default_factory=list)
    _new_costs: Costs = field(default_factory=dict)

    def predictions(self, unit: Unit) -> Iterator[Result]:
        """What step 1 foresees of that unit's upgrade."""
        old_unit = self._old_unit(unit)
        if old_unit is None:
            return
        released = self._released(unit.inventory, old_unit.inventory, old_unit.name)
        yield from upgrade_results(old_unit.inventory, released)
        elsewhere = None
        if all(each.manifests.is_whole for each in self.new.units):
            others = (each.inventory.objects for each in self.new.units if each is not unit)
            elsewhere = {in_cluster(object_id) for objects in others for object_id in objects}
        yield from side_effect_results(old_unit.inventory, released, elsewhere)

    def measure_new_version(self, platform: Deployed) -> None:
        """Measures what its changed programs cost, while they are as fresh as the old side's will be."""
        is_wanted = self._is_chosen or step_of_costs(self.new.steps) is Step.FAST
        if self.old and is_wanted and not self._why_left_out():
            from sim.verify.upgrade.costs import measure_costs  # noqa: PLC0415 - slow to load, as the live steps are

            changed = _changed_workloads(self.old, self.new, platform)
            self._run(lambda: self._note_costs(measure_costs(platform, self.new.options, changed)), self._attempt)

    def changed_workloads(self, platform: Deployed) -> set[ObjectId]:
        """Those that are new, or that have another manifest, program or setting."""
        if self.old is None:
            return set()
        old, new = self.old.inventory.objects, self.new.inventory.objects
        edited = {workload.id for workload in platform.workloads if old.get(workload.id) != new.get(workload.id)}
        return edited | _changed_workloads(self.old, self.new, platform)

    def _note_costs(self, costs: Costs) -> None:
        self._new_costs = costs

    def run_control(self) -> None:
        """Runs the drill's control, once: which accounts and paths work on empty volumes."""
        if self.old and self.can_run and self._control is None:
            self._control = _Attempt()
            self._run(self._try_on_empty_volumes, self._control)

    def run_on(self, old: Verification) -> None:
        """Compares the costs, and applies the new version over the old one and its data. ``old`` has a new cluster."""
        if self._new_costs:
            self._run(lambda: self._compare_costs(old), self._attempt)
        if self.can_run:
            self._run(lambda: self._rehearse(old), self._attempt)

    @property
    def needs_old_cluster(self) -> bool:
        return self.can_run or bool(self._new_costs)

    def discard_if_disturbed(self) -> bool:
        """Forgets an attempt that has found no error, and has left something open. Returns whether it has."""
        if Step.SURVIVES not in self.new.steps or self.new.state.evidence is None:
            return False
        judged = judge_step(
            Step.SURVIVES, self.new.steps, self._with_attempts(self.new.state.evidence()), finished=False
        )
        own = [*filter(is_of_the_change, judged), *self._attempt.unfinished]
        has_error = any(result.status is Status.FAIL and result.severity.is_error for result in own)
        is_disturbed = not has_error and any(result.shortage or result.is_undecided for result in own)
        if is_disturbed:
            self._attempt = _Attempt()
        return is_disturbed

    def finish(self) -> None:
        """Adds what was seen to the new side's evidence."""
        state = self.new.state
        if state.evidence is None:
            return
        evidence = self._with_attempts(state.evidence())
        if self._is_chosen and (why := self._why_left_out()):
            evidence = _with_drill_left_out(evidence, why)
        state.evidence = lambda: evidence

    def added_to(self, run: StepRun) -> StepRun:
        """Judges the new side's step again that reports what was seen on the old side's cluster."""
        evidence = self.new.state.evidence
        if run.step is not step_of_costs(self.new.steps) or evidence is None:
            return run
        errors = [result for result in run.results if result.rule == unfinished(run.step)] + self._unfinished
        judged = judge_step(run.step, self.new.steps, evidence(), finished=not errors)
        took_s = sum(attempt.took_s for attempt in self._attempts)
        return replace(run, results=(*judged, *errors), duration_s=run.duration_s + took_s)

    @property
    def can_run(self) -> bool:
        """Whether the drill was asked for, is possible, and has not ended in an error."""
        return self._is_chosen and self.new.state.is_deployed and not self._why_left_out() and not self._unfinished

    @property
    def _attempts(self) -> list[_Attempt]:
        return [*filter(None, [self._control]), self._attempt]

    @property
    def _unfinished(self) -> list[Result]:
        return [result for attempt in self._attempts for result in attempt.unfinished]

    def _with_attempts(self, evidence: VerifyEvidence) -> VerifyEvidence:
        added = (observation for attempt in self._attempts for observation in attempt.history)
        return replace(evidence, observations=(*evidence.observations, *added))

    @property
    def _is_chosen(self) -> bool:
        """Whether the drill was asked for and the new side has a cluster. If it has none, step 5 says so already."""
        new = self.new
        is_named = not new.options.drills or not ops.OF_OLD_CLUSTER.isdisjoint(new.options.drills)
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
        if old.inventory.objects == new.inventory.objects and not _has_other_builds(old, new):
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

    def _released(self, new: Inventory, old: Inventory, old_unit: str, added: Iterable[ObjectId] = ()) -> Inventory:
        """The new side as an upgrade would apply it: with the old values of the passwords that a chart generates.

        Only a second rendering tells such a password from one that somebody has changed.
        """
        generated = list(generated_keys(old.objects, new.objects))
        if generated:
            generated = list(generated_keys(old.objects, self._rendered_again.get(old_unit, {})))
        if names := sorted({secret.name for secret, _, _ in generated if not self._is_helms(secret)}):
            self.new.note(
                f"each rendering generates other values for {', '.join(names)}. The upgrade keeps the old ones, as a"
                " chart's lookup does; with helm template or Argo CD they would change"
            )
        return as_released(old, new, generated, set(added))

    def _is_helms(self, object_id: ObjectId) -> bool:
        manifest = self.new.manifests.manifests.get(object_id)
        return bool(manifest and manifest.release and manifest.release.installation)

    def _recorder(self, attempt: _Attempt, side: Verification, part: str) -> Recorder:
        """It has the new side's times. Its clock is that of the ``side``, which can be interrupted apart."""
        from sim.verify.deployment.deploy import deployed  # noqa: PLC0415 - slow to load, as the live steps are

        return replace(self.new.once(deployed).recorder, history=attempt.history, clock=side.state.clock, part=part)

    def _try_on_empty_volumes(self) -> None:
        from sim.verify.upgrade.servers import try_logins_on_empty_volumes  # noqa: PLC0415 - slow to load, as the live steps are
        from sim.verify.upgrade.services import answers_when_fresh  # noqa: PLC0415

        if self.old and self._control:
            try_logins_on_empty_volumes(self.old, self.new, self._recorder(self._control, self.new, ops.UPGRADE))
            self._answers_when_fresh = answers_when_fresh(self.new)

    def _compare_costs(self, old: Verification) -> None:
        from sim.verify.deployment.deploy import deployed  # noqa: PLC0415 - slow to load, as the live steps are
        from sim.verify.upgrade.costs import compare_costs, measure_costs  # noqa: PLC0415

        platform, recorder = old.once(deployed), self._recorder(self._attempt, old, ops.COSTS)
        for compared in compare_costs(platform, measure_costs(platform, old.options, self._new_costs), self._new_costs):
            recorder.record(compared)

    def _rehearse(self, old: Verification) -> None:
        from sim.verify.deployment.helm.releases import releases_in  # noqa: PLC0415 - slow to load, as the live steps are
        from sim.verify.upgrade.rehearsal import Rehearsal  # noqa: PLC0415

        new, old_unit = self.new, old.units[0]
        known = {release.key for release in releases_in(old.manifests)}
        releases = (release for release in releases_in(new.manifests) if release.key not in known)
        added = [each for release in releases for each in release.manifests if each not in old.inventory.objects]
        drills = new.options.drills
        Rehearsal(
            old=old,
            new=replace(new, hooks=replace(new.hooks, on_progress=old.hooks.on_progress)),
            released=self._released(new.inventory, old.inventory, old_unit.name, added),
            written=self._released(new.units[0].inventory, old_unit.inventory, old_unit.name, added).objects,
            recorder=self._recorder(self._attempt, old, ops.UPGRADE),
            when_fresh=self._answers_when_fresh,
            is_proof=self.is_proof,
            rolls_back=not drills or ops.ROLLBACK in drills,
        ).run()

    def _run(self, phase: Callable[[], None], attempt: _Attempt) -> None:
        """Runs a phase of the drill. Its time and an error that ends it are added to the step later."""

        def as_step(_context: Verification) -> Iterable[Result]:
            phase()
            return ()

        began_s = time.monotonic()
        try:
            attempt.unfinished += results_of(step_of_costs(self.new.steps) or Step.SURVIVES, self.new, as_step)
        finally:
            attempt.took_s += time.monotonic() - began_s


def _has_other_builds(old: Verification, new: Verification) -> bool:
    """Whether an image is built from each side's own sources, and so may differ under the same name."""
    return old.options.obtaining.builds != new.options.obtaining.builds


def _changed_workloads(old: Verification, new: Verification, platform: Deployed) -> set[ObjectId]:
    """Those of both sides whose pods may run another program, or with other settings."""
    earlier = {workload.id: workload for workload in old.inventory.workloads}
    built = new.options.obtaining.builds if _has_other_builds(old, new) else {}
    changed = set()
    for workload in platform.workloads:
        is_built = any(container.image in built for container in workload.containers)
        if workload.id in earlier and (is_built or workload.containers != earlier[workload.id].containers):
            changed.add(workload.id)
    return changed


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
