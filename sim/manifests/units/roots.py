"""Groups parts as Argo CD deploys them: what one root sends to one cluster belongs together. Pure."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from sim.manifests.discover.operated import operator_of
from sim.manifests.read.manifest_set import in_cluster
from sim.manifests.units.grouping import ENVIRONMENT, PartGroup, group_of, group_parts, is_workload, merged_groups
from sim.manifests.units.part import Part
from sim.support.object_id import ObjectId

NEEDED_KINDS = frozenset({"Service", "Secret", "SealedSecret", "ConfigMap", "PersistentVolumeClaim"})


def grouped_as_deployed(parts: Sequence[Part], folder: Path) -> list[PartGroup]:
    """Parts without a root are grouped by their folders."""
    roots = sorted({root for part in parts for root in part.roots})
    if not roots:
        return group_parts(parts, folder)
    singles = {part: group_of(part, folder) for part in parts}
    groups = []
    for root in roots:
        own = [group for part, group in singles.items() if root in part.roots]
        for cluster, members in _by_cluster(own):
            for together in [members] if root.name else _by_environment(members):
                needed = _with_what_it_needs(together, singles.values())
                group = merged_groups([*filter(_only_deploys, own), needed])
                groups.append(replace(group, root=root, cluster=cluster))
    taken = {part for group in groups for part in (*group.parts, *group.added)}
    return [*groups, *group_parts([part for part in parts if part not in taken], folder)]


def _by_cluster(groups: Sequence[PartGroup]) -> Iterator[tuple[str, list[PartGroup]]]:
    """Clusters that get the same count once."""
    clusters: dict[str, list[PartGroup]] = defaultdict(list)
    for group in groups:
        (part,) = group.parts
        if part.application and not _only_deploys(group):
            for cluster in sorted({part.cluster, *part.other_clusters}):
                clusters[cluster].append(group)
    distinct = {tuple(members): cluster for cluster, members in reversed(clusters.items())}
    for members, cluster in distinct.items():
        yield cluster, list(members)


def _only_deploys(group: PartGroup) -> bool:
    """Whether it has Argo CD's own objects, which stay in its cluster and tell what else the others get."""
    (part,) = group.parts
    deployed = part.manifests.read[1:] if part.application else part.manifests.read
    has_argo = any(manifest.id.group == "argoproj.io" and manifest.id.kind.startswith("App") for manifest in deployed)
    return not group.has_workloads and (has_argo or not (deployed or part.manifests.failures))


def _by_environment(members: Sequence[PartGroup]) -> list[list[PartGroup]]:
    """What has no environment goes with each. Two that define the same workload are alternatives, too."""
    environments = sorted({group.environment for group in members} - {""}) or [""]
    found = []
    for environment in environments:
        bins: list[tuple[set[ObjectId], list[PartGroup]]] = []
        for group in (group for group in members if group.environment in {"", environment}):
            workloads = {in_cluster(manifest.id) for manifest in group.parts[0].manifests.read if is_workload(manifest)}
            if not any(taken.isdisjoint(workloads) for taken, _ in bins):
                bins.append((set(), []))
            taken, together = next(bucket for bucket in bins if bucket[0].isdisjoint(workloads))
            taken |= workloads
            together.append(group)
        found += [together for _, together in bins]
    return found


def _with_what_it_needs(members: Sequence[PartGroup], everything: Iterable[PartGroup]) -> PartGroup:
    """Adds the servers and Secrets that another root deploys, or that are applied by hand."""
    group = merged_groups(members)
    if counts := Counter(member.environment for member in members if member.environment):
        main = max(counts, key=lambda name: (counts[name], name == "production"))
        group = replace(group, claims={**group.claims, ENVIRONMENT: main})
    for other in sorted(everything, key=lambda other: not other.is_deployed):
        if other not in members and _is_needed_by(group, other) and not group.excludes(other):
            group = merged_groups([group], [other])
    return group


def _is_needed_by(group: PartGroup, other: PartGroup) -> bool:
    """An object of another namespace counts only if that is named, too, as in a host name."""
    named = {word for _, word in (*group.wants, *group.defines)}
    for manifest in other.parts[0].manifests.read:
        object_id = manifest.id
        if object_id.kind in NEEDED_KINDS or operator_of(object_id):
            names = {object_id.name, f"{object_id.name}-rw", f"{object_id.name}-app"}
            asking = {namespace for namespace, word in group.wants if word in names}
            is_reachable = object_id.kind == "Service" and object_id.namespace in named
            if object_id.namespace in asking or (asking and is_reachable):
                return True
    return False
