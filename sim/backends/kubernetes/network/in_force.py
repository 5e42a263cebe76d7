"""Lets another process see when a change of policies or labels has reached the rules of every pod."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable

from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.cluster import Cluster
from sim.backends.kubernetes.resources import NAMESPACES, NETWORK_POLICIES, PODS, Object

_FILE = "policies-in-force"


def policies_in_force(api: KubernetesApi, cluster: Cluster) -> bool:
    """Whether the pods' rules are those of the API server's current policies, pod labels and namespace labels."""
    wanted = _digest(api.items(NETWORK_POLICIES), [*api.items(NAMESPACES), *api.items(PODS)])
    path = cluster.folder / _FILE
    return path.exists() and path.read_text() == wanted


def record_in_force(cluster: Cluster, policies: Iterable[Object], labelled: Iterable[Object]) -> None:
    (cluster.folder / _FILE).write_text(_digest(policies, labelled))


def _digest(policies: Iterable[Object], labelled: Iterable[Object]) -> str:
    state = {one["metadata"]["uid"]: one["metadata"].get("generation") for one in policies}
    state |= {one["metadata"]["uid"]: one["metadata"].get("labels") for one in labelled}
    return hashlib.sha256(json.dumps(state, sort_keys=True).encode()).hexdigest()
