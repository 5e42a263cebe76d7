"""sim's own pods in a cluster, and the policies that let them work there. Those concern no other pair of pods. Pure."""

from __future__ import annotations

import copy
import json
from collections.abc import Iterable, Sequence

from sim.cluster.probing.containers import PYTHON, restricted_context
from sim.cluster.resources import DEPLOYMENTS, PODS, Object, Resource

ROLE = "sim.local/role"
"""A label of everything that sim makes in somebody's namespace."""
CLIENTS = ("relay", "load")
"""The roles that connect to the platform's pods."""
RESOURCES = {"requests": {"cpu": "100m", "memory": "32Mi"}, "limits": {"cpu": "1", "memory": "256Mi"}}
_NO_SIDECAR = {
    "labels": {
        "sidecar.istio.io/inject": "false",
        "istio.io/dataplane-mode": "none",
        "kuma.io/sidecar-injection": "disabled",
    },
    "annotations": {"linkerd.io/inject": "disabled", "consul.hashicorp.com/connect-inject": "false"},
}
"""A mesh's proxy would accept every connection of sim's, whether or not a server listens."""


def fitted(resource: Resource, new: Object, user: int | None) -> Object:
    """A pod or Deployment of sim's for somebody's cluster: outside of any service mesh, and as ``user`` if given."""
    new = copy.deepcopy(new)
    if pod := new if resource == PODS else new["spec"]["template"] if resource == DEPLOYMENTS else None:
        keep_out_of_meshes(pod)
        for container in pod["spec"]["containers"] if user is not None else ():
            container["securityContext"]["runAsUser"] = user
    return new


def keep_out_of_meshes(pod: Object) -> None:
    """Changes a pod or its template."""
    metadata = pod["metadata"] = pod.get("metadata") or {}
    for field, entries in _NO_SIDECAR.items():
        metadata[field] = (metadata.get(field) or {}) | entries


def named(role: str, namespace: str, name: str = "") -> Object:
    return {"name": name or f"sim-{role}", "namespace": namespace, "labels": {ROLE: role}}


def is_own(found: Object) -> bool:
    return ROLE in (found["metadata"].get("labels") or {})


def pod_spec(image: str, command: Sequence[str], **of_container: object) -> Object:
    """Returns the spec of a pod of sim's. It meets ``restricted``, and states what a quota asks for."""
    container = {"name": "sim", "image": image, "command": list(command), "resources": RESOURCES}
    return {
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "terminationGracePeriodSeconds": 1,
        "containers": [container | {"securityContext": restricted_context()} | of_container],
    }


def python_spec(image: str, program: str, *arguments: str) -> Object:
    return pod_spec(image, [*PYTHON, program.replace("$", "$$"), *arguments])


def deployment(role: str, namespace: str, spec: Object) -> Object:
    """Returns a Deployment of sim's. Its pod is replaced when somebody evicts it."""
    labels = {ROLE: role}
    template = {"metadata": {"labels": labels}, "spec": spec}
    return {"metadata": named(role, namespace), "spec": {"selector": {"matchLabels": labels}, "template": template}}


def way_out(namespace: str) -> Object:
    own = {"matchExpressions": [{"key": ROLE, "operator": "Exists"}]}
    spec = {"podSelector": own, "policyTypes": ["Egress"], "egress": [{}]}
    return {"metadata": named("policy", namespace, "sim-way-out"), "spec": spec}


def way_in(namespace: str, role: str, from_role: str) -> Object:
    """Between two of sim's own pods."""
    rule = {"from": [{"podSelector": {"matchLabels": {ROLE: from_role}}}]}
    spec = {"podSelector": {"matchLabels": {ROLE: role}}, "policyTypes": ["Ingress"], "ingress": [rule]}
    return {"metadata": named("policy", namespace, f"sim-to-{role}"), "spec": spec}


def ways_in(home: str, namespace: str, policies: Iterable[Object]) -> list[Object]:
    """One for each selector that isolates pods there already: a policy for any other pod would isolate that one."""
    isolating = (
        policy["spec"] for policy in policies if "Ingress" in policy["spec"]["policyTypes"] and not is_own(policy)
    )
    selectors = sorted({json.dumps(policy.get("podSelector", {}), sort_keys=True) for policy in isolating})
    client = {
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": home}},
        "podSelector": {"matchExpressions": [{"key": ROLE, "operator": "In", "values": list(CLIENTS)}]},
    }
    return [
        {
            "metadata": named("policy", namespace, f"sim-way-in-{number}"),
            "spec": {"podSelector": json.loads(selector), "policyTypes": ["Ingress"], "ingress": [{"from": [client]}]},
        }
        for number, selector in enumerate(["{}"] if "{}" in selectors else selectors, 1)
    ]
