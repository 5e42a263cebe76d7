"""The exporters that Prometheus scrapes: one for all MySQL servers, and one on every node."""

from __future__ import annotations

from sim.cluster.builders import (
    PROBE_TIMEOUT_S,
    Object,
    container_security,
    kubernetes_object,
    pod_security,
    recommended_labels,
    resources,
    startup_probe,
)
from sim.documented.render.kustomize.credentials import files_secret
from sim.documented.render.kustomize.stores import file_mounts
from sim.topology.model import Topology
from sim.topology.plan.model import ServerSpec
from sim.topology.plan.pod_labels import NAME

NOBODY = 65534
_HOST_ROOT = "/host/root"


def mysql_exporter(server: ServerSpec, topology: Topology) -> list[Object]:
    container = {"command": list(server.command), "volumeMounts": file_mounts(server.files)}
    volumes = [{"name": "config", "secret": {"secretName": f"{server.app}-config"}}]
    pod = _exporter_pod(server, topology, container, volumes)
    spec = {"replicas": 1, "selector": {"matchLabels": {NAME: server.app}}, "template": pod}
    return [
        files_secret(topology, f"{server.app}-config", server.files, server.namespace),
        _exporter(server, topology, "Deployment", spec),
        _exporter_service(server, topology),
    ]


def node_exporter(server: ServerSpec, topology: Topology) -> list[Object]:
    """A DaemonSet that reads each node's files and shares none of the host's namespaces (section 10)."""
    container = {
        "command": [*server.command, f"--path.rootfs={_HOST_ROOT}"],
        "volumeMounts": [{"name": "root", "mountPath": _HOST_ROOT, "readOnly": True}],
        # It exits at once on SIGTERM, while its Service still sends requests. The action `sleep` needs Kubernetes 1.30.
        "lifecycle": {"preStop": {"exec": {"command": ["sleep", "5"]}}},
    }
    pod = _exporter_pod(server, topology, container, [{"name": "root", "hostPath": {"path": "/"}}])
    pod["spec"]["tolerations"] = [{"operator": "Exists"}]
    spec = {"selector": {"matchLabels": {NAME: server.app}}, "template": pod}
    return [_exporter(server, topology, "DaemonSet", spec), _exporter_service(server, topology)]


def _exporter_labels(server: ServerSpec, topology: Topology) -> dict[str, str]:
    return {**recommended_labels(topology.name, server.app, "monitoring"), **server.labels}


def _exporter(server: ServerSpec, topology: Topology, kind: str, spec: Object) -> Object:
    labels = _exporter_labels(server, topology)
    return kubernetes_object(kind, "apps/v1", server.app, labels=labels, namespace=server.namespace, spec=spec)


def _exporter_pod(server: ServerSpec, topology: Topology, container: Object, volumes: list[Object]) -> Object:
    probe = {"httpGet": {"path": "/", "port": server.ports[0].name}, "timeoutSeconds": PROBE_TIMEOUT_S}
    # Open: the document gives the exporters no resources; these are twice their measured usage.
    usual = {"requests": {"memory": "32Mi", "cpu": "50m"}, "limits": {"memory": "64Mi", "cpu": "200m"}}
    return {
        "metadata": {"labels": _exporter_labels(server, topology)},
        "spec": {
            "automountServiceAccountToken": False,
            "securityContext": pod_security(NOBODY),
            "containers": [
                {
                    "name": "exporter",
                    "image": server.image.reference,
                    "ports": [{"name": port.name, "containerPort": port.number} for port in server.ports],
                    "resources": resources(server.requests, server.limits) or usual,
                    "startupProbe": startup_probe(server.ports[0].name),
                    "livenessProbe": probe,
                    "readinessProbe": probe,
                    "securityContext": container_security(read_only_root=True),
                    **container,
                }
            ],
            "volumes": volumes,
        },
    }


def _exporter_service(server: ServerSpec, topology: Topology) -> Object:
    ports = [{"name": port.name, "port": port.number, "targetPort": port.name} for port in server.ports]
    return kubernetes_object(
        "Service",
        "v1",
        server.app,
        labels=_exporter_labels(server, topology),
        namespace=server.namespace,
        spec={"selector": {NAME: server.app}, "ports": ports},
    )
