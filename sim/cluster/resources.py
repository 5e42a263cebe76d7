"""Where the API server keeps each kind of object that the rig reads or writes."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any
from urllib.parse import quote

Object = dict[str, Any]
"""A Kubernetes object as JSON."""


@dataclass(frozen=True, slots=True)
class Resource:
    api_version: str
    plural: str
    kind: str

    def path(self, namespace: str = "", name: str = "", subresource: str = "") -> str:
        """Returns the path in the API. Without a namespace: objects that have none, or those of all namespaces."""
        root = f"/apis/{self.api_version}" if "/" in self.api_version else f"/api/{self.api_version}"
        parts = [*(("namespaces", namespace) if namespace else ()), self.plural, name, subresource]
        return "/".join([root, *(quote(part, safe="") for part in parts if part)])


def name_of(found: Object) -> str:
    return str(found["metadata"]["name"])


def namespace_of(found: Object) -> str:
    """Returns its namespace. Empty for an object that belongs to no namespace."""
    return str(found["metadata"].get("namespace", ""))


def uid_of(found: Object) -> str:
    return str(found["metadata"]["uid"])


API_SERVICES = Resource("apiregistration.k8s.io/v1", "apiservices", "APIService")
CLAIMS = Resource("v1", "persistentvolumeclaims", "PersistentVolumeClaim")
CONFIG_MAPS = Resource("v1", "configmaps", "ConfigMap")
DAEMON_SETS = Resource("apps/v1", "daemonsets", "DaemonSet")
DEPLOYMENTS = Resource("apps/v1", "deployments", "Deployment")
ENDPOINT_SLICES = Resource("discovery.k8s.io/v1", "endpointslices", "EndpointSlice")
EVENTS = Resource("v1", "events", "Event")
JOBS = Resource("batch/v1", "jobs", "Job")
LEASES = Resource("coordination.k8s.io/v1", "leases", "Lease")
NAMESPACES = Resource("v1", "namespaces", "Namespace")
NETWORK_POLICIES = Resource("networking.k8s.io/v1", "networkpolicies", "NetworkPolicy")
NODES = Resource("v1", "nodes", "Node")
PODS = Resource("v1", "pods", "Pod")
QUOTAS = Resource("v1", "resourcequotas", "ResourceQuota")
REPLICA_SETS = Resource("apps/v1", "replicasets", "ReplicaSet")
SECRETS = Resource("v1", "secrets", "Secret")
SERVICE_ACCOUNTS = Resource("v1", "serviceaccounts", "ServiceAccount")
SERVICES = Resource("v1", "services", "Service")
STATEFUL_SETS = Resource("apps/v1", "statefulsets", "StatefulSet")
VOLUMES = Resource("v1", "persistentvolumes", "PersistentVolume")
BETA_CLASS = "volume.beta.kubernetes.io/storage-class"
"""An annotation of PVCs and PersistentVolumes, which Kubernetes prefers to ``storageClassName``."""
