"""What a run's record says of a cluster: the programs that ran, and what stood in for the operators."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from sim import __version__
from sim.backends.images.ensure import resolve_present
from sim.backends.kubernetes.control_plane.prerequisites import COMPONENT, NODE_COMPONENT
from sim.backends.kubernetes.operators.real.table import REAL_OPERATORS
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity

if TYPE_CHECKING:
    import docker

_STAND_INS = {
    "operators": ("the operators", "their images are not available"),
    "argocd": ("Argo CD", "its image is not available"),
    "gatekeeper": ("Gatekeeper", "it is built on request: sim images ensure gatekeeper"),
    "external-secrets": ("the External Secrets Operator", "it is built on request: sim images ensure external-secrets"),
}
"""Names of ``Scenario.stand_ins`` → what the agent stands in for, and why."""
_OF_THE_NODES = {
    "kubelet": "the kubelet and containerd, in a container for each node",
    "pod-network": "kube-proxy, CoreDNS and kube-router's policy controller",
}


def cluster_parts(client: docker.DockerClient) -> tuple[ResolvedImage, ...]:
    present = dict(resolve_present((COMPONENT, NODE_COMPONENT, *REAL_OPERATORS), client=client))
    node = present.pop(NODE_COMPONENT, None)
    of_nodes = [replace(node, component=name, reason=reason) for name, reason in _OF_THE_NODES.items()] if node else []
    return (*present.values(), *of_nodes, *(each for each in stand_ins() if each.component not in present))


def stand_ins() -> tuple[ResolvedImage, ...]:
    return tuple(
        ResolvedImage(name, real, "sim's agent", "", "sim", __version__, Fidelity.STAND_IN, reason)
        for name, (real, reason) in _STAND_INS.items()
    )
