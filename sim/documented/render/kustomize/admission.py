"""The rules for pods (section 10) as a ValidatingAdmissionPolicy, in place of Gatekeeper, for which none is written."""

from __future__ import annotations

from collections.abc import Sequence

from sim.cluster.builders import Object, kubernetes_object
from sim.policies.objects import NAMESPACE_NAME_LABEL
from sim.topology.model import EnvironmentName, Topology
from sim.topology.security import PodSecurity

GROUP = "admissionregistration.k8s.io"
_CONTAINERS = (
    "object.spec.containers + object.spec.?initContainers.orValue([]) + object.spec.?ephemeralContainers.orValue([])"
)
_UNPRIVILEGED = "variables.containers.all(c, !c.?securityContext.?privileged.orValue(false))"
_OWN_NAMESPACES = " && ".join(f"!object.spec.?{key}.orValue(false)" for key in ("hostNetwork", "hostPID", "hostIPC"))
# A container's setting overrides its pod's. Without a user, runAsNonRoot has the kubelet check the image's.
_USER = "c.?securityContext.?runAsUser.or(object.spec.?securityContext.?runAsUser)"
_CHECKED = "c.?securityContext.?runAsNonRoot.or(object.spec.?securityContext.?runAsNonRoot).orValue(false)"
_NOT_ROOT = f"variables.containers.all(c, {_USER}.orValue({_CHECKED} ? 1 : 0) != 0)"


def admission_rules(topology: Topology, environment: EnvironmentName, namespaces: Sequence[str]) -> list[Object]:
    """The policy, and its binding to ``namespaces``; nothing if the topology forbids nothing."""
    validations = _validations(topology.security.pod_security) if topology.security.pod_security else []
    if not validations:
        return []
    name = f"{topology.environments[environment].namespace}-pods"
    pods = {
        "apiGroups": [""],
        "apiVersions": ["v1"],
        "operations": ["CREATE", "UPDATE"],
        "resources": ["pods", "pods/ephemeralcontainers"],
    }
    policy = {
        "failurePolicy": "Fail",
        "matchConstraints": {"resourceRules": [pods]},
        "variables": [{"name": "containers", "expression": _CONTAINERS}],
        "validations": validations,
    }
    selector = {"matchExpressions": [{"key": NAMESPACE_NAME_LABEL, "operator": "In", "values": list(namespaces)}]}
    binding = {"policyName": name, "validationActions": ["Deny"], "matchResources": {"namespaceSelector": selector}}
    return [
        kubernetes_object("ValidatingAdmissionPolicy", f"{GROUP}/v1", name, spec=policy),
        kubernetes_object("ValidatingAdmissionPolicyBinding", f"{GROUP}/v1", name, spec=binding),
    ]


def _validations(rules: PodSecurity) -> list[Object]:
    """A read-only root is asked for "where possible", which no rule can decide."""
    found = (
        (not rules.privileged, _UNPRIVILEGED, "no container may be privileged"),
        (not rules.host_namespaces, _OWN_NAMESPACES, "no pod may use the node's network, PID or IPC namespace"),
        (rules.run_as_non_root, _NOT_ROOT, "every container needs runAsNonRoot or a runAsUser, which may not be 0"),
    )
    return [{"expression": expression, "message": message} for wanted, expression, message in found if wanted]
