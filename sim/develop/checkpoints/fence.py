"""Keeps all clients but sim from the servers whose memory it reads or restores, so none acknowledges a write. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass

_FIRST_OWN_PORT = 61000
"""Above the ports that Linux gives to clients."""


@dataclass(frozen=True, slots=True)
class Fence:
    """``own_ports``: by each server's port, the one on which the nodes let sim through to it."""

    own_ports: dict[int, int]

    @classmethod
    def around(cls, ports: Iterable[int]) -> Fence:
        return cls({port: _FIRST_OWN_PORT + number for number, port in enumerate(sorted(set(ports)))})

    def rules(self, peers: Collection[str]) -> str:
        """For nftables on each node; empty without a server. The ``peers`` go on replicating among themselves.

        Packets are dropped, so a client waits as it does for a slow server, and an answer that is under way is held.
        """
        if not self.own_ports:
            return ""
        ports, own_ports = (", ".join(map(str, each)) for each in (self.own_ports, self.own_ports.values()))
        leading = "\n".join(f"tcp dport {own} dnat to :{port}" for port, own in self.own_ports.items())
        addresses = ", ".join(sorted(peers))
        among_peers = f"ip saddr {{ {addresses} }} ip daddr {{ {addresses} }} accept" if peers else ""
        return f"""table ip checkpoint
            flush table ip checkpoint
            table ip checkpoint {{
              chain arriving {{
                type nat hook prerouting priority dstnat - 1;
                {leading}
              }}
              chain passing {{
                type filter hook forward priority filter - 1;
                meta l4proto tcp ct original proto-dst {{ {own_ports} }} accept
                {among_peers}
                tcp dport {{ {ports} }} drop
                tcp sport {{ {ports} }} drop
              }}
            }}"""
