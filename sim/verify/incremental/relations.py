"""Which objects decide how a workload behaves, and which workloads cannot be tried apart. Pure."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import cached_property

from sim.manifests.discover.clusters import ServerCluster, clusters_of
from sim.manifests.discover.connections.dependencies import dependencies, is_program, likely_dependencies, reachable
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, Workload
from sim.manifests.read.kinds import is_cluster_wide, is_custom
from sim.manifests.read.values import selector
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import at
from sim.support.settings.journeys import Journey
from sim.verify.observers.journeys.path import paths_of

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
    """All strings in nested data, keys included."""
    if isinstance(value, Mapping):
        yield from map(str, value)
        yield from strings_in(list(value.values()))
    elif isinstance(value, list):
        for entry in value:
            yield from strings_in(entry)
    elif isinstance(value, str):
        yield value


class Relations:
    """How an inventory's workloads depend on one another and on other objects."""

    def __init__(self, inventory: Inventory, journeys: Iterable[Journey] = ()) -> None:
        self.inventory = inventory
        self._journeys = tuple(journeys)
        self.workloads = {workload.id: workload for workload in inventory.workloads}
        self.servers = {server.workload.id for server in inventory.servers} & self.workloads.keys()
        applied = [workload for workload in inventory.workloads if workload.id.kind != "CronJob"]
        self.programs = {workload.id for workload in applied if is_program(workload, inventory)}
        operated = [server.workload for server in inventory.operated]
        self._with_pods = {workload.id for workload in (*inventory.workloads, *operated)}

    @cached_property
    def named(self) -> Edges:
        """For each workload, the workloads whose Services it names."""
        named = dependencies(self.inventory)
        return {workload: named[workload] & self.workloads.keys() for workload in self.workloads}

    @cached_property
    def needs(self) -> Edges:
        """For each workload, those that it may call. A CronJob also needs the journeys that fill its servers."""
        cron_jobs = [workload for workload in self.workloads if workload.kind == "CronJob"]
        needs = likely_dependencies(self.inventory, cron_jobs)
        for path in paths_of(self._journeys, self.inventory):
            for cron_job in cron_jobs:
                if not needs[cron_job] or needs[cron_job] & path.workloads:
                    needs[cron_job] |= path.workloads
        return needs

    @cached_property
    def clusters(self) -> list[ServerCluster]:
        return clusters_of(self.inventory)

    @cached_property
    def objects(self) -> Edges:
        """For each workload, the objects that decide how it behaves, its own included."""
        return {workload.id: set(self._objects_of(workload)) for workload in self.workloads.values()}

    @cached_property
    def mates(self) -> Edges:
        """For each workload, itself and all tied to it by a replicated server, Service, PDB, PVC or journey."""
        edges: dict[str, set[str]] = defaultdict(set)
        on_paths = (path.workloads for path in paths_of(self._journeys, self.inventory))
        for group in (*self._cluster_groups(), *self._sharing_groups(), *on_paths):
            for member in group:
                edges[str(member)].update(map(str, group))
        by_name = {str(workload): workload for workload in self.workloads}
        return {
            workload: {workload, *(by_name[mate] for mate in reachable(name, edges) if mate in by_name)}
            for name, workload in by_name.items()
        }

    def _cluster_groups(self) -> Iterator[set[ObjectId]]:
        """The workloads of each replicated server."""
        for cluster in self.clusters:
            members = {member.workload.id for member in cluster.members}
            yield members | {watcher.workload.id for watcher in cluster.watchers}

    def _sharing_groups(self) -> Iterable[set[ObjectId]]:
        """The workloads of each Service, PDB and PVC."""
        users: dict[object, set[ObjectId]] = defaultdict(set)
        for workload in self.workloads.values():
            services = [service.id for service in self.services_of(workload.id)]
            pdbs = [object_id for object_id in self.objects[workload.id] if object_id.kind == "PodDisruptionBudget"]
            for shared in (*services, *pdbs, *self._pvcs_of(workload)):
                users[shared].add(workload.id)
        return users.values()

    def _pvcs_of(self, workload: Workload) -> set[tuple[str, str]]:
        """The namespace and name of each PVC of the manifests that the workload mounts."""
        mounts = [mount for container in workload.containers for mount in container.mounts]
        return {(workload.id.created_in, mount.claim) for mount in mounts if mount.claim} & self._pvcs

    @cached_property
    def _pvcs(self) -> set[tuple[str, str]]:
        return {(pvc.created_in, pvc.name) for pvc, _ in self.inventory.of("PersistentVolumeClaim")}

    def services_of(self, workload: ObjectId) -> list[Service]:
        """The Services that select the workload's pods."""
        return [
            service
            for service in self.inventory.services
            if any(selected.id == workload for selected in service.workloads)
        ]

    def clients_of(self, workload: ObjectId) -> set[ObjectId]:
        return {client for client, needed in self.needs.items() if workload in needed}

    def jobs_for(self, workload: ObjectId) -> set[ObjectId]:
        """The Jobs that may prepare the workload, such as a migration."""
        jobs = (client for client in self.clients_of(workload) if client.kind != "CronJob")
        return {job for job in jobs if self.workloads[job].runs_to_completion}

    def neighbours(self, workload: ObjectId) -> set[ObjectId]:
        """The workloads that decide whether its pods start: by affinity, by a quota, or as a Job that it waits for."""
        return (
            self.workloads_in_affinity_of(workload)
            | self._workloads_under_same_quota(workload)
            | self.jobs_named_by(workload)
        )

    def workloads_in_affinity_of(self, workload: ObjectId, *kind: str) -> set[ObjectId]:
        """``kind`` narrows it to one, such as ``podAffinity``."""
        words = set(strings_in(at(self.workloads[workload].spec, "affinity", *kind)))
        return {neighbour.id for neighbour in self.workloads.values() if _may_be_selected(neighbour, words)}

    def _workloads_under_same_quota(self, workload: ObjectId) -> set[ObjectId]:
        if not any(object_id.kind == "ResourceQuota" for object_id in self.objects[workload]):
            return set()
        return {neighbour for neighbour in self.workloads if neighbour.created_in == workload.created_in}

    def jobs_named_by(self, workload: ObjectId) -> set[ObjectId]:
        words = set(re.findall(r"[a-z0-9.-]+", " ".join(strings_in(self.workloads[workload].spec))))
        return {job for job in self.workloads if job.kind == "Job" and job.name in words}

    def _objects_of(self, workload: Workload) -> Iterator[ObjectId]:
        yield workload.id
        yield from self._rbac_objects(workload)
        yield from self._services_without_pods(workload)
        objects = self.inventory.objects
        in_reach = {object_id: data for object_id, data in objects.items() if _is_in_reach(object_id, workload)}
        names = _names_used(objects[workload.id], in_reach)
        services = {service.id.name for service in self.services_of(workload.id)}
        services.add(str(at(objects[workload.id], "spec", "serviceName")))
        for object_id, data in in_reach.items():
            if object_id not in self._with_pods and _concerns(object_id, data, workload, names, services):
                yield object_id

    def _rbac_objects(self, workload: Workload) -> Iterator[ObjectId]:
        """The bindings that name the workload's ServiceAccount or any group, and their roles."""
        account = workload.spec.get("serviceAccountName") or workload.spec.get("serviceAccount") or "default"
        subjects = {str(account), "Group"}
        role_names: set[str] = set()
        for binding, data in self.inventory.of(*_BINDINGS):
            if not subjects.isdisjoint(strings_in(data.get("subjects"))):
                yield binding
                role_names.update(strings_in(data.get("roleRef")))
        yield from (role for role in self.inventory.objects if role.kind in _ROLES and role.name in role_names)

    def _services_without_pods(self, workload: Workload) -> list[ObjectId]:
        """The Services without pods that the workload names, such as an ExternalName. No server changes with them."""
        words = set(re.findall(r"[a-z0-9-]+", " ".join(configuration_texts(workload))))
        return [service.id for service in self.inventory.services if not service.workloads and service.id.name in words]


