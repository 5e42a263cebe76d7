"""Where the safety of a replicated server's writes depends on a client's default, which no manifest shows."""

from __future__ import annotations

from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.discover.clusters import clients_of
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Rule, Severity, Step
from sim.support.wording import listed

DEFAULT_ASSUMED = Rule(
    "client-default-assumed",
    Step.ACCEPTED,
    Severity.NOTE,
    "sim assumes a safe default of a client library",
    promise="Clients state the settings that their writes depend on",
    finds="A client of a replicated Kafka shows no `acks`, or one of a MongoDB replica set names a single address and "
    "no `replicaSet`. The drills then write as most libraries would.",
    reason="Some libraries have a weaker default. For those, a PASS of the drills says nothing about the "
    "application's own writes.",
    fix="Check the library's default, and state the setting in the client's variables.",
)


def assumed_defaults(inventory: Inventory) -> Iterator[Result]:
    """One finding for each server."""
    for server in inventory.servers:
        assumption = server.store.clustering.assumption
        if assumption is None or server.workload.replicas < 2:
            continue
        clients = [client for client in clients_of(server, inventory) if assumption.applies_to(client)]
        if names := sorted({client.container.name for client in clients}):
            yield DEFAULT_ASSUMED.failed(
                server.workload.id,
                f"for {listed(names)}, sim assumes {assumption.what}",
                place=inventory.locate(server.workload.id),
                fix=assumption.fix,
                facts=Facts.about(*names, replicas_of=[server.workload.id]),
            )
