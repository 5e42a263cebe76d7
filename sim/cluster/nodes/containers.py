"""Runs each node as a container of the local engine, without ``--privileged``."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

import docker
import yaml
from docker.types import Mount

from sim.cluster.cluster import SERVICE_SUBNET, Cluster
from sim.cluster.control_plane.certificates import node_credentials
from sim.cluster.control_plane.settings import GO_ENVIRONMENT
from sim.cluster.nodes import configuration
from sim.engine import labels
from sim.engine.container.copying import copy_into
from sim.engine.container.ulimits import ulimits
from sim.engine.output.log_excerpt import log_excerpt
from sim.errors import RigError
from sim.support.open_files import NODE_OPEN_FILES

DISKS = "/disks"
"""In every node: one volume with a folder for each PersistentVolume."""
KUBELET_FOLDER = "/var/lib/kubelet"
_CORES, _MEMORY_KIB = 32, 128 * 2**20
NODE_ROLE = "node"
_LOG_LINES = 200


class Nodes:
    """Creates and starts the nodes' containers. Raises the engine's own errors."""

    def __init__(self, client: docker.DockerClient, cluster: Cluster) -> None:
        self._client = client
        self._cluster = cluster

    def container(self, node: str) -> str:
        return labels.container_name(self._cluster.id, node)

    def volume(self, name: str) -> str:
        """Created if it is missing."""
        full_name = labels.volume_name(self._cluster.id, name)
        self._client.volumes.create(full_name, labels=self._cluster.labels())
        return full_name

    def create(self) -> None:
        with ThreadPoolExecutor() as pool:
            list(pool.map(self._create, self._cluster.nodes))

    def start(self, nodes: Iterable[str]) -> None:
        """Starts these nodes. No error for one that runs already."""
        with ThreadPoolExecutor() as pool:
            list(pool.map(self._client.api.start, map(self.container, nodes)))

    def states(self) -> Mapping[str, str]:
        """Node → running, exited, …, or missing."""
        wanted = {"label": [f"{labels.STACK}={self._cluster.id}", f"{labels.ROLE}={NODE_ROLE}"]}
        containers = self._client.api.containers(all=True, filters=wanted)
        found = {container["Labels"][labels.SERVER]: container["State"] for container in containers}
        return {node: found.get(node, "missing") for node in self._cluster.nodes}

    def started_at(self, nodes: Iterable[str]) -> dict[str, str]:
        """When each was last started, by the engine's clock."""
        return {node: self._client.api.inspect_container(self.container(node))["State"]["StartedAt"] for node in nodes}

    def require_not_exited(self, nodes: Sequence[str]) -> None:
        """Checks that none has exited. Raises RigError with the end of the node's log."""
        for node, state in self.states().items():
            if node in nodes and state == "exited":
                log = self._client.api.logs(self.container(node), tail=_LOG_LINES).decode(errors="replace")
                what = f"{node} of cluster {self._cluster.id} has exited."
                raise RigError(what, evidence=log_excerpt(log), next_step="sim doctor, then sim cluster up again")

    def run(self, node: str, *argv: str) -> tuple[int, str]:
        """A command as the node's root: its exit code and output."""
        api = self._client.api
        command = api.exec_create(self.container(node), list(argv))
        output = api.exec_start(command).decode(errors="replace")
        return int(api.exec_inspect(command)["ExitCode"]), output

    def output_of(self, node: str, *argv: str) -> bytes:
        """The standard output of a command as the node's root, whatever its exit code."""
        api = self._client.api
        return bytes(api.exec_start(api.exec_create(self.container(node), list(argv), stderr=False)))

    def _create(self, node: str) -> None:
        cluster = self._cluster
        files = node_credentials(cluster, node) | {
            "kubelet.yaml": yaml.safe_dump(configuration.kubelet()).encode(),
            "cni/pods.conflist": json.dumps(configuration.pod_network(cluster)).encode(),
            "registries/_default/hosts.toml": configuration.registries(node).encode(),
            "Corefile": configuration.COREFILE.encode(),
            "pods/coredns.yaml": yaml.safe_dump(configuration.dns_pod()).encode(),
        }
        machine = ", ".join(cluster.machine_addresses)
        endpoint = self._client.api.create_endpoint_config(ipv4_address=cluster.node_address(node))
        self._client.containers.create(
            cluster.node_image,
            name=self.container(node),
            hostname=node,
            labels=cluster.labels() | {labels.ROLE: NODE_ROLE, labels.SERVER: node},
            environment={
                **GO_ENVIRONMENT,
                "ADDRESS": cluster.node_address(node),
                "MACHINE": f"{{ {machine} }}",  # a set of nftables
                "SERVICES": SERVICE_SUBNET,
                "ZONE": cluster.nodes[node],
                "CORES": str(_CORES),
                "MEMORY_KIB": str(_MEMORY_KIB),
            },
            network=cluster.network,
            networking_config={cluster.network: endpoint},
            mounts=[
                Mount(configuration.REGISTRY_FOLDER, self.volume("registry"), read_only=True),
                Mount(configuration.IMAGES, self.volume(f"{node}-images")),
                *(
                    Mount(f"{configuration.ALL_IMAGES}/{node}", self.volume(f"{node}-images"), read_only=True)
                    for node in cluster.nodes
                ),
                Mount(KUBELET_FOLDER, self.volume(f"{node}-kubelet")),
                Mount(configuration.ADDRESSES, self.volume("addresses")),
                Mount(DISKS, self.volume("disks")),
            ],
            tmpfs={"/run": "exec"},
            cap_add=["SYS_ADMIN", "NET_ADMIN", "SYS_PTRACE", "IPC_LOCK"],
            security_opt=["seccomp=unconfined", "apparmor=unconfined", "label=disable"],
            ulimits=ulimits(self._client, NODE_OPEN_FILES),
            cgroupns="private",
            userns_mode="host",
            log_config=docker.types.LogConfig(type="json-file", config={"max-size": "10m", "max-file": "2"}),
        )
        placed = {f".{configuration.FOLDER}/{name}": content for name, content in files.items()}
        copy_into(self._client, self.container(node), "/", placed, 0o600)
