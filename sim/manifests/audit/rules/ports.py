"""Finds ports that Services, routes, probes and monitors name, and that their targets do not have."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.audit.rules.probes import PROBES
from sim.manifests.audit.rules.services import backends, monitor_targets
from sim.manifests.discover.connections.spare_ports import is_spare
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.manifest_set import FieldPath
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

_LISTENS = re.compile(r"^PORT$|(?:HTTP|SERVER|APP|METRICS|HEALTH)\w*_PORT$|LISTEN|BIND|_URLS$", re.IGNORECASE)
_OF_INJECTED_SIDECARS = frozenset({"http-envoy-prom", "linkerd-admin", "dapr-metrics"})
_MIN_PORTS_OF_A_RANGE = 10
_USUAL_OF_A_SERVICE = frozenset({80, 443})
"""These reach the pod only because ``targetPort`` was forgotten."""


def _declared_ports(workload: Workload) -> dict[int, str]:
    return {
        number: name
        for container in workload.containers
        if not container.init
        for number, name in container.ports.items()
    }


def _names(workload: Workload) -> set[str]:
    """One number may have several names."""
    return {
        str(port.get("name")) for container in workload.containers for _, port in members(container.spec, (), "ports")
    }


def _probe_ports(workload: Workload) -> Iterator[tuple[FieldPath, str, Plain, set[str]]]:
    """Path, probe and port, with the names that the container gives its own ports."""
    for container in workload.containers:
        for probe in PROBES:
            for action in ("httpGet", "tcpSocket", "grpc") if probe in container.spec else ():
                port = at(container.spec, probe, action, "port")
                if port is not None and not at(container.spec, probe, action, "host"):
                    names = {str(port.get("name")) for _, port in members(container.spec, (), "ports")}
                    yield (*container.path, probe, action, "port"), probe, port, names


def _is_configured(workload: Workload, port: int) -> bool:
    """Whether a command, a variable or a mounted file sets this port: a program can listen without declaring it."""
    number = re.compile(rf"(?<![\w.]){port}(?![\w.])")
    for container in workload.containers:
        settings = [value for name, value in container.variables.items() if _LISTENS.search(name)]
        if any(number.search(value.text or "") for value in (*container.words, *settings, *container.files.values())):
            return True
    return False


def _targets(audited: Audited) -> Iterator[tuple[ObjectId, FieldPath, Plain, str]]:
    for known in audited.selecting:
        for path, port in members(audited.objects[known], (), "spec", "ports"):
            key = "targetPort" if port.get("targetPort") else "port"
            yield known, (*path, key), port.get(key), str(port.get("protocol") or "TCP")


def _describe_ports(ports: Sequence[object]) -> str:
    return ", ".join(map(str, ports)) or "unnamed ones"


def _service_port(audited: Audited) -> Iterator[Remark]:
    written = {template.id for template in audited.templates}
    for known, path, target, _ in _targets(audited):
        selected = audited.selecting[known][1]
        if not isinstance(target, str) or target.isdecimal() or not selected:
            continue
        if all(workload.id in written and target not in _names(workload) for workload in selected):
            service = audited.services[known.created_in, known.name]
            ports = (port for port in service.ports if port.target == target)
            is_unused = all(is_spare(port, service, selected, audited.inventory) for port in ports)
            message = f"targetPort {target}: no container of its pods has a port of that name"
            yield Remark(known, message, path, doubtful=is_unused, facts=Facts.about(target))


def _undeclared_ports(audited: Audited) -> Iterator[Remark]:
    written = {template.id for template in audited.templates if not template.runs_to_completion}
    for known, path, target, protocol in _targets(audited):
        for workload in (workload for workload in audited.selecting[known][1] if workload.id in written):
            ports = [port for container in workload.containers for _, port in members(container.spec, (), "ports")]
            protocols = {str(port.get("protocol") or "TCP") for port in ports if port.get("containerPort") == target}
            if protocols and protocol not in protocols:
                facts = Facts.about(workload.id, target, min(protocols), protocol)
                yield Remark(
                    known,
                    f"{workload.id} declares port {target} for {min(protocols)}, not {protocol}",
                    path,
                    facts=facts,
                )
            elif isinstance(target, int) and ports and not protocols and not _is_configured(workload, target):
                declared = _describe_ports(sorted(_declared_ports(workload)))
                facts = Facts.about(workload.id, target, *sorted(_declared_ports(workload)))
                message = f"no container of {workload.id} declares port {target}, only {declared}"
                is_mistake = _is_likely_wrong(target, workload, known, audited) and not _has_port_range(audited, known)
                yield Remark(known, message, path, facts=facts, expected=not is_mistake)
                break
    for workload in audited.templates:
        numbers = sorted(_declared_ports(workload))
        for path, probe, port, _ in _probe_ports(workload):
            if isinstance(port, int) and numbers and port not in numbers and not _is_configured(workload, port):
                message = f"{probe}: no container declares port {port}, only {_describe_ports(numbers)}"
                facts = Facts(probe=probe, ports=(port,), values=tuple(map(str, numbers)))
                yield Remark(workload.id, message, path, facts=facts)


def _is_likely_wrong(target: int, workload: Workload, service: ObjectId, audited: Audited) -> bool:
    """Declaring ports is optional, and the declared one is as often the wrong one. So it takes a second sign."""
    if audited.services[service.created_in, service.name].headless:
        return False  # its clients choose the port
    servers = [server for server in audited.inventory.servers if server.workload.id == workload.id]
    if servers and not any(server.port_is_guess for server in servers):
        return all(server.port != target for server in servers)
    probed = {port for _, _, port, _ in _probe_ports(workload) if isinstance(port, int | str)}
    if probed:
        return target not in probed
    return target in _USUAL_OF_A_SERVICE or any(_is_one_digit_off(target, port) for port in _declared_ports(workload))


def _is_one_digit_off(first: int, second: int) -> bool:
    """Also if the same digits are in another order."""
    one, other = str(first), str(second)
    if len(one) != len(other):
        return abs(len(one) - len(other)) == 1 and (one in other or other in one)
    return sorted(one) == sorted(other) or sum(a != b for a, b in zip(one, other, strict=True)) == 1


def _has_port_range(audited: Audited, service: ObjectId) -> bool:
    """Whether it lists a range, as for RTP or passive FTP. Nobody declares those one by one."""
    return len(audited.services[service.created_in, service.name].ports) >= _MIN_PORTS_OF_A_RANGE


def _probe_port(audited: Audited) -> Iterator[Remark]:
    for workload in audited.templates:
        for path, probe, port, names in _probe_ports(workload):
            if isinstance(port, str) and not port.isdecimal() and port not in names:
                message = f"{probe}: its container has no port named {port}"
                yield Remark(workload.id, message, path, facts=Facts(probe=probe, values=(port,)))


def _backend_port(audited: Audited) -> Iterator[Remark]:
    for backend in backends(audited):
        service = audited.services.get((backend.namespace, backend.name))
        if service is None or service.external_name or backend.port is None or service.id not in audited.objects:
            continue
        if not any(str(backend.port) in (str(port.number), port.name) for port in service.ports):
            ports = _describe_ports(
                [f"{port.number} ({port.name})" if port.name else port.number for port in service.ports]
            )
            facts = Facts.about(backend.name, backend.port, ports)
            yield Remark(
                backend.route,
                f"Service {backend.name} has no port {backend.port}, only {ports}",
                (*backend.path, "port"),
                facts=facts,
            )


def _monitor_port(audited: Audited) -> Iterator[Remark]:
    for known, data, selected in monitor_targets(audited):
        if not selected:
            continue
        if known.kind == "PodMonitor":
            names = {
                name
                for workload in selected
                for name in _names(audited.workloads[workload.created_in, workload.kind, workload.name])
            }
        else:
            names = {
                str(port.get("name"))
                for service in selected
                for _, port in members(audited.objects[service], (), "spec", "ports")
            }
        endpoints = list(
            members(data, (), "spec", "podMetricsEndpoints" if known.kind == "PodMonitor" else "endpoints")
        )
        wrong = [
            (path, endpoint["port"])
            for path, endpoint in endpoints
            if endpoint.get("port") and str(endpoint["port"]) not in names | _OF_INJECTED_SIDECARS
        ]
        for path, port in wrong:
            message = f"{selected[0]} has no port named {port}, only {_describe_ports(sorted(names - {'None'}))}"
            facts = Facts.about(selected[0], port, *sorted(names - {"None"}))
            yield Remark(known, message, (*path, "port"), doubtful=len(wrong) < len(endpoints), facts=facts)


RULES = (
    AuditRule(
        "service-port-unknown",
        Severity.ERROR,
        "A Service targets a port that its pods do not have",
        finds="A Service's `targetPort` is a name that no container of the selected pods gives to a port. It "
        "is a warning if another port of the Service works, and no route, monitor, webhook or address in the manifests "
        "uses this one.",
        reason="That port of the Service has no endpoints, so connections to it are refused although the pods are "
        "Ready.",
        fix="Set targetPort to a name in the container's `ports`, or to the port number.",
        check=_service_port,
    ),
    AuditRule(
        "backend-port-unknown",
        Severity.ERROR,
        "A route uses a port that its Service does not have",
        finds="The backend port of an Ingress or another route is not among the ports of its Service.",
        reason="The ingress controller has no endpoints for the route, and answers its requests with 503 or 404.",
        fix="Use the Service's spec.ports[].port or its name, not the container's port.",
        check=_backend_port,
    ),
    AuditRule(
        "probe-port-unknown",
        Severity.ERROR,
        "A probe uses a port name that its container does not have",
        finds="A probe refers to a port by a name that is not in the `ports` of the same container.",
        reason="The kubelet cannot run the probe. With a readiness or startup probe the pod never becomes Ready; a "
        "liveness probe never checks it.",
        fix="Set the probe's port to a name in that container's `ports`, or to the port number.",
        check=_probe_port,
    ),
    AuditRule(
        "monitor-port-unknown",
        Severity.ERROR,
        "A monitor uses a port that its targets do not have",
        finds="The `port` of a ServiceMonitor or PodMonitor endpoint is not the name of a port of its targets. It "
        "is a warning if another endpoint of the monitor matches.",
        reason="Prometheus scrapes nothing there and reports no error, so alerts on those metrics never fire.",
        fix="Set port to the name of the Service's port (for a PodMonitor, the container's); a number does not "
        "work there.",
        check=_monitor_port,
    ),
    AuditRule(
        "port-undeclared",
        Severity.WARNING,
        "A Service or a probe uses a port that no container declares",
        finds="A `targetPort` or a probe has a port number that the containers do not declare, although they "
        "declare others, and no command, variable or mounted file mentions it. A port that is declared for another "
        "protocol counts too. A Service without `targetPort` uses "
        "its own `port`. For a Service it is a note, unless a probe or a known server uses another port, or the number "
        "is 80, 443 or one digit from a declared one.",
        reason="If nothing listens on that port, connections through the Service are refused, or the probe fails.",
        fix="If the application listens there, declare it as a containerPort with that protocol: an undeclared port "
        "works too. Only if it does not, correct the number or the protocol.",
        check=_undeclared_ports,
    ),
)
