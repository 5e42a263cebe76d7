"""Converts the API server's NetworkPolicies, Pods and Namespaces into the values of the rig's policy engine."""

from __future__ import annotations

from dataclasses import replace

from sim.cluster.resources import Object, name_of, namespace_of
from sim.manifests.policies.fields import Field
from sim.manifests.policies.manifests import read_policy
from sim.policies.objects import EVERYTHING, Direction, Namespace, NetworkPolicy, Pod, PodPort, Protocol
from sim.support.marked_yaml import MarkedDocument
from sim.support.problems import spell_path


def policy_of(found: Object) -> tuple[NetworkPolicy, str]:
    """The policy, and what the engine cannot express in it; empty if nothing.

    Such a policy fails closed: it isolates its pods, all of its namespace if the selector is in doubt, and allows
    nothing.
    """
    metadata = {"name": name_of(found), "namespace": namespace_of(found)}
    document = MarkedDocument({"metadata": {**metadata}, "spec": {"podSelector": {}, **found.get("spec", {})}})
    policy = read_policy(Field(document, (), document.data))
    if not document.problems:
        return policy, ""
    doubtful = {problem.path[:2] for problem in document.problems}
    closed = replace(
        policy,
        pod_selector=EVERYTHING if ("spec", "podSelector") in doubtful else policy.pod_selector,
        policy_types=tuple(Direction) if ("spec", "policyTypes") in doubtful else policy.policy_types,
        ingress=(),
        egress=(),
    )
    return closed, "; ".join(f"{spell_path(problem.path)}: {problem.message}" for problem in document.problems)


def pod_of(found: Object, address: str) -> Pod:
    spec = found["spec"]
    sidecars = [container for container in spec.get("initContainers", ()) if container.get("restartPolicy") == "Always"]
    ports = tuple(
        PodPort(port["containerPort"], Protocol(port["protocol"]), port.get("name"))
        for container in (*spec["containers"], *sidecars)
        for port in container.get("ports", ())
    )
    return Pod(
        name=name_of(found),
        namespace=namespace_of(found),
        labels=found["metadata"].get("labels") or {},
        addresses=(address,),
        ports=ports,
    )


def namespace_from(found: Object) -> Namespace:
    return Namespace.named(name_of(found), found["metadata"].get("labels"))
