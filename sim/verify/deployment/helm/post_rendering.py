"""Answers Helm's rendering with the adapted objects, and tells the platform what Helm has rendered differently."""

from __future__ import annotations

import base64
import copy
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property
from typing import TypeVar

from sim.cluster.applying import Applier
from sim.cluster.resources import Object
from sim.errors import Refused
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.kinds import is_custom
from sim.manifests.read.updates import helm_runs, is_helm_hook
from sim.support.object_id import ObjectId
from sim.support.plain import mapping, walk
from sim.verify.cluster.deployed import Deployed
from sim.verify.deployment.adaptations import Adapted
from sim.verify.deployment.applying import defined_kinds
from sim.verify.deployment.helm.merging import Rendered, merged, read_rendering
from sim.verify.deployment.helm.process import INSTALL, ROLLBACK
from sim.verify.deployment.helm.releases import ChartRelease

_T = TypeVar("_T")


def offered_to_helm(release: ChartRelease, platform: Deployed) -> set[ObjectId]:
    """The release's objects that sim applies at all, and whose kind the cluster has or will have.

    Namespaces are sim's to create: Helm cannot install the one that it keeps its record in.
    """
    applier = Applier(platform.cluster.api, "sim")
    coming = defined_kinds(platform.applied.values())

    @cache
    def is_served(version: str, kind: str) -> bool:
        try:
            return kind in coming or bool(applier.served(version, kind))
        except Refused:
            return False

    applied = (each for each in release.manifests if each in platform.applied and each.kind != "Namespace")
    return {each for each in applied if is_served(platform.applied[each]["apiVersion"], each.kind)}


