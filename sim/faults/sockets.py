"""Watches the connections that a pod makes, in its network namespace. The pod's image needs no tool for that."""

from __future__ import annotations

import ipaddress
import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime

from sim.errors import RigError
from sim.faults.netfilter import apply_script, deletion_script, listing_command, table_name, undo_step
from sim.policies.objects import Protocol
from sim.scenario import ScenarioContext
from sim.stacks.undo import ActiveFault

_ESTABLISHED = "01"
_BETWEEN_SAMPLES_S = 0.3
# After connection tracking (-200), and before the network policies (0) drop a packet.
_WATCH = """\
table inet {name} {{
 set tried {{ type ipv4_addr . inet_proto . inet_service; size 4096; flags dynamic; }}
 chain output {{
  type filter hook output priority -10; policy accept;
  oifname "lo" accept
  ct state new meta nfproto ipv4 meta l4proto {{ tcp, udp }} add @tried {{ ip daddr . meta l4proto . th dport }}
 }}
}}
"""


@dataclass(frozen=True, slots=True, order=True)
class Attempt:
    """A connection that a pod has begun, whether or not anything answered."""

    address: str
    protocol: Protocol
    port: int


@contextmanager
def watching_attempts(context: ScenarioContext, server: str) -> Iterator[Callable[[], list[Attempt]]]:
    """Yields a function that lists the pod's attempts since the block began. It changes no packet. Raises RigError."""
    control, name = context.control, table_name(context)
    began_at = datetime.now(UTC).isoformat(timespec="milliseconds")
    stored = ActiveFault("a watch of connections", (server,), (undo_step(server, name),), began_at)

    def attempts() -> list[Attempt]:
        code, output = control.in_network(server, listing_command(name))
        if code:
            raise RigError(f"The connections of {server} could not be listed.", evidence=output[-300:])
        found = []
        for entry in json.loads(output)["nftables"]:
            for element in entry.get("set", {}).get("elem", ()):
                address, protocol, port = element["concat"]
                found.append(Attempt(address, Protocol(protocol.upper()), int(port)))
        return sorted(found)

    control.record_fault(stored)
    try:
        apply_script(control, server, _WATCH.format(name=name))
        yield attempts
    finally:
        apply_script(control, server, deletion_script(name))
        control.clear_fault(stored)


def lasting_peers(context: ScenarioContext, server: str, port: int) -> list[str]:
    """The addresses to whose port the pod keeps a TCP connection, unlike one for each request. Raises RigError."""
    earlier = _connections(context, server)
    context.clock.sleep_s(_BETWEEN_SAMPLES_S)
    lasting = earlier & _connections(context, server)
    return sorted({address for _, address, peer_port in lasting if peer_port == port})


def _connections(context: ScenarioContext, server: str) -> set[tuple[str, str, int]]:
    """The pod's own end, and the peer's IPv4 address and port. Some runtimes use IPv6 sockets for those."""
    _, output = context.control.in_network(server, ("cat", "/proc/net/tcp", "/proc/net/tcp6"))
    if "local_address" not in output:  # not the exit code: a kernel without IPv6 lacks the second file
        raise RigError(f"The sockets of {server} could not be listed.", evidence=output[-300:], next_step="sim doctor")
    connections = set()
    for line in output.splitlines():
        columns = line.split()
        if len(columns) > 3 and columns[3] == _ESTABLISHED:
            address, _, port = columns[2].partition(":")
            in_network_order = bytes.fromhex(address[-8:])[::-1]
            connections.add((columns[1], str(ipaddress.IPv4Address(in_network_order)), int(port, 16)))
    return connections
