"""Writes rows, objects or cache entries to a server at a steady rate, and records each in the history."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Protocol

from sim.checks.operations import LOAD
from sim.clock import Clock
from sim.errors import RigError
from sim.history import Outcome
from sim.load.pacing import Pacer, Progress
from sim.servers.ledger_store import EntryWriter

_LONGEST_SLEEP_S = 0.05
_STOP_TIMEOUT_S = 30.0


class Recording(Protocol):
    """What writers need of a scenario's context: its clock and its history."""

    @property
    def clock(self) -> Clock: ...
    @property
    def origin_s(self) -> float: ...
    def record_at(
        self, now_s: float, op: str, target: str, outcome: Outcome, *, actor: str = "rig", **detail: Any
    ) -> None: ...


class ClosingWriter(EntryWriter, Protocol):
    def close(self) -> None: ...


@dataclass(frozen=True, slots=True)
class Entries:
    """What to write: ``writers`` threads, each with its own connection, write ``rate_per_s`` together.

    ``op`` is the operation under which each entry is recorded, ``target`` the server. After a failure the next entry
    follows at once, faster than the rate.
    """

    op: str
    target: str
    prefix: str
    rate_per_s: float
    writers: int = 1

    def id(self, writer: int, number: int) -> str:
        return f"{self.prefix}-{writer}-{number:06d}"


@contextmanager
def writing(context: Recording, entries: Entries, ledger_store: Callable[[], ClosingWriter]) -> Iterator[Progress]:
    """Writes until the block ends; each thread completes its current entry."""
    progress = Progress(context.clock.now_s())
    lock = threading.Lock()
    threads = [
        threading.Thread(
            target=_write,
            args=(context, entries, ledger_store, progress),
            kwargs={"lock": lock, "writer": number},
            name=f"writer {number}",
            daemon=True,
        )
        for number in range(entries.writers)
    ]
    for thread in threads:
        thread.start()
    try:
        yield progress
    finally:
        progress.stop.set()
        for thread in threads:
            thread.join(_STOP_TIMEOUT_S)
        if any(thread.is_alive() for thread in threads):
            raise RigError(f"A writer to {entries.target} did not stop within {_STOP_TIMEOUT_S:g} s.")
        _record_end(context, entries, progress)


def _record_end(context: Recording, entries: Entries, progress: Progress) -> None:
    context.record_at(
        context.clock.now_s(),
        LOAD,
        entries.target,
        Outcome.FAILED if progress.failure else Outcome.OK,
        actor="writer",
        of=entries.op,
        attempted=progress.attempted,
        skipped=progress.skipped,
        rate_per_s=entries.rate_per_s,
        **({"message": progress.failure} if progress.failure else {}),
    )


def _write(
    context: Recording,
    entries: Entries,
    ledger_store: Callable[[], ClosingWriter],
    progress: Progress,
    *,
    lock: threading.Lock,
    writer: int,
) -> None:
    held: ClosingWriter | None = None
    own = Progress(progress.began_s)
    pacer = Pacer(context.clock, entries.rate_per_s / entries.writers, own, writer / entries.rate_per_s)
    number = 0
    try:
        held = ledger_store()
        while not progress.stop.is_set():
            due_s = pacer.due()
            if due_s is None:
                context.clock.sleep_s(min(pacer.wait_s(), _LONGEST_SLEEP_S))
                continue
            number += 1
            sent_s = context.clock.now_s()
            if put(context, entries, held, entries.id(writer, number), due_s):
                progress.confirmed_sent_s.append(sent_s)
            else:
                pacer.retry()
            with lock:
                progress.attempted += 1
    except Exception as error:  # noqa: BLE001 - any error that ends a writer must be in the history
        progress.failure = f"{type(error).__name__}: {error}"
    finally:
        if held is not None:
            held.close()
        with lock:
            progress.skipped += own.skipped


def put(context: Recording, entries: Entries, ledger_store: EntryWriter, entry: str, due_s: float) -> bool:
    """Writes and records one entry. Returns whether it was acknowledged."""
    sent_s = context.clock.now_s()
    settled = ledger_store.write(entry)
    now_s = context.clock.now_s()
    context.record_at(
        now_s,
        entries.op,
        entries.target,
        settled.outcome,
        actor="writer",
        id=entry,
        latency_s=round(now_s - sent_s, 6),
        intended_s=round(due_s - context.origin_s, 6),
        **({"message": settled.message} if settled.message else {}),
    )
    return settled.outcome is Outcome.OK
