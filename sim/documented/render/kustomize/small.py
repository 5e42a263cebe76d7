"""An overlay on top of an environment's, for a cluster on one machine: one replica each, databases ready at once.

The broker keeps its nodes: its configuration and the services list them, and a queue needs a majority during a drain.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import PurePosixPath

from sim.cluster.builders import Object
from sim.documented.render.kustomize.layout import Layout
from sim.documented.render.yaml_text import yaml_text
from sim.topology.model import Topology
from sim.topology.plan.pod_labels import COMPONENT, DATABASE, GATEWAY, MICROSERVICE

SUFFIX = "-small"
_SERVICES = {"kind": "Deployment", "labelSelector": f"{COMPONENT} in ({GATEWAY},{MICROSERVICE})"}
_DATABASES = {"kind": "Deployment", "labelSelector": f"{COMPONENT}={DATABASE}"}
_APPLIED_FIRST = (
    *("Namespace", "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "NetworkPolicy"),
    *("ExternalSecret", "RabbitmqCluster", "ServiceAccount", "ConfigMap", "Service", "PersistentVolumeClaim"),
    *("ServiceMonitor", "Probe", "PrometheusRule"),
)
"""By default these custom resources come after the Deployments that wait for them, and the broker starts last."""


def small_overlays(topology: Topology) -> Mapping[str, str]:
    """File → text, with a folder beside each environment's."""
    return {
        f"{folder}{SUFFIX}/kustomization.yaml": yaml_text(
            {
                "apiVersion": "kustomize.config.k8s.io/v1beta1",
                "kind": "Kustomization",
                "resources": [f"../{folder.name}"],
                "sortOptions": {"order": "legacy", "legacySortOptions": {"orderFirst": list(_APPLIED_FIRST)}},
                "patches": [*_one_replica_patches(), *quick_probe_patches()],
            }
        )
        for folder in map(PurePosixPath, Layout.of(topology).overlays.values())
    }


def quick_probe_patches() -> list[Object]:
    """Entries of a kustomization's ``patches``: a database is ready once its port is open.

    The documented probe waits 45 s at each start. It has to, because ``mysqladmin ping`` over the socket would already
    succeed with the temporary server of a first start. That server opens no port.
    """
    return [
        _patch(_DATABASES, _set("/spec/template/spec/containers/0/readinessProbe", {"tcpSocket": {"port": "mysql"}}))
    ]


def _one_replica_patches() -> list[Object]:
    return [
        _patch(_SERVICES, _set("/spec/replicas", 1)),
        _patch({"group": "monitoring.coreos.com", "kind": "Prometheus|Alertmanager"}, _set("/spec/replicas", 1)),
        _patch({"kind": "HorizontalPodAutoscaler"}, _set("/spec/minReplicas", 1)),
        # Any minimum would block every drain.
        _patch(
            {"kind": "PodDisruptionBudget"},
            {"op": "remove", "path": "/spec/minAvailable"},
            _set("/spec/maxUnavailable", 1),
        ),
    ]


def _set(path: str, value: object) -> Object:
    return {"op": "add", "path": path, "value": value}


def _patch(target: Mapping[str, str], *operations: Object) -> Object:
    return {"target": dict(target), "patch": yaml_text(list(operations))}
