"""What the stand-ins for operators leave out of the custom resources, by the workloads that may miss it. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from sim.cluster.operators import certificates, rabbitmq_objects
from sim.manifests.audit.pod_references import required_by
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import mapping
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

_HONOURED = {"RabbitmqCluster": rabbitmq_objects.HONOURED_FIELDS, "Certificate": certificates.HONOURED_FIELDS}
"""The other stand-ins make nothing that a workload of the manifests runs with."""


def ignored_fields(inventory: Inventory, *, real_groups: Collection[str]) -> dict[ObjectId, list[str]]:
    """``real_groups``: the API groups whose own operator runs."""
    ignored: dict[ObjectId, list[str]] = {}
    for resource, body in inventory.objects.items():
        spec = body.get("spec")
        if resource.group in real_groups:
            continue
        if resource.kind in _HONOURED:
            paths = _fields_beyond(_HONOURED[resource.kind], spec)
            fields = [f"spec.{path} of {resource.kind} {resource.name}" for path in paths]
        elif at(spec, "rabbitmqClusterReference"):  # a user, a queue or a policy, for the topology operator
            fields = [f"{resource.kind} {resource.name}"]
        else:
            continue
        for workload in inventory.workloads:
            if fields and _depends_on(workload, resource, spec):
                ignored.setdefault(workload.id, []).extend(fields)
    return ignored


def _fields_beyond(honoured: Collection[str], value: Plain, parent: str = "") -> Iterator[str]:
    for key, inner in mapping(value).items():
        path = f"{parent}{key}"
        if any(field.startswith(f"{path}.") for field in honoured):
            yield from _fields_beyond(honoured, inner, f"{path}.")
        elif path not in honoured and inner:
            yield path


def _depends_on(workload: Workload, resource: ObjectId, spec: Plain) -> bool:
    if cluster := at(spec, "rabbitmqClusterReference", "name"):
        return (workload.id.kind, workload.name) == ("RabbitmqCluster", cluster)
    if secret := at(spec, "secretName"):
        return workload.namespace == resource.created_in and any(each.name == secret for each in required_by(workload))
    return workload.id == resource
