"""What a run's record says of a cluster: the control plane that ran, and what stood in for the rest."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sim import __version__
from sim.backends.images.ensure import resolve_present
from sim.backends.kubernetes.control_plane.prerequisites import COMPONENT
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity

if TYPE_CHECKING:
    import docker

_STAND_INS = {
    "kubelet": ("the nodes' kubelets", "pods run as containers of this machine's engine"),
    "pod-network": ("the network plug-in and kube-proxy", "policies and Service addresses are rules in each pod"),
    "operators": ("the operators", "their images cannot be had"),
    "argocd": ("Argo CD", "its image cannot be had"),
}
"""The names of ``Scenario.stand_ins`` → what the agent stands in for, and why."""


def cluster_parts(client: docker.DockerClient) -> tuple[ResolvedImage, ...]:
    return (*resolve_present((COMPONENT,), client=client).values(), *stand_ins())


def stand_ins() -> tuple[ResolvedImage, ...]:
    return tuple(
        ResolvedImage(name, real, "sim's agent", "", "sim", __version__, Fidelity.STAND_IN, reason)
        for name, (real, reason) in _STAND_INS.items()
    )
