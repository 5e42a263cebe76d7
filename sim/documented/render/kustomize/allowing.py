"""NetworkPolicies for pods that only a real cluster has: jobs, operators, and cert-manager's solver."""

from __future__ import annotations

from collections.abc import Mapping

from sim.cluster.builders import Object, kubernetes_object
from sim.documented.render.policies import ADDED
from sim.policies.objects import NAMESPACE_NAME_LABEL, Direction
from sim.topology.plan.cluster import DNS_LABELS, DNS_NAMESPACE
from sim.topology.plan.model import Plan, ServerSpec
from sim.topology.plan.pod_labels import NAME


def peer(labels: Mapping[str, str], namespace: str | None = None) -> Object:
    """Pods with these labels in ``namespace``; without one, in the policy's own."""
    found: Object = {"podSelector": {"matchLabels": dict(labels)}} if labels else {}
    if namespace is not None:
        found["namespaceSelector"] = {"matchLabels": {NAMESPACE_NAME_LABEL: namespace}}
    return found


def tcp(port: int) -> list[Object]:
    return [{"protocol": "TCP", "port": port}]


def dns_rule() -> Object:
    ports = [{"protocol": protocol, "port": 53} for protocol in ("UDP", "TCP")]
    return {"to": [peer(DNS_LABELS, DNS_NAMESPACE)], "ports": ports}


def is_isolated(plan: Plan, server: ServerSpec) -> bool:
    """Whether a policy isolates that server.

    Where a server is not, a policy that lets one client in would keep all others out.
    """
    return any(
        policy.namespace == server.namespace
        and Direction.INGRESS in policy.policy_types
        and policy.pod_selector.matches(server.labels)
        for policy in plan.policies
    )


def allow(
    name: str,
    pods: Mapping[str, str],
    *rules: Object,
    reason: str,
    namespace: str | None = None,
    part_of: str = "",
) -> Object:
    """Returns the policy ``allow-NAME-ingress`` or ``-egress``, as its rules have ``from`` or ``to``.

    ``part_of``: its label ``name``.
    """
    way = "ingress" if "from" in rules[0] else "egress"
    policy = kubernetes_object(
        "NetworkPolicy",
        "networking.k8s.io/v1",
        f"allow-{name}-{way}",
        namespace=namespace,
        labels={NAME: part_of} if part_of else None,
        spec={"podSelector": {"matchLabels": dict(pods)}, "policyTypes": [way.title()], way: list(rules)},
    )
    policy["metadata"]["annotations"] = {ADDED: reason}
    return policy
