"""The objects that pods need and the manifests lack, and which of them are mistakes rather than made elsewhere."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache

from sim.manifests.audit.audited import Audited, members
from sim.manifests.audit.pod_references import Contents, Reference, contents, required_by
from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.support.object_id import ObjectId

_ALWAYS_THERE = frozenset({("ConfigMap", "kube-root-ca.crt"), ("ServiceAccount", "default")})
_Uses = dict[ObjectId, list[tuple[Workload, Reference]]]


@dataclass(frozen=True, slots=True)
class AbsentObject:
    """An object that pods need and the manifests lack.

    ``uses`` are the references to it. ``meant``: the object that they probably mean, which makes them a mistake.
    """

    id: ObjectId
    uses: Sequence[tuple[Workload, Reference]]
    meant: ObjectId | None


@lru_cache(maxsize=1)
def absent_objects(audited: Audited) -> Sequence[AbsentObject]:
    """Returns the objects that are needed and absent, also those that an operator or another unit may make."""
    known = contents(audited)
    uses = _uses(audited)
    missing = {object_id: used for object_id, used in uses.items() if not _is_there(object_id, audited, known)}
    written = [*(ObjectId(*key) for key in known), *(_in_cluster(object_id) for object_id in audited.objects)]
    neighbours: dict[tuple[str, str], list[ObjectId]] = defaultdict(list)
    for object_id in dict.fromkeys(written):
        neighbours[object_id.namespace, object_id.kind].append(object_id)
    absent = []
    # Of two names that are both absent and nearly the same, the one with more references is taken to be right.
    for object_id in sorted(missing, key=lambda object_id: -len(missing[object_id])):
        beside = neighbours[object_id.namespace, object_id.kind]
        keys = {reference.key for _, reference in missing[object_id]} - {""}
        meant = _find_misplaced(object_id, keys, audited, known) or _misspelt(object_id, beside)
        meant = meant or _find_renamed(object_id, keys, [other for other in beside if other not in uses], known)
        absent.append(AbsentObject(object_id, missing[object_id], meant))
        if meant is None:
            beside.append(object_id)
    return absent


def _in_cluster(object_id: ObjectId) -> ObjectId:
    return ObjectId(object_id.created_in, object_id.kind, object_id.name)


def _uses(audited: Audited) -> _Uses:
    uses: _Uses = defaultdict(list)
    for workload in audited.templates:
        for reference in _references_to_others(workload, audited):
            uses[ObjectId(workload.namespace, reference.kind, reference.name)].append((workload, reference))
    return dict(uses)


def _references_to_others(workload: Workload, audited: Audited) -> Iterator[Reference]:
    """Yields its references, without those to what Kubernetes itself creates for the workload."""
    claims = members(audited.objects[workload.id], (), "spec", "volumeClaimTemplates")
    own = {*_ALWAYS_THERE, *(("PersistentVolumeClaim", str(at(claim, "metadata", "name"))) for _, claim in claims)}
    return (reference for reference in required_by(workload) if (reference.kind, reference.name) not in own)


def _is_there(object_id: ObjectId, audited: Audited, known: Contents) -> bool:
    namespace, kind, name = object_id.namespace, object_id.kind, object_id.name
    if kind == "PriorityClass":
        return bool(audited.named(kind, name)) or name.startswith("system-")
    return (namespace, kind, name) in known or namespace in audited.named(kind, name)


def _find_misplaced(object_id: ObjectId, keys: set[str], audited: Audited, known: Contents) -> ObjectId | None:
    """The object of that name in another namespace, or the ConfigMap with these keys for a Secret, and vice versa."""
    if elsewhere := audited.named(object_id.kind, object_id.name):
        return _in_cluster(next(iter(elsewhere.values())))
    for kind in ("Secret", "ConfigMap"):
        if keys and keys <= (known.get((object_id.namespace, kind, object_id.name)) or set()):
            return ObjectId(object_id.namespace, kind, object_id.name)
    return None


def _misspelt(object_id: ObjectId, beside: Sequence[ObjectId]) -> ObjectId | None:
    name = misspelling_of(object_id.name, (other.name for other in beside))
    return ObjectId(object_id.namespace, object_id.kind, name) if name else None


def _find_renamed(object_id: ObjectId, keys: set[str], unused: Sequence[ObjectId], known: Contents) -> ObjectId | None:
    """An object that no pod uses, and that has the wanted keys, or the name with a prefix or a suffix."""
    for other in unused:
        other_keys = known.get((other.namespace, other.kind, other.name))
        if keys and other_keys is not None:
            if keys <= other_keys:
                return other
        elif f"-{object_id.name}-" in f"-{other.name}-" or f"-{other.name}-" in f"-{object_id.name}-":
            return other
    return None
