"""What keeps a workload from running a second pod, and whether a server is declared to be a cache.

Advice and patches ask here before they propose more replicas, a surge or a PVC. The answers also hold for the
inventory that is stored with a report.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.read.values import entries
from sim.support.plain import at


class ScalingLimit(Enum):
    SERVER = auto()
    """A second pod of a database, broker or cache has other data, unless replication is set up."""
    VOLUME = auto()
    """The workload has data on a volume that is not known to be shared between nodes."""
    HOST_PORT = auto()
    ANTI_AFFINITY = auto()


@dataclass(frozen=True, slots=True)
class Obstacle:
    """What keeps a workload from running a second pod.

    ``what`` names it in a sentence: ``PostgreSQL``, ``the PVC uploads``, ``hostPort 80``.
    """

    limit: ScalingLimit
    what: str

    @property
    def is_about_data(self) -> bool:
        """Whether it holds on any cluster. The others only ask for a node that has none of the workload's pods."""
        return self.limit in {ScalingLimit.SERVER, ScalingLimit.VOLUME}


def replica_obstacle(inventory: Inventory, workload: Workload) -> Obstacle | None:
    """Why raising ``replicas`` would not give the workload a second working pod; None if the manifests show nothing."""
    if servers := servers_in(inventory, workload):
        return Obstacle(ScalingLimit.SERVER, servers[0].store.title)
    if obstacle := volume_obstacle(workload):
        return obstacle
    templates = [pvc for pvc in _unshared_pvcs(workload).values() if workload.replicas <= 1]
    return Obstacle(ScalingLimit.VOLUME, f"the PVC {templates[0]}") if templates else None


def surge_obstacle(inventory: Inventory, workload: Workload) -> Obstacle | None:
    """Why an update may be unable to start a new pod beside the old ones; None if the manifests show nothing."""
    for server in servers_in(inventory, workload):
        if not (server.durability.is_cache or is_declared_cache(server)):
            return Obstacle(ScalingLimit.SERVER, server.store.title)
    return volume_obstacle(workload) or placement_obstacle(workload)


def volume_obstacle(workload: Workload) -> Obstacle | None:
    """A volume with data that all its pods name, and that pods on two nodes cannot share.

    A PVC that is not in the manifests counts: most are ReadWriteOnce. A volumeClaimTemplate gives each pod its own.
    """
    named_by_all = [at(volume, "name") for volume in entries(workload.spec.get("volumes"))]
    for volume, pvc in _unshared_pvcs(workload).items():
        if volume in named_by_all:
            return Obstacle(ScalingLimit.VOLUME, f"the PVC {pvc}")
    if volume := workload.traits.host_data_volume:
        return Obstacle(ScalingLimit.VOLUME, f"the hostPath volume {volume}")
    return None


def placement_obstacle(workload: Workload) -> Obstacle | None:
    """What allows only one of its pods on a node. The manifests do not say whether a node is free."""
    if port := workload.traits.host_port:
        return Obstacle(ScalingLimit.HOST_PORT, f"hostPort {port}")
    if workload.traits.repels_own_pods:
        return Obstacle(ScalingLimit.ANTI_AFFINITY, "its required podAntiAffinity")
    return None


def is_declared_cache(server: Server) -> bool:
    """Whether its settings let it evict any entry, and nothing is set up to keep the entries.

    Either alone is no declaration: a volume is easily forgotten, and a store with persistence may evict as well.
    """
    return server.evicts_without_log and (server.durability.is_cache or server.has_no_persistent_volume)


def servers_in(inventory: Inventory, workload: Workload) -> list[Server]:
    return [server for server in inventory.stateful if server.workload.id == workload.id]


def _unshared_pvcs(workload: Workload) -> dict[str, str]:
    """The name of each mounted volume → that of its PVC or template, unless several nodes can mount it."""
    mounts = (mount for container in workload.containers for mount in container.mounts if mount.claim)
    return {mount.volume: mount.claim for mount in mounts if mount.claim not in workload.traits.shared_pvcs}