@dataclass(kw_only=True)
class PostRenderer:
    """For one command on one release. Helm gets no object of sim's rendering that is not ``offered``.

    ``written``: that rendering before any change of sim's. ``adapt_all``: also adapts the hooks of other commands.
    """

    release: ChartRelease
    command: str
    platform: Deployed
    written: Mapping[ObjectId, Object]
    offered: set[ObjectId]
    adapt_all: Callable[[Inventory], Adapted]

    def forget_idle_hooks(self) -> None:
        """Takes the hooks that this command does not run from the platform, which would wait for them."""
        platform = self.platform
        idle = {object_id for object_id in self.offered if not self._takes_effect(platform.applied[object_id])}
        self.offered -= idle
        platform.applied, platform.provided = _without(platform.applied, idle), _without(platform.provided, idle)

    def adapted(self, text: str) -> list[Rendered]:
        """The objects that Helm is to apply. The platform has them afterwards, under the names that Helm gave them."""
        platform = self.platform
        rendering = read_rendering(text, self.written.keys(), self.release.installation.namespace)
        if self.command == INSTALL:
            rendering = self._with_our_random_values(rendering)
        inventory_before = platform.inventory
        unrendered = self._unrendered(rendering)
        self._update_inventory(rendering, unrendered)
        answers = []
        for rendered in rendering:
            if rendered.origin in self.offered and not self._has_other_images(rendered, inventory_before):
                answers.append(self._with_our_changes(rendered))
            elif self._is_new_to_us(rendered) and rendered.id in self._all_adapted.objects:
                answers.append(self._adapted_now(rendered))
        renamed = {each.origin for each in rendering if each.origin and each.origin != each.id}
        platform.applied = _without(platform.applied, renamed | unrendered)
        platform.provided = _without(platform.provided, renamed | unrendered)
        return answers

    def _unrendered(self, rendering: Sequence[Rendered]) -> set[ObjectId]:
        """Those that Helm leaves out here. It shows no post-renderer what is in ``crds/``."""
        absent = self.written.keys() - {rendered.origin for rendered in rendering}
        return {each for each in absent if each in self.offered and each.kind != "CustomResourceDefinition"}

    def _with_our_random_values(self, rendering: list[Rendered]) -> list[Rendered]:
        """One random password is as good as another, and the servers that sim supplies have ours already.

        That does not hold if the chart has looked a value up.
        """
        with_ours = []
        known = set(self._values_in_other_secrets())
        for rendered in rendering:
            written = self.written.get(rendered.id)
            if written is None or written == rendered.body:
                with_ours.append(rendered)
                continue
            body, ours = copy.deepcopy(rendered.body), dict(walk(written))
            helms = dict(walk(body))
            for path in self.release.manifests[rendered.id].random_fields():
                if str(helms.get(path)) in known:
                    return rendering
                if isinstance(holder := helms.get(path[:-1]), dict | list) and path in helms and path in ours:
                    holder[path[-1]] = ours[path]  # type: ignore[index]
            with_ours.append(replace(rendered, body=body))
        return with_ours

    def _values_in_other_secrets(self) -> Iterator[str]:
        for secret_id, secret in self.platform.inventory.of("Secret"):
            if secret_id not in self.written:
                yield from map(str, mapping(secret.get("data")).values())
                for text in map(str, mapping(secret.get("stringData")).values()):
                    yield from (text, base64.b64encode(text.encode()).decode())

    def _update_inventory(self, rendering: Sequence[Rendered], unrendered: Collection[ObjectId]) -> None:
        inventory = self.platform.inventory
        changed: dict[ObjectId, Object] = {}
        origins = {}
        for rendered in rendering:
            if rendered.origin is None and rendered.id not in inventory.objects:
                changed[rendered.id] = rendered.body
            elif rendered.origin in inventory.objects and self._takes_effect(rendered.body):
                ours = inventory.objects[rendered.origin]
                if (body := merged(self.written[rendered.origin], ours, rendered.body)) != ours:
                    changed[rendered.id], origins[rendered.id] = body, rendered.origin
        # An object that the chart leaves out because it has found it on the cluster is still there.
        gone = [workload.id for workload in inventory.workloads if workload.id in unrendered]
        if changed or gone:
            self.platform.inventory = inventory.with_changes(
                changed, without={*gone, *origins.values()}, origins=origins
            )

    def _takes_effect(self, body: Object) -> bool:
        return not is_helm_hook(body) or (self.release.installation.use.runs_hooks and helm_runs(body, self.command))

    def _has_other_images(self, rendered: Rendered, before: Inventory) -> bool:
        """As with ``--reuse-values``. Another image needs its own decision on what runs for it."""
        return rendered.origin is not None and _images(before, rendered.origin) != _images(
            self.platform.inventory, rendered.id
        )

    def _with_our_changes(self, rendered: Rendered) -> Rendered:
        platform, origin = self.platform, rendered.origin or rendered.id
        body = merged(self.written[origin], platform.applied[origin], rendered.body)
        platform.applied = {**platform.applied, rendered.id: body}
        if origin in platform.provided:
            platform.provided = {**platform.provided, rendered.id: platform.provided[origin]}
        return replace(rendered, body=body)

    def _is_new_to_us(self, rendered: Rendered) -> bool:
        """Whether sim has not adapted it as Helm has rendered it. Helm stores a rollback's hooks for later."""
        if rendered.origin is None:
            return rendered.id not in self.platform.applied  # or else another source has it too
        is_needed_hook = helm_runs(rendered.body, self.command) or helm_runs(rendered.body, ROLLBACK)
        is_unadapted = rendered.origin not in self.platform.applied and not is_custom(rendered.id)
        return rendered.origin in self.offered or (is_needed_hook and is_unadapted)

    @cached_property
    def _all_adapted(self) -> Adapted:
        return self.adapt_all(self.platform.inventory)

    def _adapted_now(self, rendered: Rendered) -> Rendered:
        platform, adapted = self.platform, self._all_adapted
        if self._takes_effect(rendered.body):
            platform.applied = {**platform.applied, rendered.id: adapted.objects[rendered.id]}
            if rendered.id in adapted.provided:
                platform.provided = {**platform.provided, rendered.id: adapted.provided[rendered.id]}
        return replace(rendered, body=adapted.objects[rendered.id])


def _images(inventory: Inventory, workload_id: ObjectId) -> set[str]:
    workloads = (workload for workload in inventory.workloads if workload.id == workload_id)
    return {container.image for workload in workloads for container in workload.containers}


def _without(values: Mapping[ObjectId, _T], unwanted: Collection[ObjectId]) -> dict[ObjectId, _T]:
    return {object_id: value for object_id, value in values.items() if object_id not in unwanted}
