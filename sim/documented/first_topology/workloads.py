"""Reads the workloads that discovery found in manifests. Of a pod's containers the first counts."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from sim.manifests.compose.part import PlatformPart, Variable
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import amount, entries, mapping
from sim.servers.discovered.container import Container
from sim.servers.discovered.login import Credentials
from sim.servers.stores import OPERANDS
from sim.support.marked_yaml import Plain
from sim.support.quantities import parse_memory_bytes

MIGRATES = "migrat"
"""In the name or the command of a container that migrates a database."""


def read_workloads(inventory: Inventory) -> list[PlatformPart]:
    found = (_part(inventory, workload) for workload in inventory.workloads)
    return list({part.name: part for part in found if part}.values())


def _part(inventory: Inventory, workload: Workload) -> PlatformPart | None:
    server = next((server for server in inventory.servers if server.workload.id == workload.id), None)
    main = [container for container in workload.containers if not container.init]
    if not main:
        return None
    container = server.container if server else main[0]
    place = inventory.locate(workload.id)
    services = [service for service in inventory.services if service.leads_to(workload)]
    targets = [port.target_in(workload) for service in services for port in service.ports if port.name != "metrics"]
    readiness, probed = _readiness(container)
    declared = [number for number, name in container.ports.items() if name != "metrics"]
    migrating = [
        container
        for container in workload.containers
        if container.init and MIGRATES in " ".join((container.name, *_line(container)))
    ]
    migration = migrating[0] if migrating and migrating[0].image == container.image else None
    return PlatformPart(
        workload.name,
        f"{Path(place.file).name}:{place.line}",
        container.image,
        command=_words(container.spec.get("command")),
        args=_words(container.spec.get("args")),
        variables={name: Variable(value.text, value.from_secret) for name, value in container.variables.items()},
        ports=tuple(dict.fromkeys(port for port in (probed, *targets, *declared) if port and 0 < port < 2**16)),
        hosts=tuple(service.id.name for service in services),
        readiness=readiness,
        migration=_line(migration) if migration else (),
        memory_bytes=_memory_bytes(container),
        runs_once=workload.runs_to_completion,
        not_taken=tuple(_not_taken(inventory, workload, container, None if server else migration)),
        kind=server.store.section if server else None,
        credentials=server.credentials if server else Credentials(),
    )


def _not_taken(
    inventory: Inventory, workload: Workload, container: Container, migration: Container | None
) -> Iterator[str]:
    """What it has that a topology cannot say."""
    if others := [other.name for other in workload.containers if other not in (container, migration)]:
        yield f"further containers ({', '.join(others)})"
    if paths := [mount.path for mount in container.mounts if mount.kind != "emptyDir"]:
        yield f"volumes ({', '.join(paths)})"
    if container.files:
        yield f"files ({', '.join(container.files)})"
    if container.spec.get("lifecycle"):
        yield "lifecycle hooks"
    for source in entries(container.spec.get("envFrom")):
        kind, key = ("Secret", "secretRef") if at(source, "secretRef") else ("ConfigMap", "configMapRef")
        name = at(source, key, "name")
        if not any((found.created_in, found.name) == (workload.namespace, name) for found, _ in inventory.of(kind)):
            yield f"variables from the {kind} {name}"
    if workload.id.kind in OPERANDS:
        yield f"{workload.id.kind} fields ({', '.join(mapping(inventory.objects[workload.id].get('spec')))})"
    for other in inventory.workloads:
        if other.name == workload.name and other.id != workload.id:
            yield f"namesake {other.id}, with all its settings"


def _words(given: Plain) -> tuple[str, ...]:
    return tuple(map(str, entries(given)))


def _line(container: Container) -> tuple[str, ...]:
    return (*_words(container.spec.get("command")), *_words(container.spec.get("args")))


def _readiness(container: Container) -> tuple[dict[str, str | int | list[str]], int | None]:
    """(the topology's readiness, the port that it asks). A probe by TCP is the topology's default."""
    probe = mapping(container.spec.get("readinessProbe") or container.spec.get("livenessProbe"))
    if command := _words(at(probe, "exec", "command")):
        return {"command": list(command)}, None
    http = mapping(probe.get("httpGet"))
    given = (http or mapping(probe.get("tcpSocket"))).get("port")
    of_that_name = (number for number, name in container.ports.items() if name == given)
    port = given if isinstance(given, int) else next(of_that_name, None)
    path = "/" + str(http.get("path") or "").lstrip("/")
    return ({"httpPath": path} if http and port else {}), port


def _memory_bytes(container: Container) -> int | None:
    limit = at(container.spec, "resources", "limits", "memory")
    with suppress(ValueError):
        return parse_memory_bytes(amount(limit))
    return None
