"""Gives each workload and each public host ports on loopback that outlive the pods.

Each has a NodePort Service, which the agent forwards.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from sim.clock import SystemClock
from sim.cluster.api import KubernetesApi
from sim.cluster.ports.local_ports import (
    ALIAS_PREFIX,
    ROUTES_ANNOTATION,
    ROUTES_PORT,
    USUAL_PREFIX,
    WANTED_PREFIX,
    local_port,
)
from sim.cluster.ports.route_table import RouteTable
from sim.cluster.resources import SERVICES, Object, name_of, namespace_of
from sim.develop.routes import PublicHost, ignored_in, route_tables
from sim.develop.workloads import Workloads
from sim.engine.images.recipe import short_key
from sim.errors import Refused
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.topology.plan.model import LOOPBACK
from sim.verify.cluster.view import controller_of

_LABEL = "sim.local/address-of"
_ROUTES_NAMESPACE = "kube-system"
_AGENT_TIMEOUT_S = 60.0
Ports = Mapping[str, Mapping[int, int]]
"""By workload and by the port of its pods, a port on 127.0.0.1."""


@dataclass(frozen=True, slots=True)
class LocalAddress:
    """``alias``: a loopback address on which it has the port that its clients dial, where this machine allows that."""

    port: int
    alias: str = ""


Addresses = Mapping[str, Mapping[int, LocalAddress]]
"""As :data:`Ports`."""


def publish_addresses(
    api: KubernetesApi, workloads: Workloads, primaries: Mapping[str, str], wanted: Ports
) -> list[str]:
    """Returns why workloads or hosts have not got theirs.

    ``primaries``: by workload, the pod that takes its writes. A wanted port stays until another is wanted.
    """
    present = _services(api)
    services = {}
    for name, workload in workloads.by_name.items():
        if not workloads.ports(workload) or not workload.labels:
            continue
        service = services[name] = _service(workloads, workload, primaries.get(name, ""))
        annotations = present.get(_key(workload), {}).get("metadata", {}).get("annotations", {})
        service["metadata"]["annotations"] |= {
            **{key: port for key, port in annotations.items() if key.startswith(WANTED_PREFIX)},
            **{f"{WANTED_PREFIX}{port}": str(local) for port, local in wanted.get(name, {}).items()},
        }
    for table in route_tables(workloads.inventory):
        services[f"the host {table.host or '*'}"] = _route_service(table)
    return _publish(api, services, present)


def _publish(api: KubernetesApi, services: Mapping[str, Object], present: Mapping[str, Object]) -> list[str]:
    """Has these Services, each by what it leads to, in place of the ``present`` ones. Returns what has failed."""
    failures = []
    names = {service["metadata"]["labels"][_LABEL]: name for name, service in services.items()}
    for name, service in services.items():
        try:
            api.apply(SERVICES, service)
        except Refused as error:  # as by a ResourceQuota
            failures.append(f"{name} has no address, since its NodePort Service was rejected: {error.what}")
    for key in present.keys() - names.keys():
        api.delete(SERVICES, namespace_of(present[key]), name_of(present[key]))
    poll(lambda: all(map(_is_forwarded, _services(api).values())), SystemClock(), deadline_s=_AGENT_TIMEOUT_S)
    for key, service in _services(api).items():
        if key in names and not _is_forwarded(service):
            why = f"the port of {names[key]} was not open after {_AGENT_TIMEOUT_S:g} s"
            failures.append(f"{why}. Try another with --port" if "selector" in service["spec"] else why)
    return failures


def read_addresses(api: KubernetesApi, workloads: Workloads) -> Addresses:
    services = _services(api)
    addresses: dict[str, dict[int, LocalAddress]] = {name: {} for name in workloads.by_name}
    for name, workload in workloads.by_name.items():
        for port in workloads.ports(workload):
            if (service := services.get(_key(workload))) and (local := local_port(service, port)):
                alias = service["metadata"]["annotations"].get(f"{ALIAS_PREFIX}{port}", "")
                addresses[name][port] = LocalAddress(local, alias.partition(":")[0])
    return addresses


def read_public_hosts(api: KubernetesApi, workloads: Workloads) -> list[PublicHost]:
    """Lists those that have their address."""
    tables = route_tables(workloads.inventory)
    services = _services(api) if tables else {}
    hosts = []
    for table in tables:
        service = services.get(_host_key(table))
        if port := service and local_port(service, ROUTES_PORT):
            hosts.append(PublicHost(table.host, f"http://{LOOPBACK}:{port}", ignored_in(table)))
    return hosts


def _host_key(table: RouteTable) -> str:
    return short_key(["host", table.host])


def _route_service(table: RouteTable) -> Object:
    return {
        "metadata": {
            "name": f"sim-{_host_key(table)}",
            "namespace": _ROUTES_NAMESPACE,
            "labels": {_LABEL: _host_key(table)},
            "annotations": {ROUTES_ANNOTATION: table.to_text()},
        },
        "spec": {"type": "NodePort", "ports": [{"port": ROUTES_PORT}]},
    }


def _key(workload: Workload) -> str:
    return short_key([str(workload.id)])


def _services(api: KubernetesApi) -> dict[str, Object]:
    return {service["metadata"]["labels"][_LABEL]: service for service in api.items(SERVICES, labelSelector=_LABEL)}


def _is_forwarded(service: Object) -> bool:
    for port in service["spec"]["ports"]:
        local, wanted = local_port(service, port["port"]), local_port(service, port["port"], WANTED_PREFIX)
        if local is None or wanted not in {None, local}:
            return False
    return True


def _service(workloads: Workloads, workload: Workload, primary: str) -> Object:
    ports, server = workloads.ports(workload), workloads.main_server(workload)
    selector: Any = dict(workload.labels)
    if server and server.has_write_service:
        selector = at(workloads.inventory.objects[server.services[0].id], "spec", "selector")
    elif primary and controller_of(workload)[0] == "StatefulSet":
        selector["statefulset.kubernetes.io/pod-name"] = primary
    return {
        "metadata": {
            "name": f"sim-{_key(workload)}",
            "namespace": workload.namespace,
            "labels": {_LABEL: _key(workload)},
            "annotations": {f"{USUAL_PREFIX}{port}": str(dialled) for port, dialled in ports.items()},
        },
        "spec": {
            "type": "NodePort",
            "selector": selector,
            "ports": [{"name": f"port-{port}", "port": port} for port in ports],
        },
    }
