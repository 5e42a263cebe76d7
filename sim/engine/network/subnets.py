"""Creates the network of a stack's pods, on a /24 subnet that the engine does not use and the host does not route."""

from __future__ import annotations

import ipaddress
import os
import random
from collections.abc import Iterable, Mapping
from contextlib import suppress

import docker
from docker.errors import APIError

from sim.engine.connection import engine_message
from sim.engine.host_helper import ask_host
from sim.engine.on_host import machine
from sim.errors import BadInput, RigError

Network = ipaddress.IPv4Network
# A separate range inside 10.0.0.0/8 (RFC 1918), outside the engine's default pools.
RANGE = ipaddress.IPv4Network("10.213.0.0/16")
RANGE_VARIABLE = "SIM_SUBNETS"
OTHER_RANGE = f"another range, such as {RANGE_VARIABLE}=172.29.0.0/16"
_PRIVATE = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")
_SERVICES = Network("10.96.0.0/16")
"""A cluster's Service addresses."""


def engine_networks(client: docker.DockerClient) -> tuple[Network, ...]:
    """Subnets of all the engine's networks."""
    found = []
    for network in client.api.networks():
        for pool in (network.get("IPAM") or {}).get("Config") or ():
            parsed = ipaddress.ip_network(pool.get("Subnet", "::/128"), strict=False)
            if isinstance(parsed, Network):
                found.append(parsed)
    return tuple(found)


def subnet_range() -> Network:
    """Raises BadInput for a setting that is no private range."""
    written = os.environ.get(RANGE_VARIABLE, "").strip()
    with suppress(ValueError):
        network = Network(written or RANGE)
        is_private = any(network.subnet_of(Network(block)) for block in _PRIVATE)
        if is_private and network.prefixlen in range(16, 25) and not network.overlaps(_SERVICES):
            return network
    raise BadInput(
        f"{RANGE_VARIABLE}={written} is no private range from /16 to /24 outside {_SERVICES}.", next_step=OTHER_RANGE
    )


def host_routes(client: docker.DockerClient) -> tuple[Network, ...]:
    """The routes of the engine's host that a subnet must avoid.

    Not a wider one than sim's range through a gateway or a tunnel: a VPN claims all of 10.0.0.0/8, and uses little.
    """
    routes = {Network(route): is_near for route, is_near in (ask_host(client, machine.routes) or {}).items()}
    return tuple(route for route, is_near in routes.items() if is_near or route.prefixlen >= RANGE.prefixlen)


def free_subnets(taken: Iterable[Network]) -> tuple[Network, ...]:
    used = tuple(taken)
    return tuple(subnet for subnet in subnet_range().subnets(new_prefix=24) if not any(map(subnet.overlaps, used)))


def choose_subnet(client: docker.DockerClient, rng: random.Random) -> str:
    """A random free subnet, so that two stacks starting at once rarely choose the same.

    Raises RigError when none is free.
    """
    free = free_subnets((*engine_networks(client), *host_routes(client)))
    if not free:
        raise RigError(f"No /24 is free in {subnet_range()}.", next_step=f"sim sweep, or {OTHER_RANGE}")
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
