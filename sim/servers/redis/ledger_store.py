"""Ledger entries stored in Redis: each value is the entry's name twice, so that a partial write is detected."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from sim.errors import Refused, SimError
from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import OperationResult


def value_of(entry: str) -> str:
    return f"{entry}{entry}"


def result_of_write(entry: str, write: Callable[[], object]) -> OperationResult:
    """Calls ``write``. A refusal is a definite failure; without an answer the entry may have been stored."""
    try:
        write()
    except Refused as refusal:
        return OperationResult(entry, Outcome.FAILED, f"{refusal.what} {refusal.evidence}")
    except SimError as error:
        return OperationResult(entry, Outcome.INDETERMINATE, f"{error.what} {error.evidence}")
    return OperationResult(entry, Outcome.OK)


class RedisLedgerStore:
    """Implements :class:`.LedgerStore`. ``ask`` runs one function on a connection and maps its errors."""

    def __init__(self, prefix: str, ask: Callable[[Callable[[Any], Any]], Any]) -> None:
        self._prefix = prefix
        self._ask = ask

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        return result_of_write(id, lambda: self._ask(lambda client: client.set(f"{self._prefix}{id}", value_of(id))))

    def begin(self, id: str) -> bool:  # noqa: A002, ARG002 - the entry's name; a SET cannot be left incomplete
        return False

    def inventory(self) -> Mapping[str, bool]:
        keys = self._keys()
        values = self._ask(lambda client: client.mget(keys)) if keys else []
        found = zip((key.removeprefix(self._prefix) for key in keys), values, strict=True)
        return {entry: value == value_of(entry) for entry, value in found if value is not None}

    def clear(self) -> None:
        keys = self._keys()
        if keys:
            self._ask(lambda client: client.delete(*keys))

    def close(self) -> None:
        """Nothing to close: each command has a connection of its own."""

    def _keys(self) -> list[str]:
        return sorted(self._ask(lambda client: list(client.scan_iter(f"{self._prefix}*", count=1000))))
