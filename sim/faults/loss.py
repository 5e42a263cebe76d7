"""Packet loss: drops each incoming or outgoing packet with a given probability, so TCP must retransmit."""

from __future__ import annotations

from dataclasses import dataclass

from sim.faults import netfilter
from sim.faults.fault import ActiveFaultHandle
from sim.faults.netfilter import NftablesRule
from sim.faults.packet_drop import dropping
from sim.scenario import ScenarioContext

_PARTS = 10_000
_FEWEST_DATAGRAMS = 200
_EXPECTED_DROPS = 10


@dataclass(frozen=True, slots=True)
class Loss:
    """Drops ``percent`` of the packets in each direction between the pods of ``servers`` and their ``peers``.

    Applies to traffic with everyone when no peers are named.
    """

    servers: tuple[str, ...]
    percent: float
    peers: tuple[str, ...] = ()
    name: str = "packet loss"

    @property
    def target(self) -> str:
        return ",".join(self.servers)

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        parts = round(self.percent / 100 * _PARTS)
        # nft rejects a comparison with a number that the generator never gives.
        what = "counter drop" if parts >= _PARTS else f"numgen random mod {_PARTS} < {parts} counter drop"
        datagrams = max(_FEWEST_DATAGRAMS, _EXPECTED_DROPS * _PARTS // max(parts, 1))

        def rules(server: str) -> tuple[NftablesRule, ...]:
            others = tuple(peer for peer in self.peers if peer != server)
            found = netfilter.addresses(context, others)
            return NftablesRule("input", found, what), NftablesRule("output", found, what)

        return dropping(
            context,
            self.name,
            self.servers,
            rules,
            peers=self.peers,
            detail={"percent": self.percent},
            datagrams=datagrams,
        )
