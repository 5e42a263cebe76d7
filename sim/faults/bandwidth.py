"""Bandwidth limit: packets above a rate are dropped in both directions, and TCP slows down to that rate."""

from __future__ import annotations

from dataclasses import dataclass

from sim.faults import netfilter
from sim.faults.fault import ActiveFaultHandle
from sim.faults.netfilter import NftablesRule
from sim.faults.packet_drop import dropping
from sim.scenario import ScenarioContext

_BURST_SHARE = 0.25
_LEAST_BURST_BYTES = 4096
_LARGEST_DATAGRAM_BYTES = 60_000
_MOST_DATAGRAMS = 100_000


@dataclass(frozen=True, slots=True)
class Bandwidth:
    """Limits the traffic of every pod of ``servers`` to ``bytes_per_s`` in each direction.

    Applies to traffic with its ``peers``, or with everyone when none are named. Packets above the rate are dropped
    (policing), never queued (shaping).
    """

    servers: tuple[str, ...]
    bytes_per_s: int
    peers: tuple[str, ...] = ()
    name: str = "bandwidth"

    @property
    def target(self) -> str:
        return ",".join(self.servers)

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        burst_bytes = max(_LEAST_BURST_BYTES, round(self.bytes_per_s * _BURST_SHARE))
        what = f"limit rate over {self.bytes_per_s} bytes/second burst {burst_bytes} bytes counter drop"

        def rules(server: str) -> tuple[NftablesRule, ...]:
            found = netfilter.addresses(context, tuple(peer for peer in self.peers if peer != server))
            return NftablesRule("input", found, what), NftablesRule("output", found, what)

        # Small datagrams cannot be sent fast enough to exceed a high rate.
        size_bytes = min(max(1000, self.bytes_per_s // 1000), _LARGEST_DATAGRAM_BYTES)
        enough = 2 + 4 * (burst_bytes + self.bytes_per_s) // size_bytes
        return dropping(
            context,
            self.name,
            self.servers,
            rules,
            peers=self.peers,
            detail={"bytes_per_s": self.bytes_per_s},
            datagrams=min(enough, _MOST_DATAGRAMS),
            size_bytes=size_bytes,
        )
