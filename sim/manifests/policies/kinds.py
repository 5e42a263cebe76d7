"""Recognises kinds that are not read here: policies of other APIs, and misspelt kinds of Kubernetes itself."""

from __future__ import annotations

import difflib
import re

from sim.manifests.workloads import WORKLOADS

POLICY = "NetworkPolicy"
NAMESPACE = "Namespace"
# API groups that used to serve NetworkPolicy, or that are often mistaken for networking.k8s.io.
POLICY_GROUPS = ("", "apps", "extensions", "networking", "networking.k8s.io", "policy")
_GROUPS = (*POLICY_GROUPS, "batch")
_READ = (POLICY, NAMESPACE, *WORKLOADS)
_ALIKE = 0.8  # accepts "Deployement" and "NetworkPolicies" as misspellings, but not "Node" and "ReplicaSet"
# Kinds of Calico, Cilium, Antrea, AdminNetworkPolicy and its successor end in NetworkPolicy; the others are from
# OpenShift and the service meshes.
_DECIDING = re.compile(
    r"\w*NetworkPolicy|EgressFirewall"
    r"|AuthorizationPolicy|ServerAuthorization|MeshTrafficPermission|TrafficPermissions|ServiceIntentions"
)


def decides_elsewhere(kind: str, group: str) -> bool:
    """Whether an object of another API also restricts connections, in addition to network policies."""
    return group not in POLICY_GROUPS and _DECIDING.fullmatch(kind) is not None


def meant(kind: str, group: str) -> str | None:
    """The supported kind that ``kind`` probably misspells, or None."""
    if group not in _GROUPS:
        return None
    same = {each.lower(): each for each in _READ}.get(kind.lower().replace("-", "").replace("_", ""))
    return same or next(iter(difflib.get_close_matches(kind, _READ, n=1, cutoff=_ALIKE)), None)
