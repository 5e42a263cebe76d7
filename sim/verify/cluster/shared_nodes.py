"""Keeps one drill group's cordon or taint from deciding where another group's pods go."""

from __future__ import annotations

import threading
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, field
from enum import Enum, auto

from sim.clock import Clock

_POLL_S = 0.1


class NodeUse(Enum):
    """How a turn needs the nodes."""

    ANY = auto()
    """Its pods may go anywhere."""
    UNCHANGED = auto()
    CORDONED = auto()
    """It drains the busiest node, and does not mind if that stays cordoned for other groups."""
    EXCLUSIVE = auto()


@dataclass(slots=True)
class SharedNodes:
    """Turns with the same use run together, except exclusive ones. The others wait in the order of their arrival."""

    _lock: threading.Lock = field(default_factory=threading.Lock)
    _queue: dict[object, NodeUse] = field(default_factory=dict)
    """The turns that run, and then those that wait."""
    _drains: Counter[str] = field(default_factory=Counter)
    _cordons: dict[str, ExitStack] = field(default_factory=dict)

    @contextmanager
    def used(self, use: NodeUse, clock: Clock) -> Iterator[None]:
        """The wait needs no deadline: each turn before it has its own."""
        if use is NodeUse.ANY:
            yield
            return
        ticket = object()
        try:
            with self._lock:
                self._queue[ticket] = use
            while not self._may_begin(ticket):
                clock.sleep_s(_POLL_S)
            yield
        finally:
            with self._lock:
                self._queue.pop(ticket, None)

    def _may_begin(self, ticket: object) -> bool:
        with self._lock:
            use, tickets = self._queue[ticket], list(self._queue)
            ahead = {self._queue[earlier] for earlier in tickets[: tickets.index(ticket)]}
        return not ahead or (ahead == {use} and use is not NodeUse.EXCLUSIVE)

    @contextmanager
    def cordoned(self, node: str, cordon: Callable[[], AbstractContextManager[None]]) -> Iterator[None]:
        """The first drain of the node enters ``cordon``, and the last one leaves it."""
        with self._lock:
            if not self._drains[node]:
                self._cordons[node] = ExitStack()
                self._cordons[node].enter_context(cordon())
            self._drains[node] += 1
        try:
            yield
        finally:
            with self._lock:
                self._drains[node] -= 1
                if not self._drains[node]:
                    self._cordons.pop(node).close()
