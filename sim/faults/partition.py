"""Partition: packets between two sets of pods are dropped silently. Connections stay open without any traffic."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from sim.faults import netfilter
from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle, heal_by
from sim.faults.netfilter import NftablesRule
from sim.scenario import ScenarioContext
from sim.stacks.control import Control


@dataclass(frozen=True, slots=True)
class Partition:
    """Separates every pod of ``side`` from every pod of ``other``; traffic within a side is unaffected.

    Clients on the host still reach both sides. With ``one_way``, only packets from ``side`` to ``other`` are dropped.
    """

    side: tuple[str, ...]
    other: tuple[str, ...]
    one_way: bool = False
    name: str = "partition"

    @property
    def target(self) -> str:
        return ",".join((*self.side, *self.other))

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        return drop_packets(context, self.name, self.target, blocked_peers(self.side, self.other, one_way=self.one_way))


def blocked_peers(
    side: tuple[str, ...], other: tuple[str, ...], *, one_way: bool = False
) -> Mapping[str, BlockedPeers]:
    """Pod → the pods that it can no longer send to or receive from."""
    found: dict[str, BlockedPeers] = {}
    for pod in side:
        found[pod] = BlockedPeers(send_to=other, receive_from=() if one_way else other)
    for pod in other:
        found[pod] = BlockedPeers(send_to=() if one_way else side, receive_from=side)
    return found


@dataclass(frozen=True, slots=True)
class BlockedPeers:
    """The pods that one pod can no longer send to, and those that it can no longer receive from."""

    send_to: tuple[str, ...]
    receive_from: tuple[str, ...]


def drop_packets(
    context: ScenarioContext, name: str, target: str, blocked: Mapping[str, BlockedPeers]
) -> ActiveFaultHandle:
    """The fault that drops packets between these pods, by rules in each pod's own network namespace."""
    table = netfilter.table_name(context)
    undo_steps = [netfilter.undo_step(server, table) for server in blocked]

    def block_traffic(control: Control) -> None:
        for server, peers in blocked.items():
            rules = []
            if peers.receive_from:
                rules.append(NftablesRule("input", netfilter.addresses(context, peers.receive_from)))
            if peers.send_to:
                rules.append(NftablesRule("output", netfilter.addresses(context, peers.send_to)))
            netfilter.apply_script(control, server, netfilter.creation_script(table, rules))
        # The check counts dropped packets, so some are sent to every blocked peer.
        for server, peers in blocked.items():
            for peer in peers.send_to:
                netfilter.send_datagrams(control, server, context.plan.server(peer).address)

    def traffic_is_blocked(control: Control) -> EffectCheck:
        """Check that packets were dropped on every pod that must not send."""
        counts = {
            server: netfilter.dropped_packets(control, server, table)
            for server, peers in blocked.items()
            if peers.send_to
        }
        return EffectCheck(
            all(count is not None and count > 0 for count in counts.values()),
            "outgoing packets dropped: "
            + ", ".join(f"{s}: {'no rules' if c is None else c}" for s, c in counts.items()),
            {"cut": {server: sorted(peers.send_to) for server, peers in blocked.items() if peers.send_to}},
        )

    def is_healed(control: Control) -> EffectCheck:
        left = [server for server in blocked if netfilter.dropped_packets(control, server, table) is not None]
        return EffectCheck(
            not left, f"rules left on {', '.join(left)}" if left else f"no rules left on {len(blocked)} pods"
        )

    return fault_handle(
        context, name, target, FaultStep(block_traffic, traffic_is_blocked), heal_by(undo_steps, is_healed), undo_steps
    )
