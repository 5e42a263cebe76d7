"""Shared by packet loss and bandwidth limit: nftables rules that drop some packets, verified by their counters."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from sim.faults import netfilter
from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle, heal_by
from sim.faults.netfilter import NftablesRule
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.topology.plan.cluster import node_address

_EFFECT_DEADLINE_S = 15.0


def dropping(
    context: ScenarioContext,
    name: str,
    servers: Sequence[str],
    rules: Callable[[str], Sequence[NftablesRule]],
    *,
    peers: Sequence[str],
    detail: Mapping[str, Any],
    datagrams: int,
    size_bytes: int = 8,
) -> ActiveFaultHandle:
    """Apply the rules to each of ``servers``. An idle pod sends ``datagrams`` so that its counters show an effect."""
    table = netfilter.table_name(context)
    undo_steps = [netfilter.undo_step(server, table) for server in servers]
    host = node_address(context.plan.subnet)

    def destination(server: str) -> str:
        """An address that the server's rules match: a peer's, or the host's, which every stack has."""
        own = context.plan.server(server).address
        return next((address for address in netfilter.addresses(context, peers) if address != own), host)

    def break_it(control: Control) -> None:
        for server in servers:
            # The datagrams that the fault lets pass have served their purpose, and must not load their destination.
            discard = NftablesRule("output", (destination(server),), "udp dport 9 drop")
            netfilter.apply_script(control, server, netfilter.creation_script(table, (*rules(server), discard)))

    def look(control: Control) -> EffectCheck:
        for server in servers:
            netfilter.send_datagrams(control, server, destination(server), datagrams=datagrams, size_bytes=size_bytes)
        counts = {server: netfilter.dropped_packets(control, server, table) for server in servers}
        summary = ", ".join(f"{server} {'no rules' if count is None else count}" for server, count in counts.items())
        return EffectCheck(all(counts.values()), f"packets dropped: {summary}", detail)

    def healed(control: Control) -> EffectCheck:
        left = [server for server in servers if netfilter.dropped_packets(control, server, table) is not None]
        return EffectCheck(not left, f"rules left on {', '.join(left)}" if left else "no rules left")

    return fault_handle(
        context,
        name,
        ",".join(servers),
        FaultStep(break_it, look, _EFFECT_DEADLINE_S),
        heal_by(undo_steps, healed),
        undo_steps,
    )
