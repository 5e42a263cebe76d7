"""What is applied for a plan: its part of the overlay, and the servers that a real cluster has from their charts."""

from __future__ import annotations

import copy
from collections.abc import Sequence

from sim.cluster.builders import kubernetes_object, resources
from sim.cluster.resources import Object
from sim.documented.render.kustomize import backups, entry, messaging
from sim.documented.render.kustomize.credentials import files_secret
from sim.documented.render.kustomize.stores import file_mounts
from sim.documented.servers.kinds import KINDS
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerSpec
from sim.topology.plan.pod_labels import NAME

OUTSIDE_THE_OVERLAY = tuple(name for name, kind in KINDS.items() if kind.on_kubernetes == "beside")
"""Kinds of servers."""
_UNPLANNED = {backups.NAME, f"{backups.NAME}-setup", messaging.OPERATOR, entry.SOLVER}
"""Scenarios hold the platform against its plan, which has none of these; ``kubernetes/backups`` tries the backups."""
_OF_TRAEFIK = ("traefik.io/", "cert-manager.io/")


def planned_objects(overlay: Sequence[Object], plan: Plan, complete: Plan) -> list[Object]:
    """Returns the overlay without the objects of the servers that ``plan`` leaves out of ``complete``.

    Policies and credentials stay.
    """
    absent = {server.app for server in complete.servers} - {server.app for server in plan.servers}
    absent |= {f"{app}-setup" for app in absent} | _UNPLANNED
    unserved = () if plan.of_kind("traefik") else _OF_TRAEFIK
    return [
        _without_backup_account(found)
        for found in overlay
        if found["metadata"].get("labels", {}).get(NAME) not in absent and not found["apiVersion"].startswith(unserved)
    ]


def _without_backup_account(found: Object) -> Object:
    if found.get("kind") != "Deployment":
        return found
    changed = copy.deepcopy(found)
    for container in changed["spec"]["template"]["spec"]["containers"]:
        if "env" in container:
            container["env"] = [
                variable for variable in container["env"] if variable["name"] != backups.PASSWORD_VARIABLE
            ]
    return changed


def beside_the_overlay(plan: Plan, topology: Topology) -> list[Object]:
    objects = []
    for kind in OUTSIDE_THE_OVERLAY:
        for server in plan.of_kind(kind):
            objects += _workload_objects(server, topology)
    return objects


def _workload_objects(server: ServerSpec, topology: Topology) -> list[Object]:
    """The image and the command that the server has in a stack. The folders of the machine are empty here."""
    config = f"{server.app}-config"
    labels = dict(server.labels)
    folders = {"data": server.data_path, "logs": server.container_logs}
    empty = {name: path for name, path in folders.items() if path}
    container = {
        "name": server.kind,
        "image": server.image.reference,
        "command" if server.replaces_entrypoint else "args": list(server.command),
        "env": [{"name": name, "value": value} for name, value in server.environment.items()],
        "ports": [{"name": port.name, "containerPort": port.number} for port in server.ports],
        "resources": resources(server.requests, server.limits),
        "readinessProbe": {"tcpSocket": {"port": server.ports[0].name}, "periodSeconds": 5},
        "volumeMounts": [
            *file_mounts(server.files),
            *({"name": name, "mountPath": path} for name, path in empty.items()),
        ],
    }
    volumes: list[Object] = [{"name": name, "emptyDir": {}} for name in empty]
    volumes += [{"name": "config", "secret": {"secretName": config}}] if server.files else []
    pod = {"automountServiceAccountToken": False, "containers": [container], "volumes": volumes}
    specs: dict[tuple[str, str], Object] = {
        ("Deployment", "apps/v1"): {
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        },
        ("Service", "v1"): {
            "selector": labels,
            "ports": [{"name": port.name, "port": port.number} for port in server.ports],
        },
    }
    return [
        *([files_secret(topology, config, server.files, server.namespace)] if server.files else ()),
        *(
            kubernetes_object(kind, version, server.app, labels=labels, namespace=server.namespace, spec=spec)
            for (kind, version), spec in specs.items()
        ),
    ]
