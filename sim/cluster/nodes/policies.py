"""Reads from the nodes' packet filters what kube-router has put in force. Kubernetes itself does not say."""

from __future__ import annotations

import re
import secrets
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING

from docker.errors import DockerException

from sim.clock import SystemClock
from sim.cluster.nodes.containers import Nodes
from sim.cluster.resources import NETWORK_POLICIES
from sim.cluster.running import RunningCluster
from sim.engine.connection import no_answer
from sim.support.waiting import wait_until
from sim.topology.plan.cluster import DNS_POD

if TYPE_CHECKING:
    import docker

_DEADLINE_S = 120.0
_FILTERED = re.compile(r"rule to REJECT traffic destined for POD name:(\S+) namespace: ([a-z0-9-]+)")


def wait_until_in_force(client: docker.DockerClient, running: RunningCluster) -> None:
    """Waits until every node enforces the policies.

    Each node rewrites all rules at once, so a policy that selects nothing marks that those before it are there.
    """
    name = f"sim-marker-{secrets.token_hex(4)}"
    spec = {"podSelector": {"matchLabels": {name: "none"}}, "policyTypes": ["Ingress"], "ingress": [{}]}
    running.api.create(NETWORK_POLICIES, {"metadata": {"name": name, "namespace": DNS_POD.namespace}, "spec": spec})
    try:
        wait_until(
            lambda: ", ".join(node for node, rules in _rules(client, running).items() if name not in rules) or None,
            "Every node enforces the current NetworkPolicies",
            SystemClock(),
            deadline_s=_DEADLINE_S,
            poll_s=0.3,
            next_step="sim cluster status",
        )
    finally:
        running.api.delete(NETWORK_POLICIES, DNS_POD.namespace, name)


def filtered_pods(client: docker.DockerClient, running: RunningCluster) -> set[str]:
    """Returns ``namespace/name`` of each pod whose packets pass through policies."""
    found = (match for rules in _rules(client, running).values() for match in _FILTERED.findall(rules))
    return {f"{namespace}/{name}" for name, namespace in found}


def _rules(client: docker.DockerClient, running: RunningCluster) -> dict[str, str]:
    nodes = Nodes(client, running.cluster)
    try:
        powered = [node for node, state in nodes.states().items() if state == "running"]
        with ThreadPoolExecutor() as pool:
            saved = pool.map(lambda node: nodes.run(node, "iptables-save", "-t", "filter")[1], powered)
            return dict(zip(powered, saved, strict=True))
    except (DockerException, OSError) as error:
        raise no_answer(error) from error
