"""Which parts are alternatives, and which are deployed together. Pure.

Parts that do not exclude each other are one unit, as for ``kubectl apply -R``. Where a folder has alternatives, a part
beside them goes with each of those that refers to it or that it refers to.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from sim.manifests.read.manifest_set import Manifest, in_cluster
from sim.manifests.read.recognising import OF_ENVIRONMENTS, environment_named
from sim.manifests.units.part import Part, Root, variant_of
from sim.manifests.workloads import WORKLOADS
from sim.servers.discovered.container import parse_image
from sim.servers.stores import STORES
from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries, labels

ENVIRONMENT = "environment"
_SHARED_BY_ALL = frozenset({"Namespace", "CustomResourceDefinition"})
_NEVER_REFERRED_TO = frozenset(
    {"HorizontalPodAutoscaler", "VerticalPodAutoscaler", "ScaledObject", "PodDisruptionBudget", "NetworkPolicy"}
    | {"Ingress", "HTTPRoute", "VirtualService", "DestinationRule", "ServiceMonitor", "PodMonitor", "Application"}
    | {"RoleBinding", "ClusterRoleBinding"}
)
"""The kinds that nothing refers to: they are named after what they are about."""
_NO_REFERENCES = frozenset({"annotations", "labels", "schema", "validation"})
_REFERRING = re.compile(
    r"\.(?:(?:secret|claim|service|serviceAccount|volume)Name|hosts?|value|project|namespace)$"
    r"|^(?:\w+Refs?|configMap|secret|service|services|subjects|imagePullSecrets)\.name$|^(?:selector|matchLabels|data)\."
)
_SERVER_IMAGES = frozenset(name for store in STORES.values() for name in store.images)
_WORD = re.compile(r"[a-z0-9][a-z0-9-]+")
_LONGEST_TEXT = 2000

Named = tuple[str, str]
"""A namespace, empty for any, and a name or a label's value."""


@dataclass(frozen=True, slots=True, eq=False)
class PartGroup:
    """Two groups exclude each other if they have different values for one of their ``claims``.

    ``wants``: the words in its objects that it does not define. ``added``: parts that go with its alternatives too.
    Jobs alone do not make ``has_workloads``: they are about something else.
    """

    parts: tuple[Part, ...]
    claims: Mapping[Hashable, Hashable]
    defines: frozenset[Named]
    wants: frozenset[Named]
    has_workloads: bool
    added: tuple[Part, ...] = ()
    root: Root | None = None
    cluster: str = ""

    @property
    def environment(self) -> str:
        return str(self.claims.get(ENVIRONMENT, ""))

    @property
    def is_deployed(self) -> bool:
        return any(part.is_deployed for part in self.parts)

    def excludes(self, other: PartGroup) -> bool:
        fewer, more = sorted((self.claims, other.claims), key=len)
        return any(more.get(key, value) != value for key, value in fewer.items())


def group_parts(parts: Sequence[Part], root: Path) -> list[PartGroup]:
    """Groups the parts, from the deepest folders up to the one that has them all."""
    groups: dict[Path, list[PartGroup]] = defaultdict(list)
    for part in parts:
        groups[part.path].append(group_of(part, root))
    while len(groups) > 1:
        deepest = max(len(group.parts) for group in groups)
        for folder in [group for group in groups if len(group.parts) == deepest]:
            groups[folder.parent] += _combine_groups(groups.pop(folder))
    return [group for last in groups.values() for group in _combine_groups(last)]


def is_workload(manifest: Manifest) -> bool:
    return manifest.id.kind in WORKLOADS and manifest.id.group in {"", "apps", "batch", "extensions"}


def group_of(part: Part, root: Path) -> PartGroup:
    read = part.manifests.read
    defines = frozenset((manifest.id.namespace, word) for manifest in read for word in defined_words(manifest))
    own = {word for manifest in read if manifest.id.kind != "Service" for word in defined_words(manifest)}
    wants = frozenset(
        (manifest.id.namespace, word) for manifest in read for word in _words(manifest.data) if word not in own
    )
    return PartGroup(
        parts=(part,),
        claims=dict(_claims(part, root)),
        defines=defines,
        wants=wants,
        has_workloads=any(is_workload(manifest) and manifest.id.kind != "Job" for manifest in read),
    )


def _claims(part: Part, root: Path) -> Iterator[tuple[Hashable, Hashable]]:
    if environment := environment_of(part, root):
        yield ENVIRONMENT, environment
    if part.cluster:
        yield "cluster", part.cluster
    if part.is_chart and not part.application:
        yield part.path, id(part)
    names = set()
    for manifest in part.manifests.read:
        if not is_workload(manifest):
            if manifest.id.kind not in _SHARED_BY_ALL:
                yield in_cluster(manifest.id), json.dumps(manifest.data, sort_keys=True)
            continue
        yield in_cluster(manifest.id), id(part)
        if manifest.file and not part.application:
            yield manifest.file, id(part)  # overlays of one base, whatever they call its workloads
        if manifest.id.group != "batch":
            names.add(manifest.id.name)
            yield from ((("image", image), part.is_chart) for image in _own_image(manifest) if not part.application)
            yield ("workload", manifest.id.name.removeprefix("release-name-")), part.is_chart and not part.application
    if len(names) > 1:
        yield frozenset(names), id(part)  # a copy for another namespace


def environment_of(part: Part, root: Path) -> str:
    if part.environment:
        return part.environment
    if part.values:
        return environment_named(variant_of(part.values))
    for folder in (
        folder for folder in (part.path, *part.path.parents) if folder != root and not root.is_relative_to(folder)
    ):
        if environment_named(folder.name) or (
            folder.parent.name in OF_ENVIRONMENTS and folder.name not in {"base", "common", "shared"}
        ):
            return environment_named(folder.name) or folder.name
    return ""


