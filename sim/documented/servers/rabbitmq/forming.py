"""Waits until the RabbitMQ nodes have formed a cluster, and its quorum queues have all their replicas."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Protocol

from sim.clock import Clock
from sim.documented.servers.rabbitmq.client import RabbitCluster
from sim.documented.servers.rabbitmq.plan import imported_queues
from sim.documented.servers.readiness import reason_of
from sim.errors import Refused, Unreachable
from sim.servers.endpoint import Probe
from sim.servers.protocols.messaging_protocol import BrokerCluster
from sim.support.stalls import wait_while_advancing
from sim.topology.plan.model import ServerSpec

_PATIENCE_S = 90.0


def wait_for_cluster(broker: RabbitCluster, nodes: Sequence[ServerSpec], clock: Clock) -> None:
    """Wait until every node sees all others running and every quorum queue has a replica on each node."""
    wait_while_advancing(cluster_probe(broker), "the broker cluster is complete", clock, patience_s=_PATIENCE_S)
    # The first node imports the definitions while it is alone, so their queues have a replica only there.
    grown = grown_probe(broker, imported_queues(nodes[0]))
    what = "every quorum queue has a replica on every node"
    wait_while_advancing(grown, what, clock, patience_s=_PATIENCE_S, poll_s=0.5)


def cluster_probe(broker: BrokerCluster) -> Probe:
    """Ready when every node reports all nodes as running."""

    def probe() -> str | None:
        for node in broker.nodes:
            try:
                running = broker.running_nodes(node)
            except (Unreachable, Refused) as error:
                return reason_of(error)
            if set(running) != set(broker.nodes):
                return f"{node} sees {len(running)} of {len(broker.nodes)} nodes running"
        return None

    return probe


class _Growing(Protocol):
    def grow_quorum_queues(self) -> tuple[str, ...]: ...
    def queue(self, name: str) -> Mapping[str, object] | None: ...


def grown_probe(broker: _Growing, imported: Collection[str] = ()) -> Probe:
    """Ready when the ``imported`` queues exist and no quorum queue lacks a replica; each call adds missing replicas.

    A node lets clients in while it still imports queues.

    A queue with a newly elected leader accepts no member yet (503), and a growing queue accepts one at a time.
    """

    def probe() -> str | None:
        try:
            for name in imported:
                if broker.queue(name) is None:
                    return f"{name} is not imported yet"
            grown = broker.grow_quorum_queues()
        except (Unreachable, Refused) as error:
            return reason_of(error)
        return f"growing {', '.join(grown)}" if grown else None

    return probe
