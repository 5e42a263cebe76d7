"""The servers that operators make from custom resources. Only their number and their storage are known."""

from __future__ import annotations

from collections.abc import Iterator

from sim.manifests.discover.model import Server, Workload
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import mapping
from sim.servers.discovered.container import Container, FieldPath, Mount
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.operator import Operator
from sim.servers.discovered.store import Durability, Store
from sim.servers.stores import STORES
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

_OPERATORS = {
    (operator.group, operator.kind): (store, operator) for store in STORES.values() for operator in store.operators
}


def operator_of(resource: ObjectId | None) -> Operator | None:
    """The record of that kind of custom resource, if sim has one."""
    found = _OPERATORS.get((resource.group, resource.kind)) if resource else None
    return found[1] if found else None


def operated_servers(objects: Objects) -> Iterator[Server]:
    for known, data in objects.items():
        if found := _OPERATORS.get((known.group, known.kind)):
            yield _server(known, data.get("spec"), *found)


def _server(known: ObjectId, spec: Plain, store: Store, operator: Operator) -> Server:
    counts = [value for _, value in _fields(spec, operator.replicas) if isinstance(value, int)]
    ephemeral = _ephemeral(spec, operator)
    data = Mount("", "data", "emptyDir" if ephemeral else "persistentVolumeClaim")
    image = mapping(spec).get("image") or mapping(spec).get("imageName")
    container = Container(store.name, image if isinstance(image, str) else "", path=ephemeral or ("spec",))
    return Server(
        kind=store.kind,
        software=store.name,
        workload=Workload(
            id=known,
            replicas=sum(counts) if counts else 1,
            labels={},
            containers=(container,),
            spec={},
            path=container.path,
        ),
        container=container,
        port=store.port,
        services=(),
        credentials=Credentials(),
        data_path="its data directory",
        data=data,
        recognized_by=f"kind {known.kind} of {known.group}",
        durability=Durability(is_cache=store.often_a_cache and bool(ephemeral)),
        known_image=False,
        port_is_guess=True,
        data_path_is_guess=False,
        obstacle="its operator does not run here",
    )


def _ephemeral(spec: Plain, operator: Operator) -> FieldPath:
    """The field that says so; empty if its data is on PVCs."""
    if operator.persistent:
        return () if any(_fields(spec, operator.persistent)) else ("spec",)
    for sign in operator.ephemeral.split():
        dotted, _, wanted = sign.partition("=")
        for path, value in _fields(spec, dotted):
            if value == wanted if wanted else value is not False:
                return path
    return ()


def _fields(value: Plain, dotted: str, path: FieldPath = ("spec",)) -> Iterator[tuple[FieldPath, Plain]]:
    """What is at a dotted path, in each entry of the lists on the way."""
    key, _, rest = dotted.partition(".")
    if not dotted:
        yield path, value
    elif isinstance(value, list):
        for index, entry in enumerate(value):
            yield from _fields(entry, dotted, (*path, index))
    elif mapping(value).get(key) is not None:
        yield from _fields(mapping(value)[key], rest, (*path, key))
