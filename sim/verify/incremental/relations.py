"""Which objects decide how a workload behaves, and which workloads cannot be tried apart. Pure."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import cached_property

from sim.manifests.discover.clusters import Cluster, clusters_of
from sim.manifests.discover.dependencies import dependencies, is_program, reachable
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, Workload
from sim.manifests.read.kinds import is_cluster_wide, is_custom
from sim.manifests.read.values import selector
from sim.topology.marked_yaml import Plain
from sim.topology.object_id import ObjectId
from sim.topology.plain import at

_BY_NAME = frozenset(
    {"ConfigMap", "Secret", "PersistentVolumeClaim", "ServiceAccount", "PriorityClass", "RuntimeClass"}
)
_ROLES = frozenset({"Role", "ClusterRole"})
_BINDINGS = frozenset({"RoleBinding", "ClusterRoleBinding"})
_SELECTORS = {"NetworkPolicy": "podSelector", "PodDisruptionBudget": "selector"}
_WITHOUT_EFFECT = frozenset({"monitoring.coreos.com"})
"""API groups whose objects do nothing to a pod."""
_BY_CONTROLLERS = re.compile(r"job-name|controller-|pod-template-|pod-name|pod-index")
"""Labels that pods have beyond those of their template."""

Edges = Mapping[ObjectId, Collection[ObjectId]]


def strings_in(value: object) -> Iterator[str]:
    """Keys too."""
    if isinstance(value, Mapping):
        yield from map(str, value)
        value = list(value.values())
    if isinstance(value, list):
        for each in value:
            yield from strings_in(each)
    elif isinstance(value, str):
        yield value


class Relations:
    """A CronJob is never applied, so it is none of ``workloads``."""

    def __init__(self, inventory: Inventory) -> None:
        self.inventory = inventory
        self.workloads = {each.id: each for each in inventory.workloads if each.id.kind != "CronJob"}
        self.servers = {each.workload.id for each in inventory.servers} & self.workloads.keys()
        self.programs = {known for known, each in self.workloads.items() if is_program(each, inventory)}
        self._with_pods = {each.id for each in (*inventory.workloads, *(one.workload for one in inventory.operated))}

    @cached_property
    def named(self) -> Edges:
        """The workloads whose Services each one names."""
        found = dependencies(self.inventory)
        return {known: found[known] & self.workloads.keys() for known in self.workloads}

    @cached_property
    def needs(self) -> Edges:
        """A server that no program names is taken to serve its namespace, as in the drills."""
        named = {one for each in self.programs for one in self.named[each]}
        unnamed = {each for each in self.servers - named if self.services_of(each)}
        return {
            known: {*self.named[known], *(one for one in unnamed if self._may_serve(one, known))}
            for known in self.workloads
        }

    def _may_serve(self, server: ObjectId, client: ObjectId) -> bool:
        return client in self.programs and client != server and server.created_in == client.created_in

    @cached_property
    def clusters(self) -> list[Cluster]:
        return clusters_of(self.inventory)

    @cached_property
    def objects(self) -> Edges:
        """With the workload's own."""
        return {known: set(self._objects_of(each)) for known, each in self.workloads.items()}

    @cached_property
    def mates(self) -> Edges:
        """Each with itself, and with those of the same replicated server, Service, PDB or PVC."""
        groups: dict[object, set[ObjectId]] = defaultdict(set)
        for number, cluster in enumerate(self.clusters):
            groups[number] = {each.workload.id for each in cluster.members}
            groups[number] |= {each.workload.id for each in cluster.watchers}
        for known, workload in self.workloads.items():
            shared = [each.id for each in self.services_of(known)]
            shared += (each for each in self.objects[known] if each.kind == "PodDisruptionBudget")
            claims = {(known.created_in, one.claim) for each in workload.containers for one in each.mounts if one.claim}
            for each in (*shared, *(claims & self._pvcs)):
                groups[each].add(known)
        edges: dict[str, set[str]] = defaultdict(set)
        for group in groups.values():
            for known in group:
                edges[str(known)] |= set(map(str, group))
        ids = {str(known): known for known in self.workloads}
        return {known: {known, *(ids[e] for e in reachable(name, edges) if e in ids)} for name, known in ids.items()}

    @cached_property
    def _pvcs(self) -> set[tuple[str, str]]:
        return {(known.created_in, known.name) for known, _ in self.inventory.of("PersistentVolumeClaim")}

    def services_of(self, known: ObjectId) -> list[Service]:
        return [each for each in self.inventory.services if any(one.id == known for one in each.workloads)]

    def clients_of(self, known: ObjectId) -> set[ObjectId]:
        return {client for client, needed in self.needs.items() if known in needed}

    def jobs_for(self, known: ObjectId) -> set[ObjectId]:
        """Those that may prepare it, such as a migration."""
        return {each for each in self.clients_of(known) if self.workloads[each].runs_to_completion}

    def neighbours(self, known: ObjectId) -> set[ObjectId]:
        """Those that decide whether its pods start: by affinity, by a quota, or as a Job that it waits for."""
        workload = self.workloads[known]
        words = set(strings_in(workload.spec.get("affinity")))
        found = {other for other, each in self.workloads.items() if _is_selected(each, words)}
        if any(each.kind == "ResourceQuota" for each in self.objects[known]):
            found |= {other for other in self.workloads if other.created_in == known.created_in}
        said = set(re.findall(r"[a-z0-9.-]+", " ".join(strings_in(workload.spec))))
        return found | {other for other in self.workloads if other.kind == "Job" and other.name in said}

    def _objects_of(self, workload: Workload) -> Iterator[ObjectId]:
        objects = self.inventory.objects
        near = {known: data for known, data in objects.items() if _is_in_reach(known, workload)}
        names = {"default", *strings_in(objects[workload.id])}
        account = workload.spec.get("serviceAccountName") or workload.spec.get("serviceAccount") or "default"
        accounts = {str(account), "Group"}
        bindings = {
            known: data
            for known, data in self.inventory.of(*_BINDINGS)
            if not accounts.isdisjoint(strings_in(data.get("subjects")))
        }
        names |= {each for k in near if k.kind == "ServiceAccount" and k.name in names for each in strings_in(near[k])}
        roles = {each for data in bindings.values() for each in strings_in(data.get("roleRef"))}
        yield from (workload.id, *bindings)
        yield from (known for known in objects if known.kind in _ROLES and known.name in roles)
        yield from self._services_without_pods(workload)
        services = {each.id.name for each in self.services_of(workload.id)}
        services.add(str(at(objects[workload.id], "spec", "serviceName")))
        for known, data in near.items():
            if known not in self._with_pods and _concerns(known, data, workload, names, services):
                yield known

    def _services_without_pods(self, workload: Workload) -> Iterable[ObjectId]:
        """Such as an ExternalName: no server of the manifests changes with it."""
        texts = (
            text
            for each in workload.containers
            for text in (each.command_line, *(one.text for one in (*each.variables.values(), *each.files.values())))
        )
        words = set(re.findall(r"[a-z0-9-]+", " ".join(filter(None, texts))))
        return (each.id for each in self.inventory.services if not each.workloads and each.id.name in words)


