"""Which workloads have the same shape, so that a drill on one of them shows what it would do to the others. Pure.

Whatever is not known to be without effect is part of the shape. A stand-in has no variables, command or files.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence

from sim.backends.kubernetes.drilled import Provided
from sim.manifests.discover.dependencies import is_program
from sim.manifests.discover.model import Workload
from sim.manifests.discover.volumes import node_bound_volume
from sim.manifests.read.values import mapping
from sim.servers.container import Container
from sim.topology.marked_yaml import Plain
from sim.topology.object_id import ObjectId
from sim.topology.plain import at, entries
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
    first: dict[str, ObjectId] = {}
    tied = set(_tied(survey))
    shapes = {
        each.id: json.dumps(_shape(survey, each, provided[each.id]), sort_keys=True, default=str)
        for each in workloads
        if each.id.kind in _KINDS and each.id not in tied
    }
    return {known: same for known, shape in shapes.items() if (same := first.setdefault(shape, known)) != known}


def program_of(container: Container, *, is_server: bool) -> list[object]:
    """Its image, command, variables and files. What a server's accounts are called decides nothing."""
    unknown = {at(each, "name"): at(each, "valueFrom") for each in entries(container.spec.get("env"))}
    variables = [
        [name]
        if is_server and name.endswith(_OF_ACCOUNTS)
        else [name, value.text, unknown.get(name), value.source]
        if value.text is None
        else [name, value.text]
        for name, value in container.variables.items()
    ]
    files = {path: file.source if file.text is None else file.text for path, file in container.files.items()}
    return [
        container.image,
        [word.source if word.text is None else word.text for word in container.words],
        variables,
        files,
    ]


def _tied(survey: Survey) -> Iterator[ObjectId]:
    """The members of a cluster of several workloads, and those that decide where another's pods may run."""
    workloads = survey.inventory.workloads
    members = {each.id for each in workloads if not is_program(each, survey.inventory)}
    for known in members:
        if peers := members.intersection(survey.named[known]):
            yield from (known, *peers)
    placed_by: dict[str, set[ObjectId]] = {}
    for each in workloads:
        for text in re.findall(r'"([^"]*)"', json.dumps(each.spec.get("affinity"), default=str)):
            placed_by.setdefault(text, set()).add(each.id)
    for each in workloads:
        if any(placed_by.get(value, set()) - {each.id} for value in _own_labels(survey, each)):
            yield each.id


def _own_labels(survey: Survey, workload: Workload) -> Collection[str]:
    """The values by which its controller tells its pods from those of others."""
    chosen = mapping(at(survey.inventory.objects[workload.id], "spec", "selector", "matchLabels"))
    return {str(value) for value in (chosen or workload.labels).values()}


def _shape(survey: Survey, workload: Workload, runs: Runs) -> list[object]:
    inventory, found = survey.inventory, survey.inventory.objects[workload.id]
    servers = {each.container.name for each in inventory.servers if each.workload.id == workload.id}
    pod = _without(workload.spec, "containers", "initContainers", "volumes", *_PLACEMENT)
    if workload.id not in survey.needs:
        pod = _without(pod, "serviceAccountName", "serviceAccount")
    limits = [
        known for kind in _OF_NAMESPACES for known, _ in inventory.of(kind) if known.created_in == workload.namespace
    ]
    return [
        workload.id.kind,
        workload.replicas,
        _without(found.get("spec"), "template", "selector", "serviceName", "replicas", "volumeClaimTemplates"),
        [each.get("spec") for each in claims_in(dict(found))],
        pod,
        [_anonymous(workload.spec.get(key), set(workload.labels.values())) for key in _PLACEMENT],
        [_container(each, runs[each.name], is_server=each.name in servers) for each in workload.containers],
        list(_claims(survey, workload)),
        bool(node_bound_volume(inventory, workload)),
        sorted(_services(survey, workload)),
        sorted(_pdbs(survey, workload)),
        sorted(survey.needs.get(workload.id, ())),
        limits,
    ]


def _container(container: Container, runs: Provided | None, *, is_server: bool) -> list[object]:
    """A server's loss is predicted from its settings, even behind a stand-in."""
    counts = runs is not None or is_server
    mounts = [(e.path, e.kind, e.size_bytes, e.sub_path) for e in container.mounts if counts or e.persistent]
    program = [runs and runs.content, program_of(container, is_server=is_server)] if counts else None
    return [container.init, _without(container.spec, *_OF_ITS_PROGRAM), mounts, program]


def _claims(survey: Survey, workload: Workload) -> Iterator[object]:
    """Its volumes that outlast a pod. A PVC that others use too is no copy of theirs."""
    inventory = survey.inventory
    for volume in entries(workload.spec.get("volumes")):
        if name := at(volume, "persistentVolumeClaim", "claimName"):
            others = (
                each for each in inventory.workloads if each is not workload and each.namespace == workload.namespace
            )
            is_shared = any(mount.claim == name for each in others for one in each.containers for mount in one.mounts)
            pvcs = inventory.of("PersistentVolumeClaim")
            specs = [
                data.get("spec") for known, data in pvcs if (known.created_in, known.name) == (workload.namespace, name)
            ]
            yield workload.id if is_shared else specs
        elif not {"configMap", "secret", "projected", "emptyDir"} & mapping(volume).keys():
            yield _without(volume, "name")


def _services(survey: Survey, workload: Workload) -> Iterator[str]:
    for service in survey.inventory.services:
        if any(each.id == workload.id for each in service.workloads):
            spec = _without(at(survey.inventory.objects.get(service.id, {}), "spec"), "selector")
            shared = service.id if len(service.workloads) > 1 else None
            yield json.dumps([spec, service.selects_one_pod, shared], sort_keys=True, default=str)


def _pdbs(survey: Survey, workload: Workload) -> Iterator[str]:
    specs = {(known.created_in, known.name): data for known, data in survey.inventory.of("PodDisruptionBudget")}
    for pdb in survey.pdbs_of(workload):
        others = (
            each for each in survey.inventory.workloads if each is not workload and each.namespace == pdb.namespace
        )
        shared = (pdb.namespace, pdb.name) if any(pdb.selects.matches(each.labels) for each in others) else None
        spec = _without(at(specs.get((pdb.namespace, pdb.name), {}), "spec"), "selector")
        yield json.dumps([spec, pdb.never_allows, shared], sort_keys=True, default=str)


def _without(found: Plain | Mapping[str, Plain], *keys: str) -> dict[str, Plain]:
    return {key: value for key, value in found.items() if key not in keys} if isinstance(found, Mapping) else {}


def _anonymous(found: Plain, own: Collection[str]) -> Plain:
    """With one word for the values of its own labels."""
    if isinstance(found, dict):
        return {key: _anonymous(value, own) for key, value in found.items()}
    if isinstance(found, list):
        return [_anonymous(each, own) for each in found]
    return "(own)" if isinstance(found, str) and found in own else found
