"""Which workloads have the same shape, so that a drill on one of them shows what it would do to the others. Pure.

Whatever is not known to be without effect is part of the shape. A stand-in has no variables, command or files.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence

from sim.cluster.drilled import Provided
from sim.manifests.discover.clusters import asked_by_clients
from sim.manifests.discover.connections.dependencies import is_program
from sim.manifests.discover.model import Workload
from sim.manifests.discover.volumes import node_bound_volume
from sim.manifests.read.values import mapping
from sim.servers.discovered.container import Container
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import at, entries
from sim.verify.deployment.adaptations import claims_in
from sim.verify.drills.survey import Survey

Runs = Mapping[str, Provided | None]
"""Container → what runs in it; None for the stand-in."""

_KINDS = frozenset({"Deployment", "StatefulSet", "DaemonSet"})
_OF_ACCOUNTS = ("_USER", "_PASS", "_PASSWORD", "_DATABASE")
_PLACEMENT = ("affinity", "topologySpreadConstraints")
_OF_ITS_PROGRAM = ("name", "image", "env", "envFrom", "command", "args", "volumeMounts")
_OF_NAMESPACES = ("ResourceQuota", "LimitRange")


def representatives(
    survey: Survey, workloads: Sequence[Workload], provided: Mapping[ObjectId, Runs]
) -> dict[ObjectId, ObjectId]:
    """Workload → the first one with its shape, where that is another."""
    tied = {*_cluster_members(survey), *_named_in_affinities(survey)}
    first_with_shape: dict[str, ObjectId] = {}
    represented = {}
    for workload in workloads:
        if workload.id.kind not in _KINDS or workload.id in tied:
            continue
        shape = json.dumps(_shape(survey, workload, provided[workload.id]), sort_keys=True, default=str)
        first = first_with_shape.setdefault(shape, workload.id)
        if first != workload.id:
            represented[workload.id] = first
    return represented


def program_of(container: Container, *, is_server: bool) -> list[object]:
    """Returns its image, command, variables and files. What a server's accounts are called decides nothing."""
    value_from = {at(entry, "name"): at(entry, "valueFrom") for entry in entries(container.spec.get("env"))}
    variables: list[list[object]] = []
    for name, value in container.variables.items():
        if is_server and name.endswith(_OF_ACCOUNTS):
            variables.append([name])
        elif value.text is None:
            variables.append([name, None, value_from.get(name), value.source])
        else:
            variables.append([name, value.text])
    command = [word.source if word.text is None else word.text for word in container.words]
    files = {path: file.source if file.text is None else file.text for path, file in container.files.items()}
    return [container.image, command, variables, files]


def _cluster_members(survey: Survey) -> Iterator[ObjectId]:
    """The members of each cluster that consists of several workloads."""
    members = {workload.id for workload in survey.inventory.workloads if not is_program(workload, survey.inventory)}
    for member in members:
        if peers := members.intersection(survey.named[member]):
            yield from (member, *peers)


def _named_in_affinities(survey: Survey) -> Iterator[ObjectId]:
    """The workloads that decide where another's pods may run."""
    workloads = survey.inventory.workloads
    placed_by: dict[str, set[ObjectId]] = {}
    for workload in workloads:
        for text in re.findall(r'"([^"]*)"', json.dumps(workload.spec.get("affinity"), default=str)):
            placed_by.setdefault(text, set()).add(workload.id)
    for workload in workloads:
        if any(placed_by.get(value, set()) - {workload.id} for value in _own_labels(survey, workload)):
            yield workload.id


def _own_labels(survey: Survey, workload: Workload) -> Collection[str]:
    """The values by which its controller tells its pods from those of others."""
    chosen = mapping(at(survey.inventory.objects[workload.id], "spec", "selector", "matchLabels"))
    return {str(value) for value in (chosen or workload.labels).values()}


