"""sim's own ledger on a server of either kind of stack, as the destination of a block of writes."""

from __future__ import annotations

import secrets
import string
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass
from functools import partial
from typing import cast

from sim.develop.opening import runs_manifests
from sim.documented.containers.data.logins import STORE_KINDS, login_to
from sim.documented.containers.stack import DocumentedStack
from sim.errors import BadInput, SimError
from sim.servers.ledger_store import LedgerStore, LogOfEntries
from sim.servers.stores import STORES
from sim.stacks.live_stack import LiveStack
from sim.topology.plan.model import ServerSpec

_NAME_LETTERS = 8


@dataclass(frozen=True, slots=True)
class ServerLedger:
    name: str
    writer: Callable[[], LedgerStore]
    flush_definitions: Callable[[], None] | None
    last_error: None = None

    def prepare(self) -> None:
        """Creates the ledger for good. Otherwise a fault would show that it was new, and nothing of the platform."""
        if self.flush_definitions:
            with closing(self.writer()) as store:
                store.write("first")
            with suppress(SimError):  # it also raises when it has flushed all nodes but one that is down
                self.flush_definitions()

    def stored_ids(self) -> Sequence[str]:
        """An entry that is only partly there is lost."""
        with closing(self.writer()) as store:
            if isinstance(store, LogOfEntries):
                return store.entries()
            return [entry for entry, is_whole in store.inventory().items() if is_whole]

    def clean_up(self) -> None:
        with suppress(SimError), closing(self.writer()) as store:  # on a server that is down, the next reset does it
            store.clear()


def ledger_on(stack: LiveStack, server: ServerSpec) -> ServerLedger:
    """Raises BadInput for an application, or a server for which sim has no client."""
    writable = [each for each in stack.plan.servers if _has_ledger(stack, each)]
    if server.name not in {each.name for each in writable}:
        others = ", ".join(dict.fromkeys(each.app for each in writable))
        raise BadInput(
            f"sim has no ledger for {server.app}.",
            next_step=f"write= and read= with functions of your own{f', or one of {others}' if others else ''}",
        )
    if runs_manifests(stack):
        found = stack.workloads.main_server(stack.workloads.by_name[server.app])
        assert found is not None  # noqa: S101 - it has a ledger
        store, login = found.store, stack.data.login_across_failover(found)
    else:
        store, login = STORES[server.kind], login_to(cast("DocumentedStack", stack), server)
    assert store.ledger is not None  # noqa: S101 - as above
    name = "".join(secrets.choice(string.ascii_lowercase) for _ in range(_NAME_LETTERS))
    access = store.ledger.access
    flush = access.flush_definitions and partial(
        access.flush_definitions, _running(stack, server), stack.engine.execute
    )
    return ServerLedger(server.app, partial(access.open, login, name), flush)


def _running(stack: LiveStack, server: ServerSpec) -> list[str]:
    """The pods of its application that run, or else just itself."""
    states = stack.engine.states()
    pods = [each.name for each in stack.plan.servers if each.app == server.app and states[each.name] == "running"]
    return pods or [server.name]


def _has_ledger(stack: LiveStack, server: ServerSpec) -> bool:
    if not runs_manifests(stack):
        return server.kind in STORE_KINDS
    found = stack.workloads.main_server(stack.workloads.by_name[server.app])
    return found is not None and found.store.ledger is not None