def _is_in_reach(known: ObjectId, workload: Workload) -> bool:
    if known.kind == "Namespace":
        return known.name == workload.namespace
    may_be_cluster_wide = is_cluster_wide(known.kind) or (is_custom(known) and not known.namespace)
    return may_be_cluster_wide or known.created_in == workload.namespace


def _concerns(
    known: ObjectId, data: Mapping[str, Plain], workload: Workload, names: Collection[str], services: set[str]
) -> bool:
    """An object in its reach does, unless sim knows how objects of that kind choose their pods."""
    if is_custom(known):
        return known.group not in _WITHOUT_EFFECT
    if known.kind in _BY_NAME:
        return known.name in names or bool(re.search(rf"-{re.escape(workload.name)}-\d+$", known.name))
    if known.kind in _SELECTORS:
        written = at(data, "spec", _SELECTORS[known.kind])
        return selector(written).matches(workload.labels) or any(map(_BY_CONTROLLERS.search, strings_in(written)))
    has_pvc = any(mount.kind == "persistentVolumeClaim" for each in workload.containers for mount in each.mounts)
    by_kind = {
        "Service": known.name in services,
        "Ingress": known.kind == "Ingress" and not services.isdisjoint(strings_in(data.get("spec"))),
        "HorizontalPodAutoscaler": at(data, "spec", "scaleTargetRef", "name") == workload.name,
        "PersistentVolume": has_pvc,
        "StorageClass": has_pvc,
    }
    return by_kind.get(known.kind, known.kind not in _BINDINGS | _ROLES)


def _is_selected(workload: Workload, words: Collection[str]) -> bool:
    return any(key in words and (value in words or "Exists" in words) for key, value in workload.labels.items())
