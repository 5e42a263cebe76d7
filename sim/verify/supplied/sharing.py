"""Whether the programs that use one supplied server can pass work to each other through it."""

from __future__ import annotations

from collections.abc import Iterable

from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.supplied import is_supplied
from sim.servers.discovered.conventions import Conventions
from sim.verify.supplied.by_convention import configuration_of


def keeps_apart(server: Server, program: Workload, others: Iterable[Workload]) -> bool:
    """Unrelated applications have one mail server, and all of Amazon's buckets are on one server here.

    Nobody reads from the first. On the second, programs that name only different buckets do not meet.
    """
    store = server.store
    if not is_supplied(server.workload.id) or store.conventions is None or store.is_broker:
        return False
    if store.ledger is None:
        return True
    own, theirs = _buckets([program], store.conventions), _buckets(others, store.conventions)
    return bool(own and theirs) and own.isdisjoint(theirs)


def _buckets(programs: Iterable[Workload], conventions: Conventions) -> set[str]:
    clients = (configuration_of(container) for program in programs for container in program.containers)
    return {account.database for client in clients for account in conventions.needs(client).accounts} - {""}
