"""The connections that audited policies would have denied: source, destination, count, and the isolating policies."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

import msgspec

from sim.errors import RigError
from sim.policies.matching import Resolved
from sim.policies.nftables import denied_set
from sim.policies.objects import Direction, Protocol

NODE = "the node"
_SETS = {denied_set(direction, version): direction for direction in Direction for version in (4, 6)}
_Key = tuple[str, str, Protocol, int]


@dataclass(frozen=True, slots=True)
class Denial:
    """``source`` and ``destination`` are pods (``namespace/name``), :data:`NODE`, or addresses outside the cluster.

    ``times`` counts connections, or packets for connections that got no answer. ``isolated_by`` are the policies
    without a rule for it.
    """

    source: str
    destination: str
    protocol: Protocol
    port: int
    times: int
    isolated_by: tuple[str, ...]


def denials(resolved: Resolved, tables: Mapping[str, str]) -> tuple[Denial, ...]:
    """Pod → its table, as ``nft -j`` lists it.

    A connection that both ends would have denied counts once. Most frequent first.
    """
    cluster = resolved.cluster
    names = {address: pod.full_name for pod in cluster.pods for address in pod.addresses}
    names |= dict.fromkeys(cluster.node_addresses, NODE)
    places = {pod.full_name: index for index, pod in enumerate(cluster.pods)}
    times: dict[_Key, int] = {}
    policies: dict[_Key, dict[str, None]] = {}
    for pod, table in tables.items():
        for direction, address, protocol, port, count in _noted(table):
            other = names.get(address, address)
            ends = (other, pod) if direction is Direction.INGRESS else (pod, other)
            key = (*ends, protocol, port)
            times[key] = max(times.get(key, 0), count)
            policies.setdefault(key, {}).update(dict.fromkeys(resolved.sides[places[pod], direction].isolated_by))
    found = [Denial(*key, count, tuple(policies[key])) for key, count in times.items()]
    return tuple(sorted(found, key=lambda denial: (-denial.times, denial.source, denial.destination, denial.port)))


def _noted(table: str) -> Iterable[tuple[Direction, str, Protocol, int, int]]:
    """Direction, address of the other end, protocol, port and number."""
    try:
        for item in msgspec.json.decode(table)["nftables"]:
            found = item.get("set", {})
            if found.get("name") in _SETS:
                for element in found.get("elem", ()):
                    address, protocol, port = element["elem"]["val"]["concat"]
                    count = int(element["elem"]["counter"]["packets"])
                    yield _SETS[found["name"]], str(address), Protocol(protocol.upper()), int(port), count
    except (msgspec.DecodeError, KeyError, TypeError, AttributeError, ValueError) as error:
        raise RigError("nft's list of denied connections could not be read.", evidence=table[:80]) from error
