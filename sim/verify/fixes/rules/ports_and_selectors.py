"""Wrong ports and selectors, where only one can have been meant."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sim.manifests.audit.rules.probes import PROBES
from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.model import Service, Workload
from sim.servers.container import Container, FieldPath
from sim.verify.fixes.change import Change, Edit, Finding, NoPatchError, Verb, listed_at, value_at
from sim.verify.fixes.yaml_editor import flow

_SELECTOR = ("spec", "selector")


def declared_port(found: Finding) -> Change:
    return service_port(found) if found.known.kind == "Service" else probe_port(found)


def service_port(found: Finding) -> Change:
    workloads = _service(found).workloads
    containers = [each for workload in workloads for each in workload.containers if not each.init]
    declared = {number: name for each in containers for number, name in each.ports.items()}
    ports = [(path, each, each.get("targetPort") or each.get("port")) for path, each in _ports(found)]
    probed = {port for each in containers for _, port in _probed(each)}
    used = {target for _, _, target in ports}
    free = {number: name for number, name in declared.items() if number not in used and name not in used}
    edits = []
    for path, port, target in ports:
        if target not in declared and target not in declared.values():
            alike = {n: name for n, name in free.items() if n == port.get("port") or name == port.get("name")}
            if isinstance(target, int) and target in probed:
                raise NoPatchError(f"Its probes use port {target}, too. If the application listens there, declare it.")
            edits.append(found.set((*path, "targetPort"), _the_one(alike or free, target, "targetPort")))
    if not edits or len({str(each.value) for each in edits}) < len(edits):
        raise NoPatchError(found.result.mend)
    return Change("Point Services to the port that their pods declare", tuple(edits))


def probe_port(found: Finding) -> Change:
    workload = found.workload
    numbers = {number for each in workload.containers for number in each.ports}
    served = {port.target for each in found.inventory.services if workload in each.workloads for port in each.ports}
    edits = []
    for container in workload.containers:
        for path, port in _probed(container):
            if port not in numbers and port not in container.ports.values():
                if isinstance(port, int) and port in served:
                    raise NoPatchError(
                        f"Its Service uses port {port}, too. If the application listens there, declare it."
                    )
                edits.append(found.set(path, _the_one(container.ports, port, "the probe's port")))
    return Change("Probe the port that the container declares", tuple(edits))


def backend_port(found: Finding) -> Change:
    services = {each.id.name: each for each in found.inventory.services if each.id.created_in == found.known.created_in}
    edits: list[Edit] = []
    for path, backend in _backends(found.data, ()):
        service, port = services.get(backend["name"]), backend["port"]
        given = port.get("number") or port.get("name") if isinstance(port, dict) else port
        if service is None or backend.get("namespace") or any(given in (p.number, p.name) for p in service.ports):
            continue
        ports = [each for each in service.ports if each.target == given] or service.ports
        number = _the_one({each.number: "" for each in ports}, given, f"the port of {service.id.name}")
        is_nested = isinstance(port, dict)
        edits += (
            found.turn_into((*path, "port"), {"number": number}) if is_nested else [found.set((*path, "port"), number)]
        )
    return Change("Route to the port that the Service has", tuple(edits))


def service_selector(found: Finding) -> Change:
    wanted = value_at(found.data, _SELECTOR) or {}
    edits = found.turn_into(_SELECTOR, labels_of(meant_workload(found, wanted), found, wanted))
    return Change("Let Services select their workload's pods", tuple(edits))


def select_primary(found: Finding) -> Change:
    """Only where the manifests fix the first pod as the primary, and nothing promotes another."""
    service = _service(found)
    for cluster in clusters_of(found.inventory):
        workload, is_fixed = cluster.server.workload, not cluster.watchers and not cluster.manages_itself
        first = f"{workload.name}-0"
        if service.workloads == (workload,) and is_fixed and not service.headless and first in cluster.text:
            edit = Edit(found.known, Verb.SET, (*_SELECTOR, "statefulset.kubernetes.io/pod-name"), first)
            return Change("Send writes to the primary alone", (edit,), "Reads through it go to the primary, too.")
    raise NoPatchError(found.result.mend)


def meant_workload(found: Finding, wanted: Mapping[str, Any]) -> Workload:
    """The one of its name, or else the only one whose name it has among its labels or at the start of its own."""
    near = [e for e in found.inventory.workloads if e.namespace == found.known.created_in and not e.runs_to_completion]
    name = found.known.name
    for alike in (
        [each for each in near if each.name == name],
        [each for each in near if each.name in wanted.values()],
        [each for each in near if name.rpartition("-")[0] == each.name and name.endswith(("-svc", "-service", "-pdb"))],
    ):
        if len(alike) == 1:
            return alike[0]
    choices = "; ".join(f"{each.name}: {flow(labels_of(each, found, {}))}" for each in near[:5])
    raise NoPatchError(f"Remove it, or select the workload that was meant. {choices}".strip())


def labels_of(workload: Workload, found: Finding, wanted: Mapping[str, Any]) -> dict[str, str]:
    """Those by which it selects its own pods, and those of ``wanted`` that are right."""
    own = value_at(found.inventory.objects.get(workload.id), (*_SELECTOR, "matchLabels")) or workload.labels
    return {key: value for key, value in wanted.items() if workload.labels.get(key) == value} | dict(own)


def _service(found: Finding) -> Service:
    for each in found.inventory.services:
        if each.id == found.known:
            return each
    raise NoPatchError(found.result.mend)


def _ports(found: Finding) -> Sequence[tuple[FieldPath, dict[str, Any]]]:
    return listed_at(found.data, ("spec", "ports"))


def _the_one(ports: Mapping[int, str], wrong: object, what: str) -> int | str:
    """By name if the wrong one was."""
    if not ports:
        raise NoPatchError(
            f"If the application listens on port {wrong}, declare it. If not, correct {what} or remove it."
        )
    if len(ports) > 1:
        listed = ", ".join(f"{number} ({name})" if name else str(number) for number, name in ports.items())
        raise NoPatchError(f"Set {what} to the one that was meant in place of {wrong}: {listed}.")
    ((number, name),) = ports.items()
    return name if name and isinstance(wrong, str) else number


def _probed(container: Container) -> Iterator[tuple[FieldPath, Any]]:
    for probe in PROBES:
        for action in ("httpGet", "tcpSocket", "grpc"):
            check = value_at(container.spec, (probe, action)) or {}
            if check.get("port") and not check.get("host"):
                yield (*container.path, probe, action, "port"), check["port"]


def _backends(data: Any, path: FieldPath) -> Iterator[tuple[FieldPath, dict[str, Any]]]:
    """Of an Ingress, an IngressRoute or a route of the Gateway API."""
    if isinstance(data, dict) and {"service", "services", "backendRefs"}.intersection(path[-2:]) and "port" in data:
        yield from [(path, data)] * ("name" in data)
    members = data.items() if isinstance(data, dict) else enumerate(data) if isinstance(data, list) else ()
    for key, each in members:
        yield from _backends(each, (*path, key))
