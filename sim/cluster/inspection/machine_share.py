"""What a cluster takes of the engine's machine, and what that has left for further clusters."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from docker.errors import DockerException

from sim.cluster.control_plane.settings import SYSTEM_CPU_SHARES
from sim.cluster.nodes.containers import NODE_ROLE
from sim.cluster.resources import NODES, PODS
from sim.cluster.running import RunningCluster
from sim.engine import host, labels
from sim.engine.connection import no_answer
from sim.engine.container import container_limits
from sim.engine.doctor.host_limits import read_limits
from sim.engine.doctor.limit_checks import max_clusters
from sim.engine.host_helper import ask_host
from sim.engine.on_host import machine

if TYPE_CHECKING:
    import docker

_ALIVE = frozenset({"running", "restarting"})
_NODE_CPU_SHARES = 1024
_YIELDING_CPU_SHARES = 256
"""Each container's CPU weight while its cluster yields. Its control plane then weighs as much as another's node."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Footprint:
    """What a cluster uses of the machine, and what is left. A limit is None where it cannot be read."""

    memory_bytes: int
    image_bytes: int
    free_memory_bytes: int
    free_disk_bytes: int | None
    max_clusters: int | None
    """How many like it the kernel's limits allow."""


def measure_footprint(client: docker.DockerClient, running: RunningCluster) -> Footprint:
    """Measures what the cluster takes of the machine. Raises RigError."""
    cluster_id = running.cluster.id
    containers = [container["Id"] for container in _containers(client, cluster_id)]
    with ThreadPoolExecutor(len(containers) or 1) as pool:  # the engine takes up to a second for each
        usages = list(pool.map(lambda container: container_limits.usage(client, container, cluster_id), containers))
    free_memory_bytes, _ = host.available_memory_bytes(client)
    image_sizes: set[int] = set()
    for node in running.api.items(NODES):
        image_sizes.update(image.get("sizeBytes", 0) for image in node["status"].get("images", ()))
    return Footprint(
        memory_bytes=sum(usage.memory_bytes for usage in usages),
        image_bytes=sum(image_sizes),
        free_memory_bytes=free_memory_bytes,
        free_disk_bytes=ask_host(client, machine.free_disk_bytes),
        max_clusters=max_clusters(read_limits(client), pods=len(running.api.items(PODS))),
    )


def set_cpu_weight(client: docker.DockerClient, cluster_id: str, *, yields: bool) -> None:
    """A cluster that ``yields`` lets others have the CPU first. Raises RigError."""
    try:
        for container in _containers(client, cluster_id):
            shares = _NODE_CPU_SHARES if container["Labels"].get(labels.ROLE) == NODE_ROLE else SYSTEM_CPU_SHARES
            client.api.update_container(container["Id"], cpu_shares=_YIELDING_CPU_SHARES if yields else shares)
    except (DockerException, OSError) as error:
        raise no_answer(error) from error


def running_containers(client: docker.DockerClient, cluster_id: str) -> set[str]:
    """Returns the names of those that run, or that the engine is restarting. Raises RigError."""
    containers = _containers(client, cluster_id)
    return {container["Names"][0].lstrip("/") for container in containers if container["State"] in _ALIVE}


def _containers(client: docker.DockerClient, cluster_id: str) -> list[dict[str, Any]]:
    try:
        return list(client.api.containers(all=True, filters={"label": f"{labels.STACK}={cluster_id}"}))
    except (DockerException, OSError) as error:
        raise no_answer(error) from error
