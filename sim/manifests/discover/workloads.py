"""The workloads and Services of manifests, with those that an operator makes from its operand."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from sim.manifests.discover.containers import ReferencedObjects, at, read_containers
from sim.manifests.discover.default_container import ANNOTATION, served_container
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.manifests.discover.supplied import OUTSIDE_NAMES
from sim.manifests.discover.traits import TraitReader
from sim.manifests.read.budgets import fewest_replicas
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import entries, labels, mapping
from sim.manifests.workloads import WORKLOADS
from sim.servers.stores import OPERANDS
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

_POD_NAME, _POD_INDEX = "statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index"


def read_workloads(objects: Objects) -> Iterator[Workload]:
    sources = ReferencedObjects(objects)
    scaled = fewest_replicas(objects)
    traits = TraitReader(objects)
    for known, data in objects.items():
        if operand := OPERANDS.get(known.kind):
            template, claims = operand.templates(known.name, data.get("spec"))
        elif known.kind in WORKLOADS and known.group in {"", "apps", "batch", "extensions"}:
            template = at(data, *WORKLOADS[known.kind].template)
            claims = at(data, "spec", "volumeClaimTemplates")
        else:
            continue
        written = at(data, "spec", "replicas")
        pod = mapping(at(template, "spec"))
        replicas = scaled.get((known.created_in, known.kind, known.name), written if isinstance(written, int) else 1)
        path = (*WORKLOADS[known.kind].template, "spec") if known.kind in WORKLOADS else ("spec",)
        containers = tuple(read_containers(known.created_in, pod, path, claims, sources))
        workload = Workload(
            id=known,
            replicas=replicas,
            labels=labels(at(template, "metadata", "labels")),
            containers=containers,
            spec=pod,
            path=path,
        )
        is_autoscaled = (known.created_in, known.kind, known.name) in scaled
        yield replace(
            workload,
            traits=traits.read(workload, data, is_autoscaled=is_autoscaled),
            default_container=_default_container(workload, template, objects),
        )


def _default_container(workload: Workload, template: Plain, objects: Objects) -> str:
    names = [container.name for container in workload.containers if not container.init]
    if len(names) <= 1:
        return ""
    if (annotated := at(template, "metadata", "annotations", ANNOTATION)) in names:
        return str(annotated)
    ports: list[ServicePort] = []
    for known, data in objects.items():
        is_beside = known.kind == "Service" and not known.group and known.created_in == workload.namespace
        if is_beside and (wanted := labels(at(data, "spec", "selector"))) and wanted.items() <= workload.labels.items():
            ports += _ports(at(data, "spec", "ports"))
    return served_container(workload, ports)


def read_services(objects: Objects, workloads: Sequence[Workload]) -> Iterator[Service]:
    labelled: dict[tuple[str, str, str], list[Workload]] = defaultdict(list)
    for workload in workloads:
        for key, value in workload.labels.items():
            labelled[workload.namespace, key, value].append(workload)
        if operand := OPERANDS.get(workload.id.kind):
            ports = operand.ports(objects[workload.id].get("spec"))
            own = tuple(ServicePort(number, number, name) for number, name in ports.items())
            for suffix, headless in operand.service_suffixes.items():
                made = ObjectId(workload.id.namespace, "Service", workload.name + suffix)
                yield Service(made, "ClusterIP", own, (workload,), headless=headless)
    for known, data in objects.items():
        if known.kind != "Service" or known.group:
            continue
        spec = mapping(data.get("spec"))
        wanted = dict(labels(spec.get("selector")))
        if of_pod := {key: wanted.pop(key) for key in (_POD_NAME, _POD_INDEX) if key in wanted}:
            neighbours = (workload for workload in workloads if workload.namespace == known.created_in)
            candidates = [workload for workload in neighbours if _has_pod(workload, of_pod, objects)]
        else:
            candidates = min((labelled[known.created_in, *label] for label in wanted.items()), key=len, default=[])
        selected = tuple(candidate for candidate in candidates if wanted.items() <= candidate.labels.items())
        # Charts give their Jobs the application's labels, but it is the application that the Service is for.
        selected = tuple(workload for workload in selected if not workload.runs_to_completion) or selected
        yield Service(
            id=known,
            type=str(spec.get("type") or "ClusterIP"),
            ports=tuple(_ports(spec.get("ports"))),
            workloads=selected,
            external_name=str(spec.get("externalName") or ""),
            headless=spec.get("clusterIP") == "None",
            selects_one_pod=bool(of_pod) and any(workload.replicas > 1 for workload in selected),
            outside_names=tuple(re.findall("[^,]+", str(at(data, "metadata", "annotations", OUTSIDE_NAMES) or ""))),
            governs=tuple(
                each.name for each in selected if at(objects.get(each.id), "spec", "serviceName") == known.name
            ),
        )


def _has_pod(workload: Workload, wanted: Mapping[str, str], objects: Objects) -> bool:
    """Whether it is a StatefulSet that gives one of its pods these labels."""
    ordinal = wanted.get(_POD_INDEX) or wanted.get(_POD_NAME, "").rpartition("-")[2]
    if workload.id.kind != "StatefulSet" or not re.fullmatch(r"0|[1-9][0-9]{0,8}", ordinal):
        return False
    start = at(objects[workload.id], "spec", "ordinals", "start")
    exists = 0 <= int(ordinal) - (start if isinstance(start, int) else 0) < workload.replicas
    return exists and wanted.items() <= {_POD_NAME: f"{workload.name}-{ordinal}", _POD_INDEX: ordinal}.items()


def _ports(written: Plain) -> Iterator[ServicePort]:
    for port in map(mapping, entries(written)):
        number = port.get("port")
        target = port.get("targetPort")
        if isinstance(number, int):
            name = str(port.get("name") or "")
            protocol = str(port.get("protocol") or "TCP")
            yield ServicePort(number, target if target and isinstance(target, int | str) else number, name, protocol)
