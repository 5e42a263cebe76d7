"""The upgrade on the old side's cluster, and the way back. Its findings are the change's, and neither version's."""

from __future__ import annotations

import copy
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial

from sim.cluster.resources import Object
from sim.history import Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.updates import is_helm_hook
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.context import Verification
from sim.verify.deployment.adaptations import Adapted, Supply, adapt
from sim.verify.deployment.deploy import adapt_for_helm, deployed
from sim.verify.deployment.helm.releases import releases_in
from sim.verify.deployment.image_supply import supply_for
from sim.verify.deployment.operators.adapting import adapt_to_operators
from sim.verify.deployment.operators.preparation import install_operators
from sim.verify.drills.faults.upgrade import DRILL, ROLLBACK
from sim.verify.events import operations as ops
from sim.verify.events.clients import RouteTried
from sim.verify.events.start import HelmEnded
from sim.verify.observers.http.http_requests import find_routes
from sim.verify.observers.journeys.observer import tried_journeys
from sim.verify.upgrade.drill import TransitionDrill
from sim.verify.upgrade.release import mark_hidden_changes
from sim.verify.upgrade.releases import ReleasePlanner, rollbacks
from sim.verify.upgrade.servers import UpgradedServers, touched_servers
from sim.verify.upgrade.transition import Transition
from sim.verify.upgrade.update import Update

_RUN_ONCE = frozenset({"Job", "Pod"})


@dataclass(frozen=True, kw_only=True)
class Rehearsal:
    """``new`` has started on a cluster of its own, which shows what would fail without the old version, too.

    ``released``: the new side, see :func:`.release.as_released`. ``written``: the same without what sim supplies.
    ``is_proof``: see :class:`.sides.Upgrade`. ``when_fresh``: how the new side has answered on its own cluster.
    """

    old: Verification
    new: Verification
    released: Inventory
    written: Mapping[ObjectId, Object]
    recorder: Recorder
    when_fresh: Sequence[RouteTried]
    is_proof: bool
    rolls_back: bool

    def run(self) -> None:
        """Records what happens. Raises SimError."""
        transition = self._upgrade()
        before, options = transition.before, self.new.options
        never_start = self._rejected_when_fresh | self._not_started_when_fresh
        touched = touched_servers(self.old.inventory, self.released)
        servers = UpgradedServers(transition, writes_to_every_server=self.is_proof)
        before.say("upgrade: writing to the old version")
        with tried_journeys(before, self.recorder, options.journeys, options.consent) as journeys:
            routes = find_routes(before, self.recorder, self.old.options)
            drill = partial(TransitionDrill, journeys=journeys, routes=routes, written=self.new.inventory)
            upgrade = drill(transition, DRILL.facts, servers, never_start=never_start, when_fresh=self.when_fresh)
            upgrade.run(touched, compares=not self.is_proof)
            if self.rolls_back:
                back = self._rollback(transition)
                servers = UpgradedServers(back, writes_to_every_server=False)
                touched = touched_servers(self.released, self.old.inventory)
                drill(back, ROLLBACK.facts, servers, never_start=self._not_started_before(transition)).run(touched)

    @cached_property
    def _fresh(self) -> Deployed:
        return self.new.once(deployed)

    @cached_property
    def _rejected_when_fresh(self) -> set[str]:
        return {rejection.target for rejection in only(self._fresh.recorder.observations(ops.STARTS), ops.APPLY)}

    @cached_property
    def _not_started_when_fresh(self) -> set[str]:
        starts = only(self._fresh.recorder.observations(ops.STARTS), ops.START)
        return {start.target for start in starts if start.outcome is not Outcome.OK}

    def _not_started_before(self, upgrade: Transition) -> set[str]:
        return {str(workload.id) for workload in upgrade.before.workloads if workload.id not in upgrade.ran}

    def _upgrade(self) -> Transition:
        fresh, released = self._fresh, self.released
        before = replace(self.old.once(deployed))
        supply = supply_for(self.new, before.cluster, released)
        adapted = self._adapted(before, supply)
        inventory = released.with_objects(_operators_secrets(before, (self.old.inventory, released)))
        inventory = inventory.with_created(fresh.inventory.created).with_observed(fresh.inventory.observed)
        adapted.provided |= {each.id: dict(fresh.provided[each.id]) for each in fresh.workloads if each.created_for}
        after = replace(
            before, inventory=inventory, provided=adapted.provided, applied=adapted.objects, recorder=self.recorder
        )
        planner = ReleasePlanner(
            before=before,
            after=after,
            old_releases=releases_in(self.old.manifests),
            written=self.written,
            fresh=HelmEnded.all_in(fresh.recorder.observations(ops.STARTS)),
            adapt_all=partial(adapt_for_helm, self.new, before.cluster, supply),
        )
        update = Update(
            old=before,
            new=after,
            left_out=self._rejected_when_fresh,
            releases=planner.upgrades(releases_in(self.new.manifests)),
            tries_server_side_apply=self.is_proof,
            recorder=self.recorder,
        )
        return Transition(before, after, update, self.recorder)

    def _adapted(self, before: Deployed, supply: Supply) -> Adapted:
        old, released = self.old.inventory, self.released
        adapted = adapt(released, supply, all_helm_hooks=True)
        installed = install_operators(self.new, before.cluster.api)
        adapt_to_operators(adapted, released, installed.running, self.new.options.images)
        mark_hidden_changes(old, released, adapted.objects, always_reload=self.is_proof)
        for job, body in released.of("Job"):
            # A new build under the same name changes no manifest, and so no Job.
            if job in before.applied and body == old.objects.get(job) and not is_helm_hook(body):
                adapted.objects[job] = copy.deepcopy(before.applied[job])
        return adapted

    def _rollback(self, upgrade: Transition) -> Transition:
        """The way back to what was applied before. It runs none of Helm's other hooks, and leaves what they made."""
        first, recorder = upgrade.before, self.recorder.of(ops.ROLLBACK)
        stuck = {each: first.applied[each] for each in upgrade.update.stuck if each in first.applied}
        upgraded = replace(upgrade.after, applied={**upgrade.update.new_objects, **stuck})
        applied = {object_id: body for object_id, body in first.applied.items() if not is_helm_hook(body)}
        lasting = (each for each in upgraded.applied if each.kind not in _RUN_ONCE)
        applied |= {each: upgraded.applied[each] for each in lasting if is_helm_hook(upgraded.applied[each])}
        provided = {
            each: images for each, images in first.provided.items() if each in applied or each not in first.applied
        }
        back = replace(first, applied=applied, provided=provided, recorder=recorder)
        releases = rollbacks(upgrade.update.releases, back)
        left_out = {rejection.target for rejection in only(first.recorder.observations(ops.STARTS), ops.APPLY)}
        update = Update(old=upgraded, new=back, left_out=left_out, releases=releases, recorder=recorder)
        return Transition(upgraded, back, update, recorder)


def _operators_secrets(platform: Deployed, sides: Sequence[Inventory]) -> list[Object]:
    """The Secrets that neither side's manifests have. Operators have made them, and they stay as they are."""
    written = {(secret_id.created_in, secret_id.name) for side in sides for secret_id, _ in side.of("Secret")}
    return [
        dict(secret)
        for secret_id, secret in platform.inventory.of("Secret")
        if (secret_id.created_in, secret_id.name) not in written
    ]
