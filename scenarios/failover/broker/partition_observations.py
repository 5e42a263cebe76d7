"""Observations for partition drills: node logs, cluster members, replicas, and a shorter net tick."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from sim.checks import operations as ops
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster

from ..checks.partitions import KHEPRI, MNESIA
from .broker_drills import wait

DEFAULT_NET_TICKTIME_S = 60
"""RabbitMQ's default ``net_ticktime``, which the platform does not override."""
_AUTOHEAL_LOG_LINES = ("I am the winner", "we were selected to restart", "Autoheal finished")
_SETTLED_DEADLINE_S = 60.0
_CAUGHT_UP_S = 20.0


@contextmanager
def shorter_tick(context: ScenarioContext, broker: BrokerCluster, tick_s: int) -> Iterator[None]:
    """Shorten the net tick on every node, so that a drill can exceed it, and restore the default. Both are recorded."""
    try:
        _tick(context, broker, tick_s)
        yield
    finally:
        _tick(context, broker, DEFAULT_NET_TICKTIME_S)


def _tick(context: ScenarioContext, broker: BrokerCluster, tick_s: int) -> None:
    broker.set_net_tick(tick_s)
    for node in broker.nodes:
        context.record(ops.NET_TICK, node, Outcome.OK, tick_s=tick_s)


@contextmanager
def watching_logs(context: ScenarioContext, broker: BrokerCluster) -> Iterator[None]:
    """Record, at the end of the block, which nodes have logged autoheal activity since its beginning."""
    began_s = context.clock.now_s()
    yield
    wait(context, lambda: _settled(broker), _SETTLED_DEADLINE_S)
    for node in broker.nodes:
        written = context.control.log_lines_since(node, began_s)
        lines = [line for _, line in written if any(words in line for words in _AUTOHEAL_LOG_LINES)]
        context.record(ops.RECONCILED, node, Outcome.OK, acted=bool(lines), lines=[line[-200:] for line in lines[:5]])


def _settled(broker: BrokerCluster) -> bool:
    """Whether every node sees all others and no partition."""
    return all(
        set(broker.running_nodes(node)) == set(broker.nodes) and not broker.partitions(node) for node in broker.nodes
    )


def record_members(context: ScenarioContext, broker: BrokerCluster) -> None:
    """Record the running nodes that each node reports, after waiting until they agree."""
    wait(context, lambda: _settled(broker), _SETTLED_DEADLINE_S)
    for node in broker.nodes:
        _see(
            context,
            ops.MEMBERSHIP,
            node,
            lambda node=node: {  # type: ignore[misc]
                "running": list(broker.running_nodes(node)),
                "partitions": list(broker.partitions(node)),
                "members": len(broker.nodes),
            },
        )


def record_log_positions(context: ScenarioContext, broker: BrokerCluster, queue: str) -> Mapping[str, int]:
    """Record each member's own log position during a partition. Returns those of the members that reported one."""
    positions: dict[str, int] = {}
    for node in broker.nodes:
        try:
            log = broker.raft_log(queue, node)
        except SimError as error:
            context.record(ops.SPLIT, node, Outcome.INDETERMINATE, message=str(error))
        else:
            context.record(ops.SPLIT, node, Outcome.OK, term=log.term, committed=log.committed)
            if log.term:
                positions[node] = log.committed
    return positions


def record_replicas(context: ScenarioContext, broker: BrokerCluster, queue: str) -> None:
    """Record each node's Raft index once all have reached the highest index seen in the first poll.

    The log keeps growing and nodes are queried one after another, so their positions may never be equal.
    """
    entries: dict[str, int] = {}
    needed: list[int] = []

    def caught_up() -> bool:
        now = broker.replicas(queue)
        entries.clear()
        entries.update(now)
        if entries and not needed:
            needed.append(max(entries.values()))
        return bool(needed) and all(entries.get(node, 0) >= needed[0] for node in broker.nodes)

    wait(context, caught_up, _CAUGHT_UP_S)
    for node in broker.nodes:
        if node in entries:
            context.record(ops.REPLICA, node, Outcome.OK, entry=entries[node], needed=needed[0])
        else:
            context.record(ops.REPLICA, node, Outcome.INDETERMINATE, message="it did not answer")


def record_metadata_store(context: ScenarioContext, broker: BrokerCluster, node: str) -> str:
    """The metadata store: ``mnesia``, ``khepri``, or empty if the node did not answer."""
    found = _see(context, ops.METADATA, node, lambda: {"store": _store(broker.feature_flags(node))})
    return str(found.get("store", ""))


def uses_khepri(broker: BrokerCluster) -> bool:
    return _store(broker.feature_flags(broker.nodes[0])) == KHEPRI


def _store(flags: Mapping[str, str]) -> str:
    return KHEPRI if flags.get("khepri_db") == "enabled" else MNESIA


def _see(context: ScenarioContext, op: str, target: str, look: Callable[[], Mapping[str, Any]]) -> Mapping[str, Any]:
    try:
        found = look()
    except SimError as error:
        context.record(op, target, Outcome.INDETERMINATE, message=str(error))
        return {}
    context.record(op, target, Outcome.OK, **found)
    return found
