"""Adds nftables rules to pods' network namespaces: one table per fault, created and deleted as a whole.

Tables of others, such as the engine's DNS server and the network policies, are never changed. The fault's table has the
priority ``raw`` and runs before them, so packets it drops reach neither a policy nor an established connection.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Literal

from sim.errors import RigError
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep

Hook = Literal["input", "output"]

_PRIORITY = -300
"""``raw`` in netfilter's numbering: before connection tracking (-200) and filters (0)."""

# Sends datagrams to the discard port (RFC 863), which a rule counts and no server answers.
_DATAGRAMS = (
    "import socket,sys\n"
    "s=socket.socket(socket.AF_INET,socket.SOCK_DGRAM)\n"
    "for _ in range(int(sys.argv[2])):\n"
    " try: s.sendto(b'x'*int(sys.argv[3]),(sys.argv[1],9))\n"
    " except OSError: pass\n"
)


@dataclass(frozen=True, slots=True)
class NftablesRule:
    """One nftables rule.

    ``what`` follows the match: ``counter drop``, optionally after a condition. Without peers, it matches everything
    except loopback.
    """

    hook: Hook
    peers: tuple[str, ...]
    what: str = "counter drop"

    def text(self) -> str:
        if self.peers:
            field = "saddr" if self.hook == "input" else "daddr"
            return f"ip {field} {{ {', '.join(self.peers)} }} {self.what}"
        return f'{"iifname" if self.hook == "input" else "oifname"} != "lo" {self.what}'


def table_name(context: ScenarioContext) -> str:
    return f"sim_fault_{context.rng.getrandbits(48):012x}"


def creation_script(name: str, rules: Iterable[NftablesRule]) -> str:
    """The nft script that creates the table, replacing an existing one of that name atomically."""
    chosen = tuple(rules)
    chains = []
    for hook in ("input", "output"):
        lines = [rule.text() for rule in chosen if rule.hook == hook]
        if lines:
            head = f"type filter hook {hook} priority {_PRIORITY}; policy accept;"
            chains.append("\n".join([f" chain {hook} {{", f"  {head}", *(f"  {line}" for line in lines), " }"]))
    return "\n".join([deletion_script(name).rstrip(), f"table inet {name} {{", *chains, "}"]) + "\n"


def deletion_script(name: str) -> str:
    """The nft script that deletes the table; no error when it does not exist."""
    return f"table inet {name}\ndelete table inet {name}\n"


def apply_script(control: Control, server: str, script: str) -> None:
    """Apply an nft script in the server's pod. Raises RigError with nft's output."""
    code, output = control.in_network(server, ("nft", "-f", "-"), script)
    if code != 0:
        raise RigError(f"nft rejected the rules for {server}.", evidence=output[-300:], next_step="sim doctor")


def undo_step(server: str, name: str) -> UndoStep:
    return UndoStep("network", server, ("nft", "-f", "-"), deletion_script(name))


def dropped_packets(control: Control, server: str, name: str) -> int | None:
    """Packets counted by the table's rules; None when there is no such table."""
    code, output = control.in_network(server, listing_command(name))
    return None if code else counted_packets(server, output)


def listing_command(name: str) -> tuple[str, ...]:
    return ("nft", "-j", "list", "table", "inet", name)


def counted_packets(server: str, output: str) -> int:
    """From the output of that command."""
    try:
        rules = [entry["rule"] for entry in json.loads(output)["nftables"] if "rule" in entry]
        counters = [part["counter"] for rule in rules for part in rule["expr"] if "counter" in part]
        return sum(int(counter["packets"]) for counter in counters)
    except (ValueError, KeyError, TypeError) as error:
        raise RigError(f"nft's output for {server} cannot be parsed.", evidence=output[:200]) from error


def send_datagrams(control: Control, server: str, address: str, *, datagrams: int = 1, size_bytes: int = 8) -> None:
    """Send packets from ``server``'s pod that its rules must drop, so that an idle server shows the effect too."""
    control.in_network(server, ("python3", "-c", _DATAGRAMS, address, str(datagrams), str(size_bytes)))


def addresses(context: ScenarioContext, servers: Sequence[str]) -> tuple[str, ...]:
    return tuple(context.plan.server(server).address for server in servers)