def _own_image(workload: Manifest) -> Iterator[str]:
    """A chart and plain manifests that run the same program are two ways to install it."""
    for container in entries(at(workload.data, *WORKLOADS[workload.id.kind].template, "spec", "containers"))[:1]:
        image = parse_image(str(at(container, "image")))
        if "/" in image.repository and image.name not in _SERVER_IMAGES:
            yield image.name


def defined_words(manifest: Manifest) -> Iterator[str]:
    if manifest.id.kind not in _NEVER_REFERRED_TO:
        yield manifest.id.name
    if is_workload(manifest):
        yield from labels(at(manifest.data, *WORKLOADS[manifest.id.kind].template, "metadata", "labels")).values()


def _words(value: Plain, key: str = "", above: str = "") -> Iterator[str]:
    """Yields the words with which an object may refer to another."""
    if isinstance(value, dict) and key not in _NO_REFERENCES:
        yield from (word for inner, item in value.items() for word in _words(item, inner, key))
    elif isinstance(value, list):
        yield from (word for item in value for word in _words(item, key, above))
    elif isinstance(value, str) and len(value) < _LONGEST_TEXT and " " not in value:
        yield from _WORD.findall(value) if _REFERRING.search(f"{above}.{key}") else ()


def _combine_groups(groups: Sequence[PartGroup]) -> list[PartGroup]:
    values: dict[Hashable, set[Hashable]] = defaultdict(set)
    for group in groups:
        for key, value in group.claims.items():
            values[key].add(value)
    contested = {key for key, own in values.items() if len(own) > 1}
    if not contested:
        return [merged_groups(groups)] if len(groups) > 1 else list(groups)
    alternatives = _by_environment([group for group in groups if not contested.isdisjoint(group.claims)])
    free = [group for group in groups if contested.isdisjoint(group.claims)]
    index = _Index(free)
    taken = set[PartGroup]()
    units = []
    for alternative in alternatives:
        added = [group for group in index.going_with(alternative) if not _is_run_by_hand(group, alternative)]
        taken.update(added)
        units.append(merged_groups([alternative], added) if added else alternative)
    return [*units, *_link_groups([group for group in free if group not in taken])]


def _is_run_by_hand(group: PartGroup, beside: PartGroup) -> bool:
    """Whether it is a Job, such as a restore, that GitOps leaves out of what it deploys."""
    has_job = any(manifest.id.kind == "Job" for part in group.parts for manifest in part.manifests.read)
    return has_job and not group.has_workloads and beside.is_deployed and not group.is_deployed


def _by_environment(alternatives: Sequence[PartGroup]) -> list[PartGroup]:
    """Merges the alternatives of each environment. Each service may have overlays of its own."""
    merged: list[list[PartGroup]] = []
    of: dict[str, list[list[PartGroup]]] = defaultdict(list)
    for group in alternatives:
        same = of[group.environment] if group.environment else []
        if (fitting := next((members for members in same if not any(map(group.excludes, members))), None)) is None:
            merged.append(fitting := [])
            same.append(fitting)
        fitting.append(group)
    return [merged_groups(members) for members in merged]


def _link_groups(free: Sequence[PartGroup]) -> Iterator[PartGroup]:
    index = _Index(free)
    done = set[PartGroup]()
    for group in sorted(free, key=lambda group: not group.has_workloads):
        if group not in done:
            together = [
                group,
                *(other for other in index.going_with(group) if other not in done and other is not group),
            ]
            done.update(together)
            yield merged_groups(together)


class _Index:
    def __init__(self, groups: Sequence[PartGroup]) -> None:
        self._defining: dict[str, list[tuple[str, PartGroup]]] = defaultdict(list)
        self._wanting: dict[str, list[tuple[str, PartGroup]]] = defaultdict(list)
        for group in groups:
            for namespace, word in group.defines:
                self._defining[word].append((namespace, group))
            for namespace, word in () if group.has_workloads else group.wants:
                self._wanting[word].append((namespace, group))

    def going_with(self, first: PartGroup) -> list[PartGroup]:
        """Returns the groups that it needs, and those without workloads that are about it or its namespace."""
        found = dict[PartGroup, None]()
        pending = [first]
        while pending:
            group = pending.pop()
            about = (
                group.defines | {(namespace, namespace) for namespace, _ in group.defines}
                if group.has_workloads
                else ()
            )
            for own, index in ((group.wants, self._defining), (about, self._wanting)):
                for namespace, word in own:
                    new = (
                        group
                        for theirs, group in index.get(word, ())
                        if namespace == theirs or not (namespace and theirs)
                    )
                    for joining in [group for group in new if group not in found]:
                        found[joining] = None
                        if joining.has_workloads:
                            pending.append(joining)
        return sorted(found, key=lambda group: group.parts[0].path)


def merged_groups(groups: Sequence[PartGroup], added: Sequence[PartGroup] = ()) -> PartGroup:
    every = [*groups, *added]
    defines = frozenset(define for group in every for define in group.defines)
    own = {word for group in every for _, word in group.defines - group.wants}
    return PartGroup(
        parts=tuple(dict.fromkeys(part for group in groups for part in group.parts)),
        claims={key: value for group in every for key, value in group.claims.items()},
        defines=defines,
        wants=frozenset(want for group in every for want in group.wants if want[1] not in own),
        has_workloads=any(group.has_workloads for group in every),
        added=tuple(
            dict.fromkeys(
                (
                    *(addition for group in every for addition in group.added),
                    *(part for group in added for part in group.parts),
                )
            )
        ),
    )
