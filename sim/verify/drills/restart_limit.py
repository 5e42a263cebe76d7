"""Keeps drill groups from restarting more pods at once than the machine carries."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from sim.clock import Clock
from sim.engine.host_facts import HostLoad

_POLL_S = 0.1
_WINDOW_S = 1.5
"""Long enough for the restarts of the latest turn to show in the load."""
_SPARE_CORES = 0.5


@dataclass(slots=True)
class RestartLimit:
    """Admits one turn for each core, and more while cores are idle: a turn may be sitting out a grace period."""

    host: Callable[[], HostLoad | None]
    clock: Clock
    _lock: threading.Lock = field(default_factory=threading.Lock)
    _waiting: list[object] = field(default_factory=list)
    _running: set[object] = field(default_factory=set)
    _window_from_s: float = 0.0
    _busy_before_s: float = 0.0

    @contextmanager
    def admitted(self) -> Iterator[None]:
        """Admits one restart, in the order of arrival. The wait needs no deadline: each turn that runs has its own."""
        ticket = object()
        try:
            with self._lock:
                self._waiting.append(ticket)
            while not self._try_to_admit(ticket):
                self.clock.sleep_s(_POLL_S)
            yield
        finally:
            with self._lock:
                self._running.discard(ticket)
                self._waiting = [other for other in self._waiting if other is not ticket]

    def _try_to_admit(self, ticket: object) -> bool:
        with self._lock:
            if self._waiting[0] is not ticket or not self._has_room():
                return False
            self._running.add(self._waiting.pop(0))
            return True

    def _has_room(self) -> bool:
        host = self.host()
        if host is None:
            return not self._running
        window_s = self.clock.now_s() - self._window_from_s
        has_free_core = len(self._running) < host.cpus
        if not has_free_core and window_s < _WINDOW_S:
            return False
        busy_s = host.busy_s - self._busy_before_s
        self._window_from_s, self._busy_before_s = self.clock.now_s(), host.busy_s
        is_recent = window_s < 2 * _WINDOW_S
        return has_free_core or (is_recent and host.cpus - busy_s / window_s >= _SPARE_CORES)
