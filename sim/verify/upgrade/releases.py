"""Which releases Helm upgrades and rolls back in the drills. Those that it has not installed stay sim's to apply."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from sim.cluster.resources import Object
from sim.history import Outcome
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.updates import helm_runs, is_helm_hook
from sim.support.object_id import ObjectId
from sim.verify.cluster.deployed import Deployed
from sim.verify.deployment.adaptations import Adapted
from sim.verify.deployment.applying import without_ttl
from sim.verify.deployment.helm.command import HelmCommand
from sim.verify.deployment.helm.merging import Rendered
from sim.verify.deployment.helm.post_rendering import PostRenderer, offered_to_helm
from sim.verify.deployment.helm.process import INSTALL, ROLLBACK, UPGRADE
from sim.verify.deployment.helm.releases import ChartRelease, Revisions
from sim.verify.events.start import HelmEnded


@dataclass(frozen=True, slots=True, eq=False)
class ReleaseUpdate:
    """``objects``: those of either version that Helm updates, leaves alone or deletes. ``old``: None for a new one."""

    command: HelmCommand
    objects: set[ObjectId]
    old: ChartRelease | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ReleasePlanner:
    """``written``: the new side's objects before sim has changed any. ``fresh``: its installations elsewhere."""

    before: Deployed
    after: Deployed
    old_releases: Sequence[ChartRelease]
    written: Mapping[ObjectId, Object]
    fresh: Sequence[HelmEnded]
    adapt_all: Callable[[Inventory], Adapted]

    def upgrades(self, releases: Sequence[ChartRelease]) -> list[ReleaseUpdate]:
        """Helm upgrades a release whether it has changed or not, as a pipeline does."""
        updates = []
        for release in filter(self._can_be_rendered_here, releases):
            old = next((each for each in self.old_releases if each.key == release.key), None)
            if old and Revisions.of(old, self.before.cluster.api).is_installed and release.has_own_name:
                updates.append(self._update(release, UPGRADE, old))
            elif old is None and (self.old_releases or self.before.applied.keys().isdisjoint(release.manifests)):
                updates.append(self._update(release, INSTALL, None))
        return updates

    def _can_be_rendered_here(self, release: ChartRelease) -> bool:
        own = (ended for ended in self.fresh if ended.release == release.name)
        return all(ended.has_rendered and ended.outcome is not Outcome.INDETERMINATE for ended in own)

    def _update(self, release: ChartRelease, command: str, old: ChartRelease | None) -> ReleaseUpdate:
        offered = offered_to_helm(release, self.after)
        objects = offered | (offered_to_helm(old, self.before) if old else set())
        hooks = (each for each in offered if is_helm_hook(self.after.applied[each]) and each in self.before.applied)
        staying = {each for each in hooks if not helm_runs(self.after.applied[each], command)}
        renderer = PostRenderer(
            release=release,
            command=command,
            platform=self.after,
            written={each: self.written.get(each, manifest.data) for each, manifest in release.manifests.items()},
            offered=offered - staying,
            adapt_all=self.adapt_all,
        )
        renderer.forget_idle_hooks()
        post_render = partial(_post_render, renderer)
        helm = HelmCommand(release=release, command=command, platform=self.after, post_render=post_render)
        return ReleaseUpdate(helm, objects, old)


def _post_render(renderer: PostRenderer, text: str) -> list[Rendered]:
    """A Job must not delete itself before sim has seen how it ended."""
    return [replace(answer, body=without_ttl(answer.body)) for answer in renderer.adapted(text)]


def rollbacks(upgrades: Sequence[ReleaseUpdate], back: Deployed) -> list[ReleaseUpdate]:
    """Those of the releases that Helm has upgraded. Where it has failed, sim has applied the objects."""
    updates = []
    for upgrade in upgrades:
        ended = upgrade.command.ended
        if upgrade.old and ended and ended.is_ok:
            manifests = {each: manifest.data for each, manifest in upgrade.old.manifests.items()}
            objects = [each for each, body in manifests.items() if not is_helm_hook(body) or helm_runs(body, ROLLBACK)]
            helm = HelmCommand(release=upgrade.old, command=ROLLBACK, platform=back, objects=objects)
            updates.append(ReleaseUpdate(helm, {*upgrade.objects, *upgrade.command.objects}))
    return updates