def _shape(survey: Survey, workload: Workload, runs: Runs) -> list[object]:
    """All that may decide what a drill does to the workload, without its names."""
    inventory = survey.inventory
    manifest = inventory.objects[workload.id]
    servers = {server.container.name: server for server in inventory.servers if server.workload.id == workload.id}
    pod = _without_keys(workload.spec, "containers", "initContainers", "volumes", *_PLACEMENT)
    if workload.id not in survey.needs:
        pod = _without_keys(pod, "serviceAccountName", "serviceAccount")
    limits = [
        object_id
        for kind in _OF_NAMESPACES
        for object_id, _ in inventory.of(kind)
        if object_id.created_in == workload.namespace
    ]
    return [
        workload.id.kind,
        workload.replicas,
        _without_keys(manifest.get("spec"), "template", "selector", "serviceName", "replicas", "volumeClaimTemplates"),
        [pvc.get("spec") for pvc in claims_in(dict(manifest))],
        pod,
        [_anonymous(workload.spec.get(key), set(workload.labels.values())) for key in _PLACEMENT],
        [
            _container(container, runs[container.name], is_server=container.name in servers)
            for container in workload.containers
        ],
        [asked_by_clients(server, inventory) for server in servers.values()],
        list(_lasting_volumes(survey, workload)),
        bool(node_bound_volume(inventory, workload)),
        sorted(_services(survey, workload)),
        sorted(_pdbs(survey, workload)),
        sorted(survey.needs.get(workload.id, ())),
        limits,
    ]


def _container(container: Container, runs: Provided | None, *, is_server: bool) -> list[object]:
    """The container's shape. Behind a stand-in only a server's program counts: its settings predict its loss."""
    program_counts = runs is not None or is_server
    mounts = [
        (mount.path, mount.kind, mount.size_bytes, mount.sub_path)
        for mount in container.mounts
        if program_counts or mount.persistent
    ]
    content = runs.content if runs else None
    program = [content, program_of(container, is_server=is_server)] if program_counts else None
    return [container.init, _without_keys(container.spec, *_OF_ITS_PROGRAM), mounts, program]


def _lasting_volumes(survey: Survey, workload: Workload) -> Iterator[object]:
    """The shapes of its volumes that outlast a pod."""
    for volume in entries(workload.spec.get("volumes")):
        if name := at(volume, "persistentVolumeClaim", "claimName"):
            yield _pvc(survey, workload, name)
        elif not {"configMap", "secret", "projected", "emptyDir"} & mapping(volume).keys():
            yield _without_keys(volume, "name")


def _pvc(survey: Survey, workload: Workload, name: Plain) -> object:
    """The PVC's spec; or the workload's id if others use it too, since it is then no copy of theirs."""
    containers = [container for neighbour in _neighbours(survey, workload) for container in neighbour.containers]
    if any(mount.claim == name for container in containers for mount in container.mounts):
        return workload.id
    pvcs = survey.inventory.of("PersistentVolumeClaim")
    return [pvc.get("spec") for pvc_id, pvc in pvcs if (pvc_id.created_in, pvc_id.name) == (workload.namespace, name)]


def _neighbours(survey: Survey, workload: Workload) -> list[Workload]:
    """The other workloads of its namespace."""
    return [
        neighbour
        for neighbour in survey.inventory.workloads
        if neighbour is not workload and neighbour.namespace == workload.namespace
    ]


def _services(survey: Survey, workload: Workload) -> Iterator[str]:
    for service in survey.inventory.services:
        if service.leads_to(workload):
            spec = _without_keys(at(survey.inventory.objects.get(service.id, {}), "spec"), "selector")
            shared = service.id if len(service.workloads) > 1 else None
            yield json.dumps([spec, service.selects_one_pod, shared], sort_keys=True, default=str)


def _pdbs(survey: Survey, workload: Workload) -> Iterator[str]:
    manifests = {
        (pdb_id.created_in, pdb_id.name): manifest for pdb_id, manifest in survey.inventory.of("PodDisruptionBudget")
    }
    for pdb in survey.pdbs_of(workload):
        is_shared = any(pdb.selects.matches(neighbour.labels) for neighbour in _neighbours(survey, workload))
        shared = (pdb.namespace, pdb.name) if is_shared else None
        spec = _without_keys(at(manifests.get((pdb.namespace, pdb.name), {}), "spec"), "selector")
        yield json.dumps([spec, pdb.never_allows, shared], sort_keys=True, default=str)


def _without_keys(fields: Plain | Mapping[str, Plain], *keys: str) -> dict[str, Plain]:
    return {key: value for key, value in fields.items() if key not in keys} if isinstance(fields, Mapping) else {}


def _anonymous(node: Plain, label_values: Collection[str]) -> Plain:
    """A copy with one word in place of each value of the workload's own labels."""
    if isinstance(node, dict):
        return {key: _anonymous(value, label_values) for key, value in node.items()}
    if isinstance(node, list):
        return [_anonymous(item, label_values) for item in node]
    return "(own)" if isinstance(node, str) and node in label_values else node
