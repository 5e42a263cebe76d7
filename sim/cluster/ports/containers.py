"""Starts the containers that have an address in a cluster's network, and ports on this machine's loopback."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from typing import Any

import docker
from docker.errors import NotFound

from sim.cluster.cluster import Cluster
from sim.cluster.control_plane.settings import SYSTEM_CPU_SHARES
from sim.engine import labels
from sim.engine.network.host_ports import HostPorts
from sim.engine.tunnel.sharing import await_ports, is_tunnelled
from sim.topology.plan.model import LOOPBACK


def start_with_ports(
    client: docker.DockerClient, cluster: Cluster, name: str, *, host: int, ports: Iterable[int], **options: Any
) -> None:
    """Replaces a container of that name. Raises the engine's errors."""
    with suppress(NotFound):
        client.api.remove_container(name, force=True)
    # The engine would choose among the ports that this machine's outgoing connections have.
    host_ports = HostPorts(client, ())
    bound = {port: host_ports.choose() if is_tunnelled() else None for port in ports}
    client.containers.create(
        cluster.tools_image,
        name=name,
        labels=cluster.labels()
        | {labels.ROLE: "ports", labels.PORTS: " ".join(map(str, filter(None, bound.values())))},
        network=cluster.network,
        networking_config={cluster.network: client.api.create_endpoint_config(ipv4_address=cluster.address(host))},
        ports={f"{port}/tcp": (LOOPBACK, host_port) for port, host_port in bound.items()},
        cpu_shares=SYSTEM_CPU_SHARES,
        cap_drop=["ALL"],
        security_opt=["no-new-privileges"],
        userns_mode="host",
        **options,
    ).start()


def local_ports_of(client: docker.DockerClient, name: str) -> dict[int, int]:
    """Returns the port on loopback for each of the container's; none unless it runs.

    Raises RigError, and the engine's errors.
    """
    try:
        bound = client.api.inspect_container(name)["NetworkSettings"]["Ports"] or {}
    except NotFound:
        return {}
    local = {int(port.partition("/")[0]): int(places[0]["HostPort"]) for port, places in bound.items() if places}
    await_ports(local.values())
    return local
