"""What a run's record says of a cluster: the programs that ran, and what stood in for the operators."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from sim import __version__
from sim.cluster.control_plane.prerequisites import COMPONENT, NODE_COMPONENT
from sim.cluster.operators.real.operator import RealOperator
from sim.cluster.operators.real.preparing import present_image
from sim.cluster.operators.real.table import REAL_OPERATORS
from sim.cluster.protocol import OPERATOR_PARTS
from sim.engine.images.ensure import resolve_present
from sim.engine.images.lock import load_lock
from sim.engine.images.store import local_images
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity

if TYPE_CHECKING:
    import docker

_STAND_INS = {
    "operators": ("the operators", "the real ones run on request: sim cluster up --with"),
    "argocd": ("Argo CD", "its image is not available"),
}
"""Names of ``Scenario.stand_ins`` → what the agent stands in for, and why."""
_OF_THE_NODES = {
    "kubelet": "the kubelet and containerd, in a container for each node",
    "pod-network": "kube-proxy, CoreDNS and kube-router's policy controller",
}


def cluster_parts(client: docker.DockerClient) -> tuple[ResolvedImage, ...]:
    present = dict(resolve_present((COMPONENT, NODE_COMPONENT), client=client))
    lock = load_lock()
    local = local_images(client)
    for part, operator in _on_request().items():
        if image := present_image(operator, lock, local):
            reason = f"only in the scenarios that install it; {image.reason}".removesuffix("; ")
            present[part] = replace(image, component=part, reason=reason)
    node = present.pop(NODE_COMPONENT, None)
    of_nodes = [replace(node, component=name, reason=reason) for name, reason in _OF_THE_NODES.items()] if node else []
    return (*present.values(), *of_nodes, *(stand_in for stand_in in stand_ins() if stand_in.component not in present))


def with_installed(parts: Sequence[ResolvedImage], operators: Collection[str]) -> tuple[ResolvedImage, ...]:
    """Returns the parts for a cluster that has these real operators.

    RabbitMQ's is always a stand-in, so the fidelity stays.
    """
    reason = f"except for {', '.join(operators)}, which ran for real"
    return tuple(
        replace(part, reason=reason) if operators and part.component == "operators" else part for part in parts
    )


def _on_request() -> dict[str, RealOperator]:
    return {part: REAL_OPERATORS[name] for part, name in OPERATOR_PARTS.items()}


def stand_ins() -> tuple[ResolvedImage, ...]:
    absent = {
        part: (operator.product, f"it is built on request: sim images ensure {' '.join(operator.components)}")
        for part, operator in _on_request().items()
    }
    return tuple(
        ResolvedImage(
            component=name,
            documented=real,
            reference="sim's agent",
            digest="",
            software="sim",
            version=__version__,
            fidelity=Fidelity.STAND_IN,
            reason=reason,
        )
        for name, (real, reason) in (_STAND_INS | absent).items()
    )
