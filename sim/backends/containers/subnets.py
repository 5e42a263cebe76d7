"""Creates the network of a stack's pods, on a /24 subnet that the engine does not use and the host does not route."""

from __future__ import annotations

import ipaddress
import random
from collections.abc import Iterable, Mapping
from pathlib import Path

import docker
from docker.errors import APIError

from sim.backends.containers.engine import engine_message
from sim.errors import RigError

Network = ipaddress.IPv4Network
# A separate range inside 10.0.0.0/8 (RFC 1918), outside the engine's default pools.
RANGE = ipaddress.IPv4Network("10.213.0.0/16")


def engine_networks(client: docker.DockerClient) -> tuple[Network, ...]:
    """Subnets of all the engine's networks."""
    found = []
    for network in client.api.networks():
        for pool in (network.get("IPAM") or {}).get("Config") or ():
            parsed = ipaddress.ip_network(pool.get("Subnet", "::/128"), strict=False)
            if isinstance(parsed, Network):
                found.append(parsed)
    return tuple(found)


def host_routes(table: Path = Path("/proc/net/route")) -> tuple[Network, ...]:
    """Subnets in the host's routing table, without the default route; none where the table cannot be read."""
    if not table.exists():
        return ()
    routes = []
    for line in table.read_text().splitlines()[1:]:
        fields = line.split()
        destination, mask = (int.from_bytes(bytes.fromhex(fields[i]), "little") for i in (1, 7))
        if mask:
            routes.append(Network((destination, mask.bit_count()), strict=False))
    return tuple(routes)


def free_subnets(taken: Iterable[Network]) -> tuple[Network, ...]:
    used = tuple(taken)
    return tuple(
        subnet for subnet in RANGE.subnets(new_prefix=24) if not any(subnet.overlaps(network) for network in used)
    )


def choose_subnet(client: docker.DockerClient, rng: random.Random) -> str:
    """A random free subnet, so that two stacks starting at once rarely choose the same.

    Raises RigError when none is free.
    """
    free = free_subnets((*engine_networks(client), *host_routes()))
    if not free:
        raise RigError(f"No /24 is free in {RANGE}.", next_step="sim sweep, or remove unused networks of the engine")
    return str(rng.choice(free))


def create_pod_network(client: docker.DockerClient, name: str, subnet: str, labels: Mapping[str, str]) -> None:
    """Raises RigError when the subnet has been taken in the meantime."""
    pool = docker.types.IPAMPool(subnet=subnet, gateway=str(ipaddress.ip_network(subnet)[1]))
    try:
        client.networks.create(
            name,
            driver="bridge",
            ipam=docker.types.IPAMConfig(pool_configs=[pool]),
            labels=dict(labels),
            # Pods reach each other and the host's published ports, never the internet.
            options={"com.docker.network.bridge.enable_ip_masquerade": "false"},
        )
    except APIError as error:
        raise RigError(
            f"The pod network {subnet} could not be created.", evidence=engine_message(error), next_step="sim doctor"
        ) from error
