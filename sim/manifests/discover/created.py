"""Takes what a running operator has created for a custom resource as workloads, Services and servers."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.manifests.discover.containers import ReferencedObjects, at, read_containers
from sim.manifests.discover.model import Server, Service, Workload
from sim.manifests.discover.operated import operator_of
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import labels, mapping
from sim.servers.discovered.container import FieldPath, Value
from sim.servers.discovered.login import Credentials
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId


@dataclass(frozen=True, slots=True)
class Created:
    """What belongs to one custom resource, as the API server has it.

    ``objects`` are its controllers, Services, ConfigMaps and Secrets. ``pods`` are by their controller, which may be
    the resource itself.
    """

    resource: ObjectId
    objects: Objects = field(repr=False)
    pods: Mapping[ObjectId, Sequence[Mapping[str, Plain]]] = field(repr=False)


def with_created_workloads(
    workloads: Iterable[Workload], created: Sequence[Created], sources: ReferencedObjects
) -> Iterator[Workload]:
    """Each with its custom resource if it has one, and then a workload for each resource's bare pods."""
    resources = {controller: operand.resource for operand in created for controller in operand.pods}
    for workload in workloads:
        yield replace(workload, created_for=resources.get(workload.id))
    for made in created:
        if pods := made.pods.get(made.resource):
            spec = mapping(pods[0].get("spec"))
            path = ("spec",)
            shared = set.intersection(*(set(_labels_of(pod).items()) for pod in pods))
            containers = tuple(read_containers(made.resource.created_in, spec, path, None, sources))
            yield Workload(
                id=made.resource,
                replicas=len(pods),
                labels=dict(sorted(shared)),
                containers=containers,
                spec=spec,
                path=path,
                created_for=made.resource,
            )


def with_created_backends(
    service: Service, objects: Objects, workloads: Sequence[Workload], created: Sequence[Created]
) -> Service:
    """Returns the Service with the workloads of which it selects only some pods.

    An operator moves a label to the primary.
    """
    wanted = labels(at(objects.get(service.id, {}), "spec", "selector")).items()
    selected = set()
    for operand in created:
        for controller, pods in operand.pods.items():
            is_beside = controller.created_in == service.id.created_in
            if is_beside and wanted and any(wanted <= _labels_of(pod).items() for pod in pods):
                selected.add(controller)
    selected |= {workload.id for workload in service.workloads}
    return replace(service, workloads=tuple(workload for workload in workloads if workload.id in selected))


def as_its_operator_runs_it(server: Server, objects: Objects, sources: ReferencedObjects) -> Server:
    """Returns the server with the account and the Service for writes that sim's record of its operator names."""
    resource = server.workload.created_for
    if resource is None or (operator := operator_of(resource)) is None:
        return server
    if account := next(iter(operator.accounts(resource.name, objects[resource].get("spec"))), None):
        password = sources.value(resource.created_in, "Secret", account.secret, "password")
        server = replace(server, credentials=Credentials(Value(account.user), password, Value(account.database)))
    for service in server.services if operator.write_service_suffix else ():
        if service.id.name == resource.name + operator.write_service_suffix:
            others = (other for other in server.services if other is not service)
            return replace(server, services=(service, *others), has_write_service=True)
    return server


def as_written(created: Sequence[Created], object_id: ObjectId, path: FieldPath) -> tuple[ObjectId, FieldPath]:
    """The object and field of the manifests that stand for a field of a created object; else the same."""
    for operand in created:
        if object_id in operand.objects or object_id in operand.pods:
            operator = operator_of(operand.resource)
            if path == ("spec", "replicas"):
                return operand.resource, ("spec", *operator.replicas.split(".")) if operator else path
            return operand.resource, ()
    return object_id, path


def _labels_of(pod: Mapping[str, Plain]) -> Mapping[str, str]:
    return labels(at(pod, "metadata", "labels"))
