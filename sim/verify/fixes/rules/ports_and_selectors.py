"""Wrong ports and selectors, where only one can have been meant."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sim.manifests.audit.rules.probes import PROBES
from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.model import Service, Workload
from sim.servers.discovered.container import Container, FieldPath
from sim.verify.checks.starts.service_ports import port_aspect
from sim.verify.fixes.change import NO_RISK, Change, Edit, Finding, NoPatchError, Verb, listed_at, value_at
from sim.verify.fixes.yaml_editor import flow

_SELECTOR = ("spec", "selector")
_SIDE_PORT = re.compile(r"metric|prom|exporter|admin|manag|mgmt|health|status|debug|jmx|prof")
"""In the name of a port that is not for the application's clients."""


def declared_port(finding: Finding) -> Change:
    return service_port(finding) if finding.object_id.kind == "Service" else probe_port(finding)


def service_port(finding: Finding) -> Change:
    """Points each targetPort that no container declares to the one declared port that can have been meant.

    A program may listen on a number that it does not declare, so a number stays unless it is known to be dead.
    """
    containers = _running_containers(_service(finding))
    declared = {number: name for container in containers for number, name in container.ports.items()}
    probed = {port for container in containers for _, port in _probed(container)}
    ports = listed_at(finding.data, ("spec", "ports"))
    edits = []
    for path, port in ports:
        target = _target_of(port)
        if target in declared or target in declared.values():
            continue
        if isinstance(target, int) and (target in probed or not _is_dead(finding, port)):
            continue
        candidates = _candidates_for(port, declared, ports)
        edits.append(finding.set((*path, "targetPort"), _the_one(candidates, target, "targetPort")))
    if not edits or _share_a_value(edits):
        raise NoPatchError(finding.result.fix)
    return Change("Point Services to the port that their pods declare", tuple(edits), risk=NO_RISK)


def _is_dead(finding: Finding, port: Mapping[str, Any]) -> bool:
    """Whether step 3 has seen that the real application does not listen behind this port of the Service."""
    failure = finding.start_failure
    return failure is not None and failure.aspect == port_aspect(port["port"])


def _running_containers(service: Service) -> list[Container]:
    return [container for workload in service.workloads for container in workload.containers if not container.init]


def _target_of(port: Mapping[str, Any]) -> Any:
    return port.get("targetPort") or port.get("port")


def _candidates_for(
    port: Mapping[str, Any], declared: Mapping[int, str], ports: Sequence[tuple[FieldPath, Mapping[str, Any]]]
) -> dict[int, str]:
    """The declared ports that none of the Service's ``ports`` targets; if some have its number or name, only those."""
    targets = {_target_of(sibling) for _, sibling in ports}
    free = {number: name for number, name in declared.items() if targets.isdisjoint((number, name))}
    alike = {number: name for number, name in free.items() if number == port.get("port") or name == port.get("name")}
    if alike or _SIDE_PORT.search(str(port.get("name"))):
        return alike
    return {number: name for number, name in free.items() if not _SIDE_PORT.search(name)}


def _share_a_value(edits: Sequence[Edit]) -> bool:
    return len({str(edit.value) for edit in edits}) < len(edits)


def probe_port(finding: Finding) -> Change:
    """Points each probe of a port that nothing declares to its container's only port.

    A number may be an undeclared management port, so it stays unless step 3 has seen that the pod does not start.
    """
    workload = finding.workload
    numbers = {number for container in workload.containers for number in container.ports}
    served = _served_ports(finding, workload)
    edits = []
    for container in workload.containers:
        for path, port in _probed(container):
            is_declared = port in numbers or port in container.ports.values()
            may_listen = isinstance(port, int) and (port in served or finding.start_failure is None)
            if not is_declared and not may_listen:
                edits.append(finding.set(path, _the_one(container.ports, port, "the probe's port")))
    if not edits:
        raise NoPatchError(finding.result.fix)
    title = "Probe the port that the container declares"
    if finding.start_failure:
        return Change(title, tuple(edits), risk="the port is a guess", also_fixes=(finding.start_failure,))
    if all("livenessProbe" in edit.path for edit in edits):
        return Change(title, tuple(edits), risk="a liveness probe that has never run would begin to restart pods")
    return Change(title, tuple(edits), risk=NO_RISK)


def _served_ports(finding: Finding, workload: Workload) -> set[object]:
    services = (service for service in finding.inventory.services if workload in service.workloads)
    return {port.target for service in services for port in service.ports}


def backend_port(finding: Finding) -> Change:
    """Points each backend of a route to a port that its Service has."""
    namespace = finding.object_id.created_in
    services = {
        service.id.name: service for service in finding.inventory.services if service.id.created_in == namespace
    }
    edits: list[Edit] = []
    for path, backend in _backends(finding.data, ()):
        service = services.get(backend["name"])
        if service is not None and not backend.get("namespace"):
            edits += _backend_edits(finding, (*path, "port"), backend["port"], service)
    return Change("Route to the port that the Service has", tuple(edits), risk=NO_RISK)


