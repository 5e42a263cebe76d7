"""Reads namespaces and pods from manifests: pods themselves, and for each workload one pod per replica."""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.manifests.policies.fields import Field
from sim.manifests.policies.manifests import read_labels, read_name, read_namespace, read_selector
from sim.manifests.policies.syntax import dns_label_fault, port_name_fault, port_number_fault
from sim.policies.objects import Namespace, Pod, PodPort, Protocol

MAX_REPLICAS = 2  # all replicas have the same policies; two are enough to check whether they may connect to each other


@dataclass(frozen=True, slots=True)
class _Kind:
    api_version: str
    template: tuple[str, ...]  # path to the pod's metadata and spec
    replicated: bool = False
    selected: bool = False  # whether the workload's selector must match its template


WORKLOADS: Mapping[str, _Kind] = {
    "Pod": _Kind("v1", ()),
    "ReplicationController": _Kind("v1", ("spec", "template"), replicated=True),
    "Deployment": _Kind("apps/v1", ("spec", "template"), replicated=True, selected=True),
    "ReplicaSet": _Kind("apps/v1", ("spec", "template"), replicated=True, selected=True),
    "StatefulSet": _Kind("apps/v1", ("spec", "template"), replicated=True, selected=True),
    "DaemonSet": _Kind("apps/v1", ("spec", "template"), selected=True),
    "Job": _Kind("batch/v1", ("spec", "template")),
    "CronJob": _Kind("batch/v1", ("spec", "jobTemplate", "spec", "template")),
}


@dataclass(frozen=True, slots=True)
class Workload:
    """``replicas`` is the number in the manifest; ``pods`` has at most ``MAX_REPLICAS`` of them.

    ``controller_labels`` has, by a pod's name, the labels that Kubernetes adds to those of the template.
    """

    kind: str
    namespace: str
    name: str
    replicas: int
    pods: tuple[Pod, ...]
    controller_labels: Mapping[str, Mapping[str, str]] = field(hash=False)


def read_namespace_object(document: Field) -> Namespace | None:
    metadata = document.child("metadata")
    name = metadata.child("name")
    if not name.given:
        name.refuse("required")
    labels = read_labels(metadata.child("labels"))
    text = name.text(dns_label_fault)
    return None if text is None else Namespace.named(text, labels)


def read_workload(document: Field, kind: str) -> Workload:
    """Read a workload. Errors are reported per field."""
    form = WORKLOADS[kind]
    metadata = document.child("metadata")
    name, namespace = read_name(metadata), read_namespace(metadata)
    template = document
    for part in form.template:
        template = template.child(part)
    if form.template and not template.given:
        template.refuse("required: the pod's metadata and spec")
    labels = read_labels(template.child("metadata").child("labels"))
    if form.selected:
        _refuse_mismatch(document, template, labels)
    spec = template.child("spec")
    ports = _ports(spec)
    replicas = _replicas(document) if form.replicated else 1
    host_network = spec.child("hostNetwork").data is True
    addresses = _addresses(document) if kind == "Pod" else ()
    first = document.child("spec").child("ordinals").child("start").integer() or 0
    numbers = range(first, first + min(replicas, MAX_REPLICAS))
    names = {name: 0} if kind == "Pod" else {f"{name}-{number}": number for number in numbers}
    pods = tuple(Pod(pod, namespace, labels, addresses, ports, host_network) for pod in names)
    added = {pod: _controller_labels(document, kind, name, number) for pod, number in names.items()}
    return Workload(kind, namespace, name, replicas, pods, added)


def _controller_labels(document: Field, kind: str, name: str, number: int) -> dict[str, str]:
    """Only those that are known before the pod exists: no hashes, no identifiers, no names of a CronJob's jobs."""
    if kind == "StatefulSet":
        return {"statefulset.kubernetes.io/pod-name": f"{name}-{number}", "apps.kubernetes.io/pod-index": str(number)}
    if kind == "Job" and document.child("spec").child("manualSelector").data is not True:
        return {"job-name": name, "batch.kubernetes.io/job-name": name}
    return {}


def _refuse_mismatch(document: Field, template: Field, labels: Mapping[str, str]) -> None:
    selector = document.child("spec").child("selector")
    if not selector.given:
        selector.refuse("required: the labels by which the workload selects its pods")
    elif not read_selector(selector).matches(labels):
        labels_field = template.child("metadata").child("labels")
        labels_field.refuse("spec.selector does not match the pod's labels")


def _replicas(document: Field) -> int:
    count = document.child("spec").child("replicas").integer(lambda n: "may not be negative" if n < 0 else None)
    return 1 if count is None else count


def _ports(spec: Field) -> tuple[PodPort, ...]:
    """The ports declared by containers, including init containers that keep running (sidecars)."""
    containers = list(spec.child("containers").items())
    containers += [
        entry for entry in spec.child("initContainers").items() if entry.child("restartPolicy").data == "Always"
    ]
    ports = []
    for entry in (port for container in containers for port in container.child("ports").items()):
        number_field = entry.child("containerPort")
        if not number_field.given:
            number_field.refuse("required")
        number = number_field.integer(port_number_fault)
        name = entry.child("name").unless_empty().text(port_name_fault)
        protocol = entry.child("protocol").unless_empty().choice(list(Protocol)) or Protocol.TCP
        if number is not None:
            ports.append(PodPort(number, Protocol(protocol), name))
    return tuple(dict.fromkeys(ports))


def _addresses(document: Field) -> tuple[str, ...]:
    """The pod's addresses, if the manifest was exported from a running cluster."""
    status = document.child("status")
    fields = [entry.child("ip") for entry in status.child("podIPs").items()] or [status.child("podIP")]
    return tuple(text for text in (each.text(_address_fault) for each in fields) if text)


def _address_fault(text: str) -> str | None:
    try:
        if text:
            ipaddress.ip_address(text)
    except ValueError:
        return "expected an IP address"
    return None
