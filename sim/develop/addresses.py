"""Gives each workload ports on loopback that outlive its pods: a NodePort Service, which the agent forwards."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from sim.clock import SystemClock
from sim.cluster.api import KubernetesApi
from sim.cluster.ports.local_ports import ALIAS_PREFIX, USUAL_PREFIX, WANTED_PREFIX, local_port
from sim.cluster.resources import SERVICES, Object, name_of, namespace_of
from sim.develop.workloads import Workloads
from sim.engine.images.recipe import short_key
from sim.errors import Refused
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.support.waiting import poll
from sim.verify.cluster.view import controller_of

_LABEL = "sim.local/address-of"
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
    """Returns why workloads have not got theirs.

    ``primaries``: by workload, the pod that takes its writes. A wanted port stays until another is wanted.
    """
    failures = []
    present = _services(api)
    for name, workload in workloads.by_name.items():
        if not workloads.ports(workload) or not workload.labels:
            continue
        service = _service(workloads, workload, primaries.get(name, ""))
        annotations = present.pop(_key(workload), {}).get("metadata", {}).get("annotations", {})
        service["metadata"]["annotations"] |= {
            **{key: port for key, port in annotations.items() if key.startswith(WANTED_PREFIX)},
            **{f"{WANTED_PREFIX}{port}": str(local) for port, local in wanted.get(name, {}).items()},
        }
        try:
            api.apply(SERVICES, service)
        except Refused as error:  # as by a ResourceQuota
            failures.append(f"{name} has no address, since its NodePort Service was rejected: {error.what}")
    for unneeded in present.values():
        api.delete(SERVICES, namespace_of(unneeded), name_of(unneeded))
    poll(lambda: all(map(_is_forwarded, _services(api).values())), SystemClock(), deadline_s=_AGENT_TIMEOUT_S)
    waiting = {key for key, service in _services(api).items() if not _is_forwarded(service)}
    for name, workload in workloads.by_name.items():
        if _key(workload) in waiting:
            failures.append(f"the port of {name} was not open after {_AGENT_TIMEOUT_S:g} s. Try another with --port")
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
