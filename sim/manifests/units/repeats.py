"""What counts where the named paths have both an Application and the sources that it deploys. Pure."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path

from sim.manifests.read.manifest_set import Location, Manifest, ManifestSet, Unread, UnreadCause, join_sets
from sim.manifests.units.gitops import deployers_in
from sim.manifests.units.grouping import PartGroup, group_of, is_workload
from sim.manifests.units.part import Part
from sim.support.wording import some


def each_source_once(
    root: Path,
    given: Sequence[ManifestSet],
    deployed: Sequence[Part],
    explicit: Sequence[ManifestSet],
    *,
    drops_alternatives: bool,
) -> tuple[list[ManifestSet], list[Part]]:
    """Returns the given sets and the Applications' parts that make up the deployment.

    A source that an Application deploys counts as that renders it, unless it is among the ``explicit`` releases.
    An Application is left out if the user has named an alternative to it. With ``drops_alternatives``, only the first
    of those that exclude each other is kept, and the others are reported as not read.
    """
    if not deployed:
        return list(given), []
    replaceable = [found for found in given if _is_replaceable(found, explicit)]
    sources = {part: [found for found in replaceable if _is_rendered_otherwise(found, part)] for part in deployed}
    in_question = {id(found) for own in sources.values() for found in own}
    certain = _Given(join_sets([root], [found for found in given if id(found) not in in_question]))
    everything = _Given(join_sets([root], given))
    kept: list[Part] = []
    groups: list[PartGroup] = []
    left_out: list[str] = []
    unread: list[Unread] = []
    replaced: set[int] = set()
    for part in deployed:
        rest = certain.rest_of(part)
        if not rest.manifests.read:
            kept.append(rest)
            continue
        group = group_of(replace(rest, cluster=""), root) if drops_alternatives else None
        others = certain if sources[part] else everything
        if others.has_alternative_to(rest) or (group and group.excludes(others.group)):
            left_out.append(part.application)
        elif group and any(map(group.excludes, groups)):
            unread.append(_not_together(part))
        else:
            kept.append(rest)
            groups += [group] if group else []
            replaced.update(map(id, sources[part]))
    notes = [f"not followed, because these paths contain an alternative to what they deploy: {some(left_out)}"]
    remarks = ManifestSet([root], (), unread, notes if left_out else ())
    return [*(found for found in given if id(found) not in replaced), remarks], kept


def _is_replaceable(found: ManifestSet, explicit: Sequence[ManifestSet]) -> bool:
    """Its GitOps objects have been followed already."""
    return bool(found.entries) and not deployers_in(found) and not any(found is release for release in explicit)


def _is_rendered_otherwise(found: ManifestSet, part: Part) -> bool:
    """Whether the Application deploys that very source, but with values, patches or a namespace of its own."""
    if not found.entries <= part.manifests.entries:
        return False
    deployed = part.manifests.objects
    return bool(found.failures) or any(deployed.get(known) != data for known, data in found.objects.items())


def _not_together(part: Part) -> Unread:
    message = f"Application {part.application} was not followed: it is an alternative to another one in these paths"
    next_step = "name each as a deployment in sim.toml (sim docs deployments)"
    return Unread(UnreadCause.UNAVAILABLE, Location(part.path, 0), message, next_step, names=frozenset())


class _Given:
    """Objects that the user has named, indexed by their sources."""

    def __init__(self, whole: ManifestSet) -> None:
        self._whole = whole
        self._namespaces: dict[tuple[str, str, Path], set[str]] = defaultdict(set)
        for manifest in whole.read:
            self._namespaces[manifest.id.kind, manifest.id.name, _source_of(manifest)].add(manifest.id.namespace)
        self._with_workloads = {_source_of(manifest) for manifest in whole.read if is_workload(manifest)}

    @cached_property
    def group(self) -> PartGroup:
        root = self._whole.paths[0]
        return group_of(Part(root, self._whole), root)

    def rest_of(self, part: Part) -> Part:
        """The part without the objects that are given. What it could not read stays."""
        own = [manifest for manifest in part.manifests.read if not self._has(manifest)]
        return replace(part, manifests=replace(part.manifests, read=own))

    def has_alternative_to(self, rest: Part) -> bool:
        """Whether other workloads are given from the same files, as by another overlay of its base."""
        workloads = filter(is_workload, rest.manifests.read)
        return any(_source_of(manifest) in self._with_workloads for manifest in workloads)

    def _has(self, manifest: Manifest) -> bool:
        namespaces = self._namespaces.get((manifest.id.kind, manifest.id.name, _source_of(manifest)), set())
        return not namespaces.isdisjoint({"", manifest.id.namespace})


def _source_of(manifest: Manifest) -> Path:
    return manifest.file or manifest.part
