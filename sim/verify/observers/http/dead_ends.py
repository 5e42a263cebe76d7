"""Tells a URL that the manifests break from one that may be misspelt, or meant for other manifests. Pure."""

from __future__ import annotations

from dataclasses import dataclass
from urllib.parse import urlsplit

from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Service
from sim.support.object_id import ObjectId


@dataclass(frozen=True, slots=True)
class DeadEnd:
    """The object at which every request to a URL ends."""

    subject: ObjectId
    why: str
    fix: str


def dead_end_of(url: str, inventory: Inventory) -> DeadEnd | None:
    """Returns None unless the URL names exactly one Service or workload, and cannot reach it."""
    try:
        parts = urlsplit(url)
        port = parts.port
    except ValueError:
        return None
    host = (parts.hostname or "").removesuffix(".cluster.local").removesuffix(".svc")
    services = [service for service in inventory.services if host in _hosts_of(service.id)]
    if services:
        return _of_service(services[0], port, inventory) if len(services) == 1 else None
    workloads = [workload for workload in inventory.workloads if host in _hosts_of(workload.id)]
    if len(workloads) != 1:
        return None
    (workload,) = workloads
    own = next((service.id.name for service in inventory.services if workload in service.workloads), "")
    fix = f"Its Service is named {own}: correct that name, or the URL in sim.toml." if own else "Give it a Service."
    return DeadEnd(workload.id, f"no Service is named {workload.name}", fix)


def _hosts_of(object_id: ObjectId) -> tuple[str, str]:
    return object_id.name, f"{object_id.name}.{object_id.created_in}"


def _of_service(service: Service, port: int | None, inventory: Inventory) -> DeadEnd | None:
    name = service.id.name
    if service.id not in inventory.objects or service.external_name:
        return None
    if not at(inventory.objects[service.id], "spec", "selector"):
        if _has_endpoints(service, inventory):
            return None
        return DeadEnd(service.id, f"the Service {name} has no selector, and no endpoints", "Have it select its pods.")
    ports = [declared.number for declared in service.ports if declared.protocol == "TCP"]
    if port and port not in ports and not service.headless:
        fix = f"Correct the URL in sim.toml, or the Service's ports: {', '.join(map(str, ports)) or 'it has none'}."
        return DeadEnd(service.id, f"the Service {name} has no TCP port {port}", fix)
    return None


def _has_endpoints(service: Service, inventory: Inventory) -> bool:
    for endpoints, manifest in inventory.of("Endpoints", "EndpointSlice"):
        name = at(manifest, "metadata", "labels", "kubernetes.io/service-name") or endpoints.name
        if (endpoints.created_in, name) == (service.id.created_in, service.id.name):
            return True
    return False
