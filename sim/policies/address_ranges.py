"""The IP blocks in policies, each represented by one address in the table of allowed connections.

Blocks that occur in exactly the same rules share one entry. The outside world is an address in none of the blocks.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from itertools import chain

from sim.policies.matching import Address, Network, parsed_address, parsed_block
from sim.policies.objects import Direction, IPBlock, PolicyCluster

OUTSIDE = "203.0.113.1"  # an address reserved for documentation (RFC 5737): the world outside the cluster
_OTHER_OUTSIDES = ("198.51.100.1", "192.0.2.1", "192.88.99.1")  # used if a policy contains OUTSIDE


@dataclass(frozen=True, slots=True)
class AddressRange:
    """``cidrs`` as written in the policies; ``address`` lies in the first, but in no smaller block inside it."""

    cidrs: tuple[str, ...]
    address: str

    @property
    def name(self) -> str:
        return self.cidrs[0]


def outside_address(cluster: PolicyCluster) -> str:
    """An address in no block of ``cluster``'s policies, except blocks that contain every address."""
    narrow = [network for network in _networks(chain.from_iterable(_rules(cluster))) if network.prefixlen]
    for text in (OUTSIDE, *_OTHER_OUTSIDES):
        address = parsed_address(text)
        if not any(address in network for network in narrow):
            return text
    return OUTSIDE


def address_ranges(cluster: PolicyCluster) -> tuple[AddressRange, ...]:
    """The address ranges, sorted by address. "0.0.0.0/0" is not one of them: it stands for the outside world.

    "::/0" is one, because the address of the outside world is not in it.
    """
    rules = _rules(cluster)
    written = _networks(chain.from_iterable(rules))
    taken = {parsed_address(text) for pod in cluster.pods for text in pod.addresses}
    taken |= set(map(parsed_address, cluster.node_addresses))
    parsed = [tuple(map(parsed_block, blocks)) for blocks in rules]
    alike: dict[frozenset[int], list[tuple[str, Address]]] = {}
    networks = sorted(written, key=lambda network: (network.version, network.network_address, network.prefixlen))
    for number, network in enumerate(networks):
        address = _free_address(network, networks[number + 1 :], taken)
        if (network.prefixlen or isinstance(network, ipaddress.IPv6Network)) and address is not None:
            holding = frozenset(
                index for index, blocks in enumerate(parsed) if any(address in block for block in blocks)
            )
            alike.setdefault(holding, []).append((written[network], address))
    return tuple(AddressRange(tuple(cidr for cidr, _ in each), str(each[0][1])) for each in alike.values())


def _rules(cluster: PolicyCluster) -> Sequence[tuple[IPBlock, ...]]:
    """The IP blocks of each rule that has any."""
    rules = (rule for policy in cluster.policies for direction in Direction for rule in policy.rules(direction))
    blocks = (tuple(peer.ip_block for peer in rule.peers if peer.ip_block is not None) for rule in rules)
    return list(dict.fromkeys(each for each in blocks if each))


def _networks(blocks: Iterable[IPBlock]) -> dict[Network, str]:
    cidrs = (cidr for block in blocks for cidr in (block.cidr, *block.excluded))
    return {ipaddress.ip_network(cidr, strict=False): cidr for cidr in cidrs}


def _free_address(network: Network, following: Sequence[Network], taken: Collection[Address]) -> Address | None:
    """The first address of ``network`` that no pod or node has and that is in none of the blocks inside it."""
    address = type(network.network_address)
    first, last = int(network.network_address), int(network.broadcast_address)
    if last - first > 1:
        first += 1  # the network address itself belongs to no host
    for inner in following:
        if inner.version != network.version or int(inner.network_address) > last:
            break
        for number in range(first, int(inner.network_address)):
            if address(number) not in taken:
                return address(number)
        first = max(first, int(inner.broadcast_address) + 1)
    return next((address(number) for number in range(first, last + 1) if address(number) not in taken), None)
