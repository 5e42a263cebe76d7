"""Has Helm install the releases of a deployment. Where it cannot, sim applies their objects, to find all failures."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import partial

from sim.cluster.applying import Applier
from sim.cluster.inspection.readiness import has_condition
from sim.history import Outcome
from sim.manifests.discover.connections.dependencies import dependencies
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.kinds import is_custom
from sim.support.object_id import ObjectId
from sim.support.redaction import GATE
from sim.verify.deployment.adaptations import Adapted
from sim.verify.deployment.applying import AdaptedManifests, delete_jobs
from sim.verify.deployment.helm.command import HelmCommand, supervise
from sim.verify.deployment.helm.kept import KeptRelease
from sim.verify.deployment.helm.merging import Rendered
from sim.verify.deployment.helm.post_rendering import PostRenderer, offered_to_helm
from sim.verify.deployment.helm.process import INSTALL, UPGRADE
from sim.verify.deployment.helm.releases import ChartRelease, next_wave


@dataclass(slots=True, eq=False)
class _Planned:
    command: HelmCommand
    offered: set[ObjectId]
    kept: KeptRelease | None
    is_settled: bool = False


@dataclass(slots=True)
class Installer:
    """``resources`` end a Helm that is still running. ``adapt_all``: see :class:`.post_rendering.PostRenderer`."""

    manifests: AdaptedManifests
    releases: Sequence[ChartRelease]
    adapt_all: Callable[[Inventory], Adapted]
    resources: ExitStack
    _planned: list[_Planned] = field(default_factory=list)

    def plan(self, unstarted: Collection[ObjectId]) -> None:
        """Decides which objects are left to Helm. The cluster has its operators' kinds by now."""
        manifests = self.manifests
        manifests.create_by_helm = self._create
        for release in self.releases:
            offered = offered_to_helm(release, manifests.platform).difference(unstarted)
            kept = KeptRelease.of(release, manifests)
            command = kept.command_for(offered) if kept else INSTALL
            if kept and command == UPGRADE:
                offered = kept.without_what_stays(offered)
            if command and offered:
                self._planned.append(self._plan(release, command, offered, kept))

    def _plan(self, release: ChartRelease, name: str, offered: set[ObjectId], kept: KeptRelease | None) -> _Planned:
        platform = self.manifests.platform
        renderer = PostRenderer(
            release=release,
            command=name,
            platform=platform,
            written={object_id: manifest.data for object_id, manifest in release.manifests.items()},
            offered=offered,
            adapt_all=self.adapt_all,
        )
        renderer.forget_idle_hooks()
        self.manifests.objects = platform.applied
        self.manifests.left_to_helm |= offered
        command = HelmCommand(
            release=release,
            command=name,
            platform=platform,
            post_render=partial(self._post_render, renderer, kept),
            updates_a_stack=name == UPGRADE,
        )
        return _Planned(command, offered, kept)

    def _post_render(self, renderer: PostRenderer, kept: KeptRelease | None, text: str) -> Sequence[Rendered]:
        wanted = self.manifests.objects
        answers = renderer.adapted(text)
        self.manifests.objects = renderer.platform.applied
        self.manifests.left_to_helm |= {answer.id for answer in answers}
        if kept:
            answers = kept.made_safe(answers, wanted)
        return [replace(answer, body=self.manifests.withholding_ttl(answer.id, answer.body)) for answer in answers]

    def waves(self, awaited: Mapping[ObjectId, Collection[ObjectId]]) -> Iterator[list[ChartRelease]]:
        """Yields the releases that are installed together. ``awaited``: the servers that each workload may need."""
        left = [planned.command.release for planned in self._planned if not planned.is_settled]
        named = dependencies(self.manifests.platform.inventory)
        while left:
            wave = next_wave(left, named, awaited)
            left = [release for release in left if release not in wave]
            yield wave

    def install(self, releases: Collection[ChartRelease], check: Callable[[], None]) -> None:
        """Returns when Helm has ended for each. ``check`` is called meanwhile. Raises SimError."""
        self._run([each for each in self._planned if each.command.release in releases], lambda: False, check)

    def _create(self, chosen: Collection[ObjectId]) -> None:
        """Returns as soon as these objects are there: a later hook may wait for what an operator makes of them."""
        manifests = self.manifests
        applier = Applier(manifests.platform.cluster.api, "sim")
        planned = [each for each in self._planned if not each.offered.isdisjoint(chosen)]

        def are_created() -> bool:
            if any(each.command.command == UPGRADE for each in planned):
                return False  # they are there already, in their old version
            wanted = filter(manifests.objects.__contains__, chosen)
            return all(applier.get(manifests.objects[object_id]) for object_id in wanted)

        self._run(planned, are_created, lambda: None)
        self._note_applied(manifests.left_to_helm.intersection(chosen))

    def _run(self, planned: Sequence[_Planned], until: Callable[[], bool], check: Callable[[], None]) -> None:
        platform = self.manifests.platform

        def look() -> None:
            for each in planned:
                created = (workload for workload in platform.workloads if platform.view.controller(workload))
                self._note_applied({workload.id for workload in created}.intersection(each.command.objects))
            check()

        for each in planned:
            if not each.command.is_started:
                each.command.start(self.resources)
        supervise((each.command for each in planned), until=until, check=look)
        for each in planned:
            if not each.is_settled and not each.command.is_running:
                self._settle(each)

    def _note_applied(self, objects: Collection[ObjectId]) -> None:
        for object_id in objects:
            self.manifests.applied_s.setdefault(object_id, self.manifests.platform.recorder.clock.now_s())

    def _settle(self, planned: _Planned) -> None:
        planned.is_settled = True
        command, platform = planned.command, self.manifests.platform
        ended = command.ended
        assert ended  # noqa: S101 - it is no longer running
        platform.recorder.record(ended)
        objects = {*planned.offered, *command.objects} & self.manifests.objects.keys()
        if planned.kept and command.command == UPGRADE and ended.outcome is Outcome.FAILED:
            planned.kept.note_failed_upgrade(ended, objects)
        elif not ended.is_ok:
            self._take_back(planned, objects)
            return
        elif planned.kept:
            planned.kept.note_applied(objects)
        self._note_applied(objects)

    def _take_back(self, planned: _Planned, objects: set[ObjectId]) -> None:
        """Applies what no program is, and leaves those to the order of hooks. A Job that has failed runs again."""
        manifests, platform = self.manifests, self.manifests.platform
        ended = planned.command.ended
        if planned.kept and ended:
            why = f"it waited for {ended.target} in vain" if ended.awaited else GATE.redact(ended.message)
            platform.note(f"helm {ended.command} {ended.release} failed, so sim has applied its objects itself: {why}")
        manifests.left_to_helm -= objects
        jobs = [workload for workload in platform.workloads if workload.id in objects and workload.id.kind == "Job"]
        delete_jobs(platform, [job for job in jobs if has_condition(platform.view.controller(job), "Failed")])
        for object_id in objects - platform.view.done_jobs:
            manifests.applied_s.pop(object_id, None)
        self._note_applied(objects & platform.view.done_jobs)
        if planned.kept:
            planned.kept.note_applied(objects & platform.view.done_jobs)
        manifests.apply(each for each in objects if each not in platform.provided and not is_custom(each))
