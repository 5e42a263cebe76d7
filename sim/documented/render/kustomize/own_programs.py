"""What the topology says about programs of the user's, as Kubernetes has it: probes, migrations, more names."""

from __future__ import annotations

import math

from sim.cluster.builders import PROBE_TIMEOUT_S, Object, kubernetes_object, recommended_labels
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerSpec
from sim.topology.plan.pod_labels import APP
from sim.topology.programs import host_names

_PERIOD_S = 10
_OF_A_MIGRATION = ("image", "envFrom", "env", "securityContext", "volumeMounts")


def own_probes(server: ServerSpec) -> Object:
    """Returns the program's probes.

    No liveness probe: a readiness check may ask the database, whose outage must not restart every pod.
    """
    check = server.program.readiness if server.program else None
    if check is None or not (check.command or check.port):
        return {}
    how: Object = {"tcpSocket": {"port": check.port}}
    if check.command:
        how = {"exec": {"command": list(check.command)}}
    elif check.path:
        how = {"httpGet": {"path": check.path, "port": check.port}}
    probe = {**how, "periodSeconds": _PERIOD_S, "timeoutSeconds": PROBE_TIMEOUT_S}
    periods = math.ceil(server.ready_timeout_s / _PERIOD_S)
    return {"startupProbe": {**probe, "failureThreshold": periods}, "readinessProbe": probe}


def migration(server: ServerSpec, container: Object) -> Object:
    """The pod's init container, if the program has a migration."""
    if server.program is None or not server.program.migration:
        return {}
    same = {key: container[key] for key in _OF_A_MIGRATION}
    return {"initContainers": [{"name": "migration", "command": list(server.program.migration), **same}]}


def host_name_services(plan: Plan, topology: Topology) -> list[Object]:
    """A Service in the main namespace for each further name that a Service can have: one without dots."""
    found = []
    for app, names in host_names(topology).items():
        server = next(server for server in plan.servers if server.app == app)
        ports = [{"name": port.name, "port": port.number} for port in server.ports]
        spec: Object = {"selector": {APP: app}, "ports": ports}
        if server.namespace != plan.namespace:
            spec = {"type": "ExternalName", "externalName": f"{app}.{server.namespace}.svc.{plan.cluster_domain}"}
        found += [
            kubernetes_object("Service", "v1", name, labels=recommended_labels(topology.name, name, "alias"), spec=spec)
            for name in names
            if ports and not {".", "_"} & set(name)
        ]
    return found
