"""What is saved about a cluster between commands. It lives in a stack's folder, so it is removed like a stack."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from sim.kubernetes.api import ApiAccess
from sim.runtime import labels, state

CLUSTER_DOMAIN = "cluster.local"
SERVICE_SUBNET = "10.96.0.0/16"
"""These addresses exist only in the pods' own packet filters, so they collide with nothing on the machine."""
FIRST_POD_HOST = 10
"""Addresses below this one in the subnet are for the machine (1) and the cluster's own servers."""


@dataclass(frozen=True, slots=True)
class Cluster:
    """``nodes``: name → zone. ``topology`` is the topology file's text, for the images and the stand-in operators."""

    id: str
    subnet: str
    api_port: int
    nodes: Mapping[str, str]
    topology: str
    pause_image: str
    tools_image: str

    @property
    def folder(self) -> Path:
        return state.folder(self.id)

    @property
    def network(self) -> str:
        return labels.network_name(self.id)

    @property
    def kubeconfig(self) -> Path:
        return self.folder / "kubeconfig"

    @property
    def access(self) -> ApiAccess:
        """The administrator's."""
        keys = self.folder / "pki"
        return ApiAccess(self.api_port, keys / "ca.crt", keys / "admin.crt", keys / "admin.key")

    def labels(self) -> dict[str, str]:
        """Everything in the engine that has these is removed with the cluster."""
        return {labels.STACK: self.id, labels.STATE: str(state.state_root())}