def _backend_edits(finding: Finding, path: FieldPath, written: Any, service: Service) -> Iterator[Edit]:
    """Corrects one backend's port. An Ingress writes it as a mapping, other routes as a number or a name."""
    is_mapping = isinstance(written, dict)
    requested = (written.get("number") or written.get("name")) if is_mapping else written
    if any(requested in (port.number, port.name) for port in service.ports):
        return
    candidates = [port for port in service.ports if port.target == requested] or service.ports
    number = _the_one({port.number: "" for port in candidates}, requested, f"the port of {service.id.name}")
    if is_mapping:
        yield from finding.turn_into(path, {"number": number})
    else:
        yield finding.set(path, number)


def service_selector(finding: Finding) -> Change:
    wanted = value_at(finding.data, _SELECTOR) or {}
    edits = tuple(finding.turn_into(_SELECTOR, labels_of(meant_workload(finding, wanted), finding, wanted)))
    if not finding.result.severity.is_error:  # its pods may come from elsewhere
        raise NoPatchError(finding.result.fix)
    if all(edit.verb is Verb.REMOVE for edit in edits):
        raise NoPatchError(f"If a controller labels the pods at run time, accept this finding. {finding.result.fix}")
    return Change("Let Services select their workload's pods", edits, risk=NO_RISK)


def select_primary(finding: Finding) -> Change:
    """Lets a Service select the first pod, where the manifests fix it as the primary and nothing promotes another."""
    service = _service(finding)
    for cluster in clusters_of(finding.inventory):
        workload = cluster.server.workload
        is_fixed = not cluster.watchers and not cluster.manages_itself
        first = f"{workload.name}-0"
        if service.workloads == (workload,) and is_fixed and not service.headless and first in cluster.text:
            edit = Edit(finding.object_id, Verb.SET, (*_SELECTOR, "statefulset.kubernetes.io/pod-name"), first)
            cost = "Reads through it go to the primary, too."
            return Change("Send writes to the primary alone", (edit,), cost, risk="one pod would get all the load")
    raise NoPatchError(finding.result.fix)


def meant_workload(finding: Finding, wanted: Mapping[str, Any]) -> Workload:
    """The workload that a wrong selector was meant for. Raises NoPatchError unless only one can be.

    That is the one of the object's name, or one whose name is among the ``wanted`` labels or starts the object's.
    """
    name = finding.object_id.name
    neighbours = [
        workload
        for workload in finding.inventory.workloads
        if workload.namespace == finding.object_id.created_in and not workload.runs_to_completion
    ]
    stems = [name.rpartition("-")[0]] if name.endswith(("-svc", "-service", "-pdb")) else []
    for names in ([name], list(wanted.values()), stems):
        matching = [workload for workload in neighbours if workload.name in names]
        if len(matching) == 1:
            return matching[0]
    choices = "; ".join(f"{workload.name}: {flow(labels_of(workload, finding, {}))}" for workload in neighbours[:5])
    raise NoPatchError(f"Remove it, or select the workload that was meant. {choices}".strip())


def labels_of(workload: Workload, finding: Finding, wanted: Mapping[str, Any]) -> dict[str, str]:
    """The labels by which a workload selects its own pods, and those of ``wanted`` that are right."""
    selecting = value_at(finding.inventory.objects.get(workload.id), (*_SELECTOR, "matchLabels")) or workload.labels
    return {key: value for key, value in wanted.items() if workload.labels.get(key) == value} | dict(selecting)


def _service(finding: Finding) -> Service:
    for service in finding.inventory.services:
        if service.id == finding.object_id:
            return service
    raise NoPatchError(finding.result.fix)


def _the_one(ports: Mapping[int, str], wrong: object, what: str) -> int | str:
    """The only one of the ports, by name if the wrong one was. Raises NoPatchError if there are none or several."""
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
    """The field and the value of each port that a probe checks on the container itself."""
    for probe in PROBES:
        for action in ("httpGet", "tcpSocket", "grpc"):
            check = value_at(container.spec, (probe, action)) or {}
            if check.get("port") and not check.get("host"):
                yield (*container.path, probe, action, "port"), check["port"]


def _backends(data: Any, path: FieldPath) -> Iterator[tuple[FieldPath, dict[str, Any]]]:
    """The backends with a name and a port in an Ingress, an IngressRoute or a route of the Gateway API."""
    if isinstance(data, list):
        for index, item in enumerate(data):
            yield from _backends(item, (*path, index))
    elif isinstance(data, dict):
        if {"service", "services", "backendRefs"}.intersection(path[-2:]) and "port" in data and "name" in data:
            yield path, data
        for key, value in data.items():
            yield from _backends(value, (*path, key))