def configuration_texts(workload: Workload) -> Iterator[str]:
    """The command lines, environment variables and mounted files of the workload's containers."""
    for container in workload.containers:
        yield container.command_line
        for value in (*container.variables.values(), *container.files.values()):
            if value.text:
                yield value.text


def _names_used(manifest: Mapping[str, Plain], in_reach: Mapping[ObjectId, Mapping[str, Plain]]) -> set[str]:
    """The strings by which a workload may name an object: its own, and those of its ServiceAccount."""
    names = {"default", *strings_in(manifest)}
    accounts = [
        data for object_id, data in in_reach.items() if object_id.kind == "ServiceAccount" and object_id.name in names
    ]
    return names | set(strings_in(accounts))


def _is_in_reach(object_id: ObjectId, workload: Workload) -> bool:
    """Whether the object is the workload's Namespace, is in it, or may be cluster-wide."""
    if object_id.kind == "Namespace":
        return object_id.name == workload.namespace
    may_be_cluster_wide = is_cluster_wide(object_id.kind) or (is_custom(object_id) and not object_id.namespace)
    may_reach_across = object_id.kind in {"HTTPRoute", "Gateway"}
    return may_be_cluster_wide or may_reach_across or object_id.created_in == workload.namespace


def _concerns(
    object_id: ObjectId, data: Mapping[str, Plain], workload: Workload, names: Collection[str], services: set[str]
) -> bool:
    """Whether an object in the workload's reach affects it. It does, unless sim knows how its kind chooses pods."""
    kind = object_id.kind
    if is_custom(object_id):
        return object_id.group not in _WITHOUT_EFFECT
    if kind in _BY_NAME:
        is_of_a_replica = re.search(rf"-{re.escape(workload.name)}-\d+$", object_id.name) is not None
        return object_id.name in names or is_of_a_replica
    if kind in _SELECTORS:
        written = at(data, "spec", _SELECTORS[kind])
        return selector(written).matches(workload.labels) or any(map(_BY_CONTROLLERS.search, strings_in(written)))
    if kind in {"Ingress", "HTTPRoute"}:
        return not services.isdisjoint(strings_in(data.get("spec")))
    by_kind = {
        "Service": object_id.name in services,
        "HorizontalPodAutoscaler": at(data, "spec", "scaleTargetRef", "name") == workload.name,
        "ScaledObject": at(data, "spec", "scaleTargetRef", "name") == workload.name,
        "PersistentVolume": _mounts_a_pvc(workload),
        "StorageClass": _mounts_a_pvc(workload),
    }
    return by_kind.get(kind, kind not in _BINDINGS | _ROLES)


def _mounts_a_pvc(workload: Workload) -> bool:
    return any(mount.kind == "persistentVolumeClaim" for container in workload.containers for mount in container.mounts)


def _may_be_selected(workload: Workload, words: Collection[str]) -> bool:
    """Whether a selector that has these words may match one of the workload's labels."""
    return any(key in words and (value in words or "Exists" in words) for key, value in workload.labels.items())
