"""Recognises a server by its container's image, ports, variables and volumes, and by its pod's labels and name."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath

from sim.servers.discovered.container import Container, parse_image, text_of
from sim.servers.discovered.store import Store
from sim.servers.stores import STORES

# Programs that are named after a server, and often listen on its port, without being one.
COMPANIONS = frozenset(
    {"exporter", "operator", "proxy", "proxysql", "haproxy", "router", "sentinel", "commander", "insight"}
    | {"admin", "client", "cli", "mc", "backup", "console", "ui", "pgbouncer", "pgpool", "pgcat", "maxscale"}
)
_NAMING_LABELS = ("app.kubernetes.io/name", "app", "name", "service", "component", "app.kubernetes.io/component")
_STARTS_ANY_SERVER = r"entrypoint|run\.sh|start[\w-]*\.sh"
_IDLING = ("sleep", "tail")


@dataclass(frozen=True, slots=True)
class Recognition:
    """The kind of server that a container runs.

    ``by`` is the evidence: ``image mysql:8.0``. ``by_image``: the image's name alone tells it.
    """

    store: Store
    by: str
    by_image: bool = False


def recognize(container: Container, labels: Mapping[str, str] | None = None, name: str = "") -> Recognition | None:
    """Which server a container is, if any. A server's image also carries its clients, and those are none."""
    found = _by_image(container) or _by_signs(container, labels or {}, name)
    return None if found is None or _runs_something_else(container, found.store) else found


def _by_image(container: Container) -> Recognition | None:
    image_name = parse_image(container.image).name.lower()
    store = next((store for store in STORES.values() if image_name in store.images), None)
    return Recognition(store, f"image {container.image}", by_image=True) if store else None


def _by_signs(container: Container, labels: Mapping[str, str], name: str) -> Recognition | None:
    """An image of another name needs two signs, or a port on which nothing else listens."""
    in_image = _words(parse_image(container.image).name)
    if COMPANIONS & in_image:
        return None
    naming = {f"image {container.image}": in_image}
    naming |= {f"label {key}={labels[key]}": _words(labels[key]) for key in _NAMING_LABELS if key in labels}
    naming[f"name {name}"] = _words(name)
    for store in STORES.values():
        named = [by for by, words in naming.items() if words.intersection(store.images)]
        if by := _two_signs(container, store, named):
            return Recognition(store, by)
    alone = (store for store in STORES.values() if store.port_suffices and set(container.ports) == {store.port})
    return next((Recognition(store, f"port {store.port}") for store in alone), None)


def _two_signs(container: Container, store: Store, named: Sequence[str]) -> str:
    """Says which two signs show that it is this store; empty without them.

    ``named``: the image, labels and name that mention the store, in that order.
    """
    marked = [f"variable {mark}" for mark in store.marks if container.variable(mark)]
    volume = [f"a volume at {path}" for path in filter(None, [_data_volume(container, store)])]
    if (store.ledger is None or store.names_its_clients) and container.ports.keys().isdisjoint(store.other_ports):
        named = ()  # a client may be named after it, and nothing that sim tries would show the mistake
    if store.port in container.ports and (signs := (*named, *marked, *volume)):
        return f"port {store.port} and {signs[0]}"
    if marked and volume:
        return f"{marked[0]} and {volume[0]}"
    if store.port_suffices and not container.ports and len(named) > 1 and named[0].startswith("image"):
        return f"{named[0]} and {named[1]}"
    return ""


def _data_volume(container: Container, store: Store) -> str:
    """Returns the mount at the store's data directory, but not one at /data, where any program may have one."""
    directory = store.data_directory(container)
    is_moved = store.data_directory_variable in container.variables
    if is_moved and (above := container.mount_over(directory.path)):
        return above.path
    own = {directory.path, directory.image_volume} - {"/data"}
    return next((mount.path for mount in container.mounts if mount.path in own), "")


def _runs_something_else(container: Container, store: Store) -> bool:
    program = PurePosixPath(text_of(container.words[0])).name if container.words else ""
    if program in (*store.tools, *_IDLING) or store.is_companion(container):
        return True
    starts_it = re.search("|".join(filter(None, (store.programs, _STARTS_ANY_SERVER))), container.command_line)
    return bool(container.spec.get("command")) and not container.ports and not starts_it


def _words(text: str) -> set[str]:
    return set(re.split(r"[^a-z0-9]+", text.lower()))
