"""Tells a Service's port that is only left over from one that something connects to."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from sim.manifests.discover.connections.hosts import by_name, hosts_in, resolve
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.manifests.read.values import selector
from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries, labels, walk

_HOST_AND_PORT = re.compile(r"(?<![\w./-])([a-z][a-z0-9.-]*)[: ](\d{1,5})\b")
_COMMENT = re.compile(r"^[ \t]*#.*", re.MULTILINE)
_DECLARING = frozenset({"ports", "listeners"})  # their entries have a name and a port too
_WEBHOOK_PORT = 443


def is_spare(port: ServicePort, service: Service, workloads: Sequence[Workload], inventory: Inventory) -> bool:
    """Whether these workloads lack its target, while another port works and nothing in the manifests uses this one."""
    working = {offered for offered in service.ports for workload in workloads if offered.target_in(workload)}
    if port in working or not working:
        return False
    used = {*_of_variables(service, inventory), *_of_monitors(service, inventory), *_of_objects(service, inventory)}
    return used.isdisjoint({str(port.number), port.name})


def _of_variables(service: Service, inventory: Inventory) -> Iterator[str]:
    """Without a port in the address, a server's client takes the server's default."""
    defaults = [server.port for server in inventory.servers if service.leads_to(server.workload)]
    for host in inventory.hosts:
        if host.service and host.service.id == service.id:
            yield from map(str, [host.port] if host.port else defaults)


def _of_monitors(service: Service, inventory: Inventory) -> Iterator[str]:
    own_labels = labels(at(inventory.objects.get(service.id), "metadata", "labels"))
    for monitor, data in inventory.of("ServiceMonitor"):
        scope = at(data, "spec", "namespaceSelector")
        namespaces = entries(at(scope, "matchNames")) or [monitor.created_in]
        is_in_scope = at(scope, "any") or service.id.created_in in namespaces
        if is_in_scope and selector(at(data, "spec", "selector")).matches(own_labels):
            for endpoint in entries(at(data, "spec", "endpoints")):
                yield str(at(endpoint, "port"))
                yield from (port.name for port in service.ports if port.target == at(endpoint, "targetPort"))


def _of_objects(service: Service, inventory: Inventory) -> Iterator[str]:
    """Looks at the shape of a value, not at its kind: every ingress controller and mesh has kinds of its own."""
    services = by_name(inventory.services)
    for object_id, data in inventory.objects.items():
        for path, value in walk(dict(data)) if service.id.name in str(data) else ():
            for host, port in _addresses(value) if _DECLARING.isdisjoint(path) else ():
                if resolve(host, str(at(value, "namespace") or object_id.created_in), services) == service:
                    yield str(port)


def _addresses(value: Plain) -> Sequence[tuple[str, Plain]]:
    """The hosts and ports in a text, or in a reference such as a route's backend or a webhook's ``clientConfig``."""
    if isinstance(value, str):
        text = _COMMENT.sub("", value)
        return [*hosts_in("", text), *_HOST_AND_PORT.findall(text)]
    if at(value, "service", "namespace") and not at(value, "service", "port"):
        return [(f"{at(value, 'service', 'name')}.{at(value, 'service', 'namespace')}", _WEBHOOK_PORT)]
    host = at(value, "to", "name") or at(value, "name") or at(value, "host")
    port = at(value, "port")
    return [(str(host), at(port, "number") or at(port, "name") or at(port, "targetPort") or port)] if host else []
