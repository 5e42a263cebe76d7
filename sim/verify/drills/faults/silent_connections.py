"""Makes open TCP connections silent: the server's end is gone, and its client never hears of that.

The rules are in the clients' own network namespaces. There they also stop a reset from the server's node, or from a
later pod with the server's address.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass

from sim.cluster.resources import Object, name_of
from sim.errors import RigError
from sim.faults.netfilter import NftablesRule, counted_packets, creation_script, deletion_script, listing_command
from sim.verify.cluster.deployed import Deployed
from sim.verify.drills.faults.dependency import run_in_network
from sim.verify.observers.sockets import address_and_port

_LIST = ("ss", "--no-header", "--tcp", "--numeric", "state", "established")
_CLOSE = ("python3", "-S", "-m", "sim.engine.on_host.closing")


@dataclass(frozen=True, slots=True, order=True)
class ClientSocket:
    """A connection as its server sees it: by the client's address and port."""

    address: str
    port: int


def connections_to(platform: Deployed, pods: Iterable[Object], ports: Collection[int]) -> set[ClientSocket]:
    """The open connections to those ports of a server's pods. Raises RigError."""
    return {connection for pod in pods for connection in _parse(run_in_network(platform, pod, _LIST), ports)}


def _parse(listing: str, ports: Collection[int]) -> Iterable[ClientSocket]:
    """Reads the lines of ``ss``."""
    for line in listing.splitlines():
        with suppress(ValueError):
            _received, _unsent, local, peer = line.split()
            address, port = address_and_port(peer)
            if int(local.rpartition(":")[2]) in ports:
                yield ClientSocket(address, int(port))


def close_at_server(platform: Deployed, pods: Iterable[Object], connections: Collection[ClientSocket]) -> None:
    """Closes the server's end, so that it holds no lock for these clients and hands them no job. Raises RigError."""
    peers = _any_of(f"dst {connection.address}:{connection.port}" for connection in sorted(connections))
    for pod in pods:
        run_in_network(platform, pod, (*_CLOSE, peers))


def close_at_client(platform: Deployed, pod: Object, local_ports: Iterable[str]) -> None:
    """Resets these connections, so that both ends hear of it. Raises RigError."""
    run_in_network(platform, pod, (*_CLOSE, _any_of(f"sport = :{port}" for port in local_ports)))


@dataclass(frozen=True, slots=True)
class Silence:
    """The rules in one client's pod, for its connections from ``ports`` to one of the server's ``addresses``."""

    platform: Deployed
    table: str
    pod: Object
    ports: Sequence[int]
    addresses: tuple[str, ...]

    def begin(self) -> None:
        """Drops the connections' packets. Raises RigError."""
        ports = ", ".join(map(str, self.ports))
        rules = [
            NftablesRule("input", self.addresses, f"tcp dport {{ {ports} }} counter drop"),
            NftablesRule("output", self.addresses, f"tcp sport {{ {ports} }} drop"),
        ]
        run_in_network(self.platform, self.pod, ("nft", "-f", "-"), creation_script(self.table, rules))

    def count_unheard_packets(self) -> int:
        """How many of the server's packets have not reached the client. Raises RigError."""
        return counted_packets(name_of(self.pod), run_in_network(self.platform, self.pod, listing_command(self.table)))

    def ending_commands(self) -> list[tuple[tuple[str, ...], str]]:
        """Returns the commands that end it, each with its input.

        The first closes the client's end, where it might wait throughout the later drills.
        """
        servers = _any_of(f"dst {address}" for address in self.addresses)
        ports = _any_of(f"sport = :{port}" for port in self.ports)
        return [((*_CLOSE, f"{servers} and {ports}"), ""), (("nft", "-f", "-"), deletion_script(self.table))]

    def end(self) -> None:
        closing, removal = self.ending_commands()
        try:
            self.platform.cluster.in_network(self.pod, *closing)
            code, output = self.platform.cluster.in_network(self.pod, *removal)
        except RigError:  # the pod has been replaced, and its rules went with it
            return
        if code:
            raise RigError(f"sim's rules in {name_of(self.pod)} could not be removed.", evidence=output[-300:])


def _any_of(conditions: Iterable[str]) -> str:
    return f"( {' or '.join(conditions)} )"
