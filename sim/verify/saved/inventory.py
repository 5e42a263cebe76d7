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
from sim.servers.container import Container, FieldPath
from sim.servers.login import Credentials
from sim.topology.marked_yaml import Plain
from sim.topology.object_id import ObjectId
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
    known: dict[tuple[ObjectId, FieldPath], Place] = field(default_factory=dict)

    def __call__(self, which: ObjectId, path: FieldPath) -> Place:
        if self.ask is not None and (which, path) not in self.known:
            self.known[which, path] = self.ask(which, path)
        above = ((which, path[:length]) for length in range(len(path), -1, -1))
        return next((self.known[each] for each in above if each in self.known), NOWHERE)


def reduced(inventory: Inventory, places: Places) -> Inventory:
    return replace(from_document(to_document(inventory, Places())), locator=places)


def to_document(inventory: Inventory, places: Places) -> _Document:
    """Workloads and Services are written once, and named by their position elsewhere."""
    workloads = [*inventory.workloads, *(each.workload for each in inventory.operated)]
    workload_at = {each.id: index for index, each in enumerate(workloads)}
    service_at = {each.id: index for index, each in enumerate(inventory.services)}

    def server(found: Server) -> _Document:
        services = [service_at[each.id] for each in found.services]
        container = found.workload.containers.index(found.container)
        return _own(
            found, workload=workload_at[found.workload.id], container=container, services=services, credentials={}
        )

    def host(found: HostReference) -> _Document:
        service = service_at[found.service.id] if found.service else None
        return _own(found, workload=workload_at[found.workload.id], service=service, host=_shown(found, inventory))

    return {
        "objects": [
            [msgspec.to_builtins(known), _part(data, _OF_OBJECTS)] for known, data in inventory.objects.items()
        ],
        "workloads": list(map(_workload, workloads)),
        "services": [
            _own(each, workloads=[workload_at[one.id] for one in each.workloads]) for each in inventory.services
        ],
        "servers": list(map(server, inventory.servers)),
        "operated": list(map(server, inventory.operated)),
        "hosts": list(map(host, inventory.hosts)),
        "places": msgspec.to_builtins([[*key, place] for key, place in places.known.items()]),
    }


def from_document(document: _Document) -> Inventory:
    """Raises what a wrong document causes: LookupError, TypeError or msgspec.ValidationError."""
    workloads = [
        _made(Workload, each, spec=each["spec"], containers=tuple(map(_container, each["containers"])))
        for each in document["workloads"]
    ]
    services = tuple(
        _made(Service, each, workloads=tuple(workloads[index] for index in each["workloads"]))
        for each in document["services"]
    )

    def server(written: _Document) -> Server:
        workload, leading = workloads[written["workload"]], tuple(services[index] for index in written["services"])
        container = workload.containers[written["container"]]
        return _made(
            Server, written, workload=workload, container=container, services=leading, credentials=Credentials()
        )

    def host(written: _Document) -> HostReference:
        service = None if written["service"] is None else services[written["service"]]
        return _made(HostReference, written, workload=workloads[written["workload"]], service=service)

    places = msgspec.convert(document["places"], list[tuple[ObjectId, FieldPath, Place]])
    return Inventory(
        objects={msgspec.convert(known, ObjectId): data for known, data in document["objects"]},
        workloads=tuple(workloads[: len(workloads) - len(document["operated"])]),
        services=services,
        servers=tuple(map(server, document["servers"])),
        hosts=tuple(map(host, document["hosts"])),
        secrets=frozenset(),
        locator=Places(known={(known, path): place for known, path, place in places}),
        operated=tuple(map(server, document["operated"])),
    )


def _workload(workload: Workload) -> _Document:
    def container(found: Container) -> _Document:
        spec = _part(found.spec, _OF_CONTAINERS) | {"env": _names(found.spec.get("env"))}
        return _own(found, spec=spec, ports=list(found.ports.items()), variables={}, words=[], files={})

    spec = _part(workload.spec, [("restartPolicy",)]) | {"volumes": _names(workload.spec.get("volumes"))}
    return _own(workload, spec=spec, labels={}, containers=list(map(container, workload.containers)))


def _container(written: _Document) -> Container:
    return _made(Container, written, spec=written["spec"], ports=dict(written["ports"]))


def _shown(host: HostReference, inventory: Inventory) -> str:
    """Of a name from a Secret, only the labels that the manifests show anyway, and which Service it resembles."""
    if host.source is None or host.source.kind != "Secret":
        return host.host
    public = {"svc", "cluster", "local", *(name for each in inventory.objects for name in (each.name, each.created_in))}

    def masked(label: str) -> str:
        return "-".join(filter(None, (similar_service(label, inventory), _MASK)))

    return ".".join(label if label in public else masked(label) for label in host.host.split("."))


def _part(data: Mapping[str, Plain], paths: Iterable[tuple[str, ...]]) -> _Document:
    kept: _Document = {}
    for *above, key in paths:
        if (value := at(data, *above, key)) is not None:
            inner = kept
            for each in above:
                inner = inner.setdefault(each, {})
            inner[key] = value
    return kept


def _names(listed: Plain) -> list[Plain]:
    return [{"name": at(each, "name")} for each in entries(listed)]


def _own(found: Any, **instead: object) -> _Document:
    """Every field of a dataclass, so that a new one is stored without being named here."""
    plain = {each.name: getattr(found, each.name) for each in fields(found) if each.name not in instead}
    return {**msgspec.to_builtins(plain), **instead}


def _made(kind: type[_T], written: _Document, **instead: Any) -> _T:
    """A field that an earlier version did not write has its default."""
    types = _types_of(kind)
    names = (types.keys() & written.keys()) - instead.keys()
    return kind(**{name: msgspec.convert(written[name], types[name]) for name in names}, **instead)
