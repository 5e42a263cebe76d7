"""A server's ledger across the upgrade, during which its pods, its name and its passwords may change."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial

from sim.clock import Clock
from sim.errors import Refused, SimError
from sim.history import Outcome
from sim.manifests.discover.model import Server
from sim.manifests.discover.successors import Succession
from sim.servers.ledger_store import LedgerStore
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.observers.servers.ledgers import open_ledger

_RECONNECT_DELAY_S = 0.25
_READ_TIMEOUT_S = 30.0


class FailoverStore:
    """A ledger that writes through the store of one of ``openers``, and opens the next after each failure."""

    def __init__(self, openers: Sequence[Callable[[], LedgerStore]], clock: Clock) -> None:
        self._openers = openers
        self._clock = clock
        self._turn = 0
        self._store = openers[0]()

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        written = self._store.write(id)
        if written.outcome is not Outcome.OK:
            self._store.close()
            self._turn += 1
            self._store = self._openers[self._turn % len(self._openers)]()
            self._clock.sleep_s(_RECONNECT_DELAY_S)
        return written

    def begin(self, id: str) -> bool:  # noqa: A002 - the entry's name
        return self._store.begin(id)

    def inventory(self) -> Mapping[str, bool]:
        return self._store.inventory()

    def clear(self) -> None:
        self._store.clear()

    def close(self) -> None:
        self._store.close()


def open_across_upgrade(old: Deployed, new: Deployed, succession: Succession) -> FailoverStore:
    """The ledger of a server in whichever version answers.

    It stays with the old account's schema, so that all entries are in one place.
    """
    ledger = new.recorder.part
    open_old = partial(open_ledger, old, succession.old, ledger)
    open_new = partial(open_ledger, new, _with_new_passwords(succession), ledger)
    return FailoverStore([open_old, open_new], old.recorder.clock)


def _with_new_passwords(succession: Succession) -> Server:
    """The new server with the old account's names and the new passwords."""
    old = succession.old.credentials
    new = succession.new.credentials
    return replace(succession.new, credentials=replace(old, password=new.password, root_password=new.root_password))


def read_back(new: Deployed, succession: Succession, expected: set[str]) -> list[str]:
    """The whole entries that the new server has, whichever side's account it accepts. Raises SimError.

    One of several pods may be Ready before it has caught up, so it gets time for the ``expected`` ones.
    """
    server = succession.new
    logins = (_with_new_passwords(succession), replace(server, credentials=succession.old.credentials), server)

    def read() -> list[str]:
        for login in logins:
            try:
                with closing(open_ledger(new, login, new.recorder.part)) as store:
                    return [entry for entry, is_whole in store.inventory().items() if is_whole]
            except Refused:
                if login is server:
                    raise
        return []

    def is_final(entries: list[str]) -> bool:
        return server.workload.replicas == 1 or expected.issubset(entries)

    return poll(read, new.recorder.clock, deadline_s=_READ_TIMEOUT_S, satisfied=is_final, retry=SimError, poll_s=1.0)
