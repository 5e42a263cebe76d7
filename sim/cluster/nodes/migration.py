"""Gives real nodes to a kept cluster whose nodes were stand-ins, which ran each pod as containers of the engine.

Its objects, authority, port and kubeconfig stay. Pods are stopped and start again on the node of the same name, with
their claims and emptyDirs; those that :mod:`.admission` would change are replaced.
Each step can be repeated, and the old volumes go only after the new state is saved.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import TYPE_CHECKING

from docker.types import Mount

from sim.cluster.api import KubernetesApi
from sim.cluster.cluster import Cluster, save_cluster
from sim.cluster.control_plane.certificates import METRICS_NAMESPACE, write_credentials
from sim.cluster.control_plane.containers import ControlPlane
from sim.cluster.control_plane.prerequisites import METRICS_COMPONENT, NODE_COMPONENT, cluster_images
from sim.cluster.nodes.admission import needs_admission
from sim.cluster.nodes.containers import Nodes
from sim.cluster.nodes.system_objects import DNS_SERVICE, DRIVER, METRICS_API
from sim.cluster.resources import (
    API_SERVICES,
    ENDPOINT_SLICES,
    PODS,
    SERVICES,
    VOLUMES,
    Object,
    name_of,
    namespace_of,
    uid_of,
)
from sim.cluster.running import RunningCluster
from sim.engine import labels
from sim.errors import RigError
from sim.stacks.saved import cluster_state
from sim.topology.plan.cluster import DNS_POD

if TYPE_CHECKING:
    import docker

_POD_UID, _NODE, _CONTAINER, _VOLUME_UID = "sim.pod-uid", "sim.node", "sim.container", "sim.persistent-volume"
_UNFINISHED = "migrating"
_STOP_S = 60
_COPY = 'mkdir -p "/to/$1" && cp -a /from/. "/to/$1" && mkdir -p "/to/$2" && touch "/to/$2/ready"'


def migrate(client: docker.DockerClient, old: Cluster, say: Callable[[str], None]) -> Cluster:
    """Returns the cluster with all its containers created, and none started. Raises the engine's errors."""
    images = cluster_images(client, say)
    say(f"cluster {old.id} gets real nodes; its pods start again with their data")
    cluster = replace(
        old,
        node_image=images[NODE_COMPONENT].reference,
        metrics_image=images[METRICS_COMPONENT].reference,
        publishes_ports=True,
    )
    own = {"label": f"{labels.STACK}={cluster.id}"}
    cluster_state.stop_agent(cluster.id)
    containers = client.api.containers(all=True, filters=own)
    with ThreadPoolExecutor(16) as pool:
        servers = [container["Id"] for container in containers if _CONTAINER in container["Labels"]]
        list(pool.map(lambda server: client.api.stop(server, timeout=_STOP_S), servers))
        list(pool.map(lambda container: client.api.remove_container(container["Id"], force=True), containers))
    nodes = Nodes(client, cluster)
    moved = []
    for volume in client.api.volumes(filters=own)["Volumes"] or ():
        for target, path, ready in _places(volume["Name"], volume["Labels"], volume.get("Options")):
            _copy(client, cluster, (volume["Name"], nodes.volume(target)), path, ready)
            moved.append(volume["Name"])
    write_credentials(cluster)
    ControlPlane(client, cluster).create()
    nodes.create()
    (cluster.folder / _UNFINISHED).touch()
    save_cluster(cluster)
    for name in moved:
        client.api.remove_volume(name)
    return cluster


def _places(name: str, of_volume: dict[str, str], options: object) -> Iterator[tuple[str, str, str]]:
    """The nodes' volume and the path in it for an old volume's files, and the folder of the kubelet's note on them."""
    if _VOLUME_UID in of_volume:
        yield "disks", f"{_UNFINISHED}/{of_volume[_VOLUME_UID]}", _UNFINISHED
    elif _POD_UID in of_volume and not options:  # one with options is in memory
        pod = f"pods/{of_volume[_POD_UID]}"
        volume = re.sub(r".*_|-data$", "", name)
        kind = "kubernetes.io~empty-dir"
        yield f"{of_volume[_NODE]}-kubelet", f"{pod}/volumes/{kind}/{volume}", f"{pod}/plugins/{kind}/{volume}"


def _copy(client: docker.DockerClient, cluster: Cluster, volumes: tuple[str, str], *paths: str) -> None:
    _as_root(client, cluster, [Mount("/from", volumes[0], read_only=True), Mount("/to", volumes[1])], _COPY, *paths)


def _as_root(client: docker.DockerClient, cluster: Cluster, mounts: list[Mount], script: str, *words: str) -> None:
    command = ["sh", "-ec", script, "sh", *words]
    options = {"mounts": mounts, "labels": cluster.labels(), "network_mode": "none", "userns_mode": "host"}
    container = client.containers.run(cluster.node_image, command, detach=True, **options)
    try:
        if container.wait()["StatusCode"]:
            raise RigError(
                f"A volume of cluster {cluster.id} could not be moved; nothing is lost.",
                evidence=container.logs().decode(errors="replace")[-300:],
                next_step=f"free some disk space, then sim cluster up --stack {cluster.id}",
            )
    finally:
        container.remove(force=True)


def is_migrating(cluster: Cluster) -> bool:
    return (cluster.folder / _UNFINISHED).exists()


def finish_migration(client: docker.DockerClient, running: RunningCluster) -> None:
    """What needs the API server, before the nodes and the agent start."""
    cluster, api = running.cluster, running.api
    # The old volumes knew their PersistentVolume by its uid, and a node knows it by its name.
    names = [word for volume in api.items(VOLUMES) for word in (uid_of(volume), name_of(volume))]
    rename = f'cd /to; while [ $# -gt 0 ]; do [ ! -d "{_UNFINISHED}/$1" ] || mv "{_UNFINISHED}/$1" "$2"; shift 2; done'
    _as_root(client, cluster, [Mount("/to", Nodes(client, cluster).volume("disks"))], rename, *names)
    for volume in api.items(VOLUMES):
        if volume["spec"].get("csi", {}).get("driver") != DRIVER:
            _as_own_volume(api, volume)
    for pod in filter(needs_admission, api.items(PODS)):
        api.delete(PODS, namespace_of(pod), name_of(pod), {"gracePeriodSeconds": 0})
    api.delete(API_SERVICES, "", METRICS_API)
    for namespace, name in ((METRICS_NAMESPACE, "sim-metrics"), (DNS_POD.namespace, DNS_SERVICE)):
        api.delete(SERVICES, namespace, name)
        api.delete(ENDPOINT_SLICES, namespace, name)
    (cluster.folder / _UNFINISHED).unlink()


def _as_own_volume(api: KubernetesApi, volume: Object) -> None:
    """A PersistentVolume of the user's had an engine volume, whatever its source said. Now it says so."""
    api.patch(VOLUMES, "", name_of(volume), {"metadata": {"finalizers": None}})
    api.delete(VOLUMES, "", name_of(volume))
    kept = ("accessModes", "capacity", "claimRef", "persistentVolumeReclaimPolicy", "storageClassName")
    spec = {key: value for key, value in volume["spec"].items() if key in kept}
    metadata = {"name": name_of(volume), "labels": volume["metadata"].get("labels")}
    api.create(
        VOLUMES, {"metadata": metadata, "spec": spec | {"csi": {"driver": DRIVER, "volumeHandle": name_of(volume)}}}
    )
