"""Starts the containers that have an address in a cluster's network, and ports on this machine's loopback."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from typing import Any

import docker
from docker.errors import NotFound

from sim.backends.containers import labels
from sim.backends.kubernetes.cluster import Cluster
from sim.backends.kubernetes.control_plane.settings import SYSTEM_CPU_SHARES
from sim.topology.plan.model import LOOPBACK


def start_with_ports(
    client: docker.DockerClient, cluster: Cluster, name: str, *, host: int, ports: Iterable[int], **options: Any
) -> None:
    """Replaces a container of that name. Raises the engine's errors."""
    with suppress(NotFound):
        client.api.remove_container(name, force=True)
    client.containers.create(
        cluster.tools_image,
        name=name,
        labels=cluster.labels() | {labels.ROLE: "ports"},
        network=cluster.network,
        networking_config={cluster.network: client.api.create_endpoint_config(ipv4_address=cluster.address(host))},
        ports={f"{port}/tcp": (LOOPBACK, None) for port in ports},
        cpu_shares=SYSTEM_CPU_SHARES,
        cap_drop=["ALL"],
        security_opt=["no-new-privileges"],
        userns_mode="host",
        **options,
    ).start()


def local_ports_of(client: docker.DockerClient, name: str) -> dict[int, int]:
    """Returns the port on loopback for each of the container's; none unless it runs. Raises the engine's errors."""
    try:
        bound = client.api.inspect_container(name)["NetworkSettings"]["Ports"] or {}
    except NotFound:
        return {}
    return {int(port.partition("/")[0]): int(places[0]["HostPort"]) for port, places in bound.items() if places}
