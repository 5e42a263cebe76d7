"""What is saved about a cluster between commands. It lives in a stack's folder, so it is removed like a stack."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from sim.backends.containers import cluster_state, labels, state
from sim.backends.images.server_versions import ServerVersions
from sim.backends.kubernetes.api import ApiAccess
from sim.errors import BadInput, RigError

DEFAULT_ID = "cluster"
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
    control_plane_image: str
    server_versions: ServerVersions | None = None
    """None for a cluster that was made before there was a choice."""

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
    def pki(self) -> Path:
        """The folder of its keys and certificates."""
        return self.folder / "pki"

    @property
    def access(self) -> ApiAccess:
        """The administrator's."""
        return ApiAccess(self.api_port, self.pki / "ca.crt", self.pki / "admin.crt", self.pki / "admin.key")

    def labels(self) -> dict[str, str]:
        """Everything in the engine that has these is removed with the cluster."""
        return {labels.STACK: self.id, labels.STATE: str(state.state_root())}


_SAVED = TypeAdapter(Cluster)


def save_cluster(cluster: Cluster) -> None:
    """Write atomically."""
    draft = cluster.folder / "cluster.json.new"
    draft.write_bytes(_SAVED.dump_json(cluster))
    draft.replace(cluster_state.saved_file(cluster.id))


def load_cluster(cluster_id: str) -> Cluster:
    """Raises BadInput when there is no such cluster, RigError when its file cannot be read."""
    try:
        return _SAVED.validate_json(cluster_state.saved_file(cluster_id).read_bytes())
    except FileNotFoundError:
        raise BadInput(f"No cluster {cluster_id!r}.", next_step="sim cluster up") from None
    except (ValidationError, OSError) as error:
        raise RigError(
            f"The saved state of cluster {cluster_id} cannot be read.",
            evidence=str(error)[:300],
            next_step=f"sim cluster down --stack {cluster_id}",
        ) from error


def resolve_cluster_id(name: str | None) -> str:
    """The named cluster, or the only one. Raises BadInput when there is none, or several to choose from."""
    known = cluster_state.remembered()
    if name and name not in known:
        evidence = f"known: {', '.join(known) or 'none'}"
        raise BadInput(f"No cluster {name!r}.", evidence=evidence, next_step="sim cluster up")
    if not known:
        raise BadInput("No cluster is up.", next_step="sim cluster up")
    if not name and len(known) > 1:
        raise BadInput(f"Several clusters are up: {', '.join(known)}.", next_step=f"--stack {known[0]}")
    return name or known[0]
