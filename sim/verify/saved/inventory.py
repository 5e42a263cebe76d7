"""The part of an inventory that the live checks read. It can be stored: it has no variable's value, command or file.

A run judges from this part too, so ``sim judge`` comes to the same results.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, fields, replace
from functools import cache
from typing import Any, TypeVar, get_type_hints

import msgspec

from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory, Locator
from sim.manifests.discover.model import HostReference, Server, Service, Workload
from sim.manifests.read.values import entries
from sim.result import NOWHERE, Place
from sim.servers.discovered.container import Container, FieldPath
from sim.servers.discovered.login import Credentials
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.verify.checks.isolated.host_names import similar_service

_OF_OBJECTS = (("spec", "target", "name"), ("spec", "secretName"))
_OF_CONTAINERS = (("securityContext", "privileged"), ("resources", "limits"))
_MASK = "redacted"
_Document = dict[str, Any]
_T = TypeVar("_T")
_types_of: Callable[[type], dict[str, Any]] = cache(get_type_hints)


@dataclass(slots=True)
class Places:
    """A locator that remembers its answers. Without ``ask`` it has only those, and gives the nearest one above."""

    ask: Locator | None = None
    by_field: dict[tuple[ObjectId, FieldPath], Place] = field(default_factory=dict)

    def __call__(self, object_id: ObjectId, path: FieldPath) -> Place:
        if self.ask is not None and (object_id, path) not in self.by_field:
            self.by_field[object_id, path] = self.ask(object_id, path)
        for length in range(len(path), -1, -1):
            if (object_id, path[:length]) in self.by_field:
                return self.by_field[object_id, path[:length]]
        return NOWHERE


def reduced(inventory: Inventory, places: Places) -> Inventory:
    """The inventory as it would be read back from a report, with ``places`` as its locator."""
    return replace(from_document(to_document(inventory, Places())), locator=places)


def to_document(inventory: Inventory, places: Places) -> _Document:
    """The inventory as data for JSON. Workloads and Services are written once, and named by their index elsewhere."""
    workloads = [*inventory.workloads, *(server.workload for server in inventory.operated)]
    workload_index = {workload.id: index for index, workload in enumerate(workloads)}
    service_index = {service.id: index for index, service in enumerate(inventory.services)}

    def write_service(service: Service) -> _Document:
        selected = [workload_index[workload.id] for workload in service.workloads]
        return _write_fields(service, workloads=selected, outside_names=[])  # one may come from a Secret

    def write_server(server: Server) -> _Document:
        return _write_fields(
            server,
            workload=workload_index[server.workload.id],
            container=server.workload.containers.index(server.container),
            services=[service_index[service.id] for service in server.services],
            credentials={},
        )

    def write_host(host: HostReference) -> _Document:
        return _write_fields(
            host,
            workload=workload_index[host.workload.id],
            service=service_index[host.service.id] if host.service else None,
            host=_redacted_host(host, inventory),
        )

    return {
        "objects": [
            [msgspec.to_builtins(object_id), _only_paths(data, _OF_OBJECTS)]
            for object_id, data in inventory.objects.items()
        ],
        "workloads": list(map(_write_workload, workloads)),
        "services": list(map(write_service, inventory.services)),
        "servers": list(map(write_server, inventory.servers)),
        "operated": list(map(write_server, inventory.operated)),
        "hosts": list(map(write_host, inventory.hosts)),
        "places": msgspec.to_builtins(
            [[object_id, path, place] for (object_id, path), place in places.by_field.items()]
        ),
    }


def from_document(document: _Document) -> Inventory:
    """Reads what ``to_document`` wrote. A wrong document raises LookupError, TypeError or msgspec.ValidationError."""
    workloads = list(map(_read_workload, document["workloads"]))

    def read_service(written: _Document) -> Service:
        return _read_fields(Service, written, workloads=tuple(workloads[index] for index in written["workloads"]))

    services = tuple(map(read_service, document["services"]))

    def read_server(written: _Document) -> Server:
        workload = workloads[written["workload"]]
        return _read_fields(
            Server,
            written,
            workload=workload,
            container=workload.containers[written["container"]],
            services=tuple(services[index] for index in written["services"]),
            credentials=Credentials(),
        )

    def read_host(written: _Document) -> HostReference:
        service = None if written["service"] is None else services[written["service"]]
        return _read_fields(HostReference, written, workload=workloads[written["workload"]], service=service)

    places = msgspec.convert(document["places"], list[tuple[ObjectId, FieldPath, Place]])
    return Inventory(
        objects={msgspec.convert(object_id, ObjectId): data for object_id, data in document["objects"]},
        workloads=tuple(workloads[: len(workloads) - len(document["operated"])]),
        services=services,
        servers=tuple(map(read_server, document["servers"])),
        hosts=tuple(map(read_host, document["hosts"])),
        secrets=frozenset(),
        locator=Places(by_field={(object_id, path): place for object_id, path, place in places}),
        operated=tuple(map(read_server, document["operated"])),
    )


def _write_workload(workload: Workload) -> _Document:
    spec = _only_paths(workload.spec, [("restartPolicy",)]) | {"volumes": _only_names(workload.spec.get("volumes"))}
    return _write_fields(workload, spec=spec, labels={}, containers=list(map(_write_container, workload.containers)))


def _read_workload(written: _Document) -> Workload:
    containers = tuple(map(_read_container, written["containers"]))
    return _read_fields(Workload, written, spec=written["spec"], containers=containers)


def _write_container(container: Container) -> _Document:
    spec = _only_paths(container.spec, _OF_CONTAINERS) | {"env": _only_names(container.spec.get("env"))}
    return _write_fields(container, spec=spec, ports=list(container.ports.items()), variables={}, words=[], files={})


def _read_container(written: _Document) -> Container:
    return _read_fields(Container, written, spec=written["spec"], ports=dict(written["ports"]))


def _redacted_host(host: HostReference, inventory: Inventory) -> str:
    """The host name to store.

    Of a name from a Secret, only the labels stay that the manifests show anyway, and which Service it resembles.
    """
    if host.source is None or host.source.kind != "Secret":
        return host.host
    public = {"svc", "cluster", "local"}
    for object_id in inventory.objects:
        public |= {object_id.name, object_id.created_in}

    def masked(label: str) -> str:
        similar = similar_service(label, inventory)
        return f"{similar}-{_MASK}" if similar else _MASK

    return ".".join(label if label in public else masked(label) for label in host.host.split("."))


def _only_paths(data: Mapping[str, Plain], paths: Iterable[tuple[str, ...]]) -> _Document:
    """A copy of the data that has only the values at these paths."""
    kept: _Document = {}
    for *parents, key in paths:
        if (value := at(data, *parents, key)) is not None:
            holder = kept
            for parent in parents:
                holder = holder.setdefault(parent, {})
            holder[key] = value
    return kept


def _only_names(listed: Plain) -> list[Plain]:
    return [{"name": at(entry, "name")} for entry in entries(listed)]


def _write_fields(instance: Any, **overrides: object) -> _Document:
    """Writes every field of a dataclass, so that a new one is stored without being named here."""
    names = [declared.name for declared in fields(instance) if declared.name not in overrides]
    return {**msgspec.to_builtins({name: getattr(instance, name) for name in names}), **overrides}


def _read_fields(kind: type[_T], written: _Document, **overrides: Any) -> _T:
    """Builds a dataclass from its written fields. One that an earlier version did not write has its default."""
    types = _types_of(kind)
    names = (types.keys() & written.keys()) - overrides.keys()
    return kind(**{name: msgspec.convert(written[name], types[name]) for name in names}, **overrides)
