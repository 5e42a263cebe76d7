"""Generates the nftables table that gives a pod the Service addresses, in the pod's own network namespace.

The destination is translated before any filter, so egress policies judge the endpoint's address, as behind kube-proxy.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Mapping, Sequence

from sim.backends.kubernetes.cluster import SERVICE_SUBNET
from sim.backends.kubernetes.network.services import Endpoint, ServicePort

TABLE = "ip sim_services"

Affinity = Mapping[tuple[str, str, int], tuple[str, int]]
"""For one client: address, protocol and port of a sticky Service → address and port of the endpoint."""


def choose_endpoints(ports: Sequence[ServicePort], client: str, node: str, before: Affinity) -> Affinity:
    """The table has one client, so ``sessionAffinity: ClientIP`` is one endpoint, kept for as long as it is usable."""
    chosen = {}
    for port in ports:
        usable = [(found.address, found.port) for found in port.usable(node)] if port.sticky else []
        if usable:
            kept = before.get(_key(port))
            # By a hash, so that clients are spread and a new agent mostly chooses the same.
            first = min(usable, key=lambda target: hashlib.sha256(f"{client} {target[0]}".encode()).digest())
            chosen[_key(port)] = kept if kept is not None and kept in usable else first
    return chosen


def render_services(ports: Sequence[ServicePort], subnet: str, node: str, affinity: Affinity) -> str:
    """Input for ``nft -f -`` in a pod on ``node``.

    The table is flushed, not deleted: its chains stay hooked, so no connection passes untranslated during the change.
    """
    rules = "".join(f"    {rule}\n" for port in ports for rule in _translations(port, node, affinity))
    return f"""add table {TABLE}
flush table {TABLE}
table {TABLE} {{
  chain services {{
    type nat hook output priority -100; policy accept;
{rules}  }}
  chain no_endpoints {{
    type filter hook output priority filter - 10; policy accept;
    ip daddr {SERVICE_SUBNET} ct state invalid drop
    ip daddr {SERVICE_SUBNET} meta l4proto tcp reject with tcp reset
    ip daddr {SERVICE_SUBNET} reject
  }}
  chain outside {{
    type filter hook output priority filter + 10; policy accept;
    ip daddr != {subnet} ip daddr != 127.0.0.0/8 ct state new reject with icmp type net-unreachable
  }}
}}
"""


def _translations(port: ServicePort, node: str, affinity: Affinity) -> Iterator[str]:
    kept = affinity.get(_key(port))
    targets = port.usable(node) if kept is None else (Endpoint(*kept),)
    match = f"ip daddr {port.address} {port.protocol.lower()} dport {port.port}"
    for index, target in enumerate(targets):
        # At random, as kube-proxy does: a counter would send the first connection of every pod to the same endpoint.
        left = len(targets) - index
        chance = f" numgen random mod {left} == 0" if left > 1 else ""
        yield f"{match}{chance} dnat to {target.address}:{target.port}"


def _key(port: ServicePort) -> tuple[str, str, int]:
    return port.address, port.protocol, port.port
