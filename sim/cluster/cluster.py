"""What is saved about a cluster between commands. It lives in a stack's folder, so it is removed like a stack."""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from sim.cluster.api import Context
from sim.engine import labels
from sim.engine.images.server_versions import ServerVersions
from sim.errors import BadInput, RigError
from sim.stacks.saved import cluster_state, state
from sim.support.whole_files import replace_file
from sim.topology.plan.model import LOOPBACK

DEFAULT_ID = "cluster"
CLUSTER_DOMAIN = "cluster.local"
SERVICE_SUBNET = "10.96.0.0/16"
"""These addresses exist only in the nodes' packet filters, so they collide with nothing on the machine."""
INNER_API_PORT = 6443
DNS_ADDRESS = "10.96.0.10"
MACHINE_HOST, API_HOST, FIRST_NODE_HOST, FIRST_POD_HOST = 1, 2, 11, 32
"""Places in a cluster's subnet. The control plane's other programs follow the API server."""
REGISTRY_HOST, PORT_HOSTS = 6, (7, 8, 9, 10)
"""The containers with ports on loopback; see :mod:`.nodes.registry_tunnel` and :mod:`.ports.published`."""


@dataclass(frozen=True, slots=True)
class Cluster:
    """What is saved about a cluster.

    ``nodes``: name → zone. ``topology`` is the topology file's text, for the images and the stand-in operators.
    """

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
    node_image: str = ""
    """Empty for an API server alone, and for a cluster whose nodes were stand-ins; see :mod:`.nodes.migration`."""
    pulls_newer: bool = False
    """False for a cluster that was made when the newer versions were always built."""
    metrics_image: str | None = None
    """Empty for a cluster without metrics-server. None for one that was made when the nodes' image had it."""
    publishes_ports: bool = False
    """False for a cluster of 0.5 or earlier: its nodes mount this machine's files, and sim dials its pods."""

    @property
    def has_metrics(self) -> bool:
        return self.metrics_image != ""

    def address(self, host: int) -> str:
        return str(ipaddress.ip_network(self.subnet)[host])

    @property
    def machine_addresses(self) -> list[str]:
        """The addresses from which this machine's connections reach the pods."""
        return [self.address(host) for host in (MACHINE_HOST, *(PORT_HOSTS if self.publishes_ports else ()))]

    def node_address(self, node: str) -> str:
        return self.address(FIRST_NODE_HOST + list(self.nodes).index(node))

    @property
    def server(self) -> str:
        return f"https://{LOOPBACK}:{self.api_port}"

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
    def context(self) -> Context:
        """The administrator's, in a file of sim's own: users change the other one."""
        own = self.pki / "admin.conf"
        return Context(f"sim-{self.id}", own if own.is_file() else self.kubeconfig)

    def labels(self) -> dict[str, str]:
        """Everything in the engine that has these is removed with the cluster."""
        return state.owner_labels(self.id)


_SAVED = TypeAdapter(Cluster)


def save_cluster(cluster: Cluster) -> None:
    """Write atomically."""
    replace_file(cluster_state.saved_file(cluster.id), _SAVED.dump_json(cluster))


def load_cluster(cluster_id: str) -> Cluster:
    """Reads a saved cluster. Raises BadInput when there is no such cluster, RigError when its file cannot be read."""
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
