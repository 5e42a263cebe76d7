"""Ledgers of entries in memory, and the entries that each loses when its server is killed."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from sim.errors import Unreachable
from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import OperationResult
from tests.memory.servers.processes import FakeProcesses

_WORK_S = 0.002
DAMAGE = "*"
"""In the place of an entry: the change leaves every entry of the ledger incomplete."""


@dataclass(slots=True)
class FakeEntries:
    """Ledger name → entry → time of its acknowledgement, for one server.

    ``forgets_s``: how many seconds of the latest entries a crash loses with the current settings. ``halves`` lists
    entries that are stored only in part. ``journal`` has every change as (time, ledger, entry); without an entry, the
    ledger was dropped.
    """

    forgets_s: Callable[[], float]
    ledgers: dict[str, dict[str, float]] = field(default_factory=dict)
    halves: set[str] = field(default_factory=set)
    journal: list[tuple[float, str, str]] = field(default_factory=list)

    def change(self, ledger: str, entry: str, at_s: float) -> None:
        """Store an entry, or drop the ledger when there is none."""
        self.journal.append((at_s, ledger, entry))
        if entry == DAMAGE:
            self.halves.update(self.ledgers.get(ledger, ()))
        elif entry:
            self.ledgers.setdefault(ledger, {})[entry] = at_s
        else:
            self.halves.difference_update(self.ledgers.pop(ledger, ()))

    def die(self, now_s: float) -> None:
        self.forget_since(now_s - self.forgets_s())

    def forget_since(self, oldest_s: float) -> None:
        for name, ledger_store in self.ledgers.items():
            self.ledgers[name] = {entry: at_s for entry, at_s in ledger_store.items() if at_s < oldest_s}


class FakeLedgerStore:
    """The client of one ledger. ``can_begin``: an entry can be left uncommitted."""

    def __init__(
        self, server: str, name: str, entries: FakeEntries, processes: FakeProcesses, *, can_begin: bool = True
    ) -> None:
        self._server = server
        self._name = name
        self._entries = entries
        self._processes = processes
        self._can_begin = can_begin

    def _shelf(self) -> dict[str, float]:
        self._processes.require(self._server)
        return self._entries.ledgers.setdefault(self._name, {})

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        try:
            self._shelf()
        except Unreachable as error:
            return OperationResult(id, Outcome.FAILED, error.what)
        starts = self._processes[self._server].starts
        self._processes.clock.sleep_s(_WORK_S)
        with self._processes.lock:
            if not self._processes.answers(self._server) or self._processes[self._server].starts != starts:
                return OperationResult(id, Outcome.INDETERMINATE, f"{self._server} went away before it answered.")
            self._entries.change(self._name, id, self._processes.clock.now_s())
        return OperationResult(id, Outcome.OK)

    def begin(self, id: str) -> bool:  # noqa: A002 - the entry's name
        return self._can_begin and bool(id) and self._processes.answers(self._server)

    def inventory(self) -> Mapping[str, bool]:
        with self._processes.lock:
            return {entry: entry not in self._entries.halves for entry in self._shelf()}

    def clear(self) -> None:
        self._shelf()
        with self._processes.lock:
            self._entries.change(self._name, "", self._processes.clock.now_s())

    def close(self) -> None:
        """No connection to close."""
