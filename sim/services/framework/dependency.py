"""Tracks whether a server that the service needs is reachable, so that no call waits for one that is known to be down.

Work continues while a dependency is ``up``. Code that sees it fail calls :meth:`Dependency.suspect`; the watcher then
checks it and, if it does not answer, marks it down and retries with backoff. While it is down, work is refused at once.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from random import Random
from typing import Final

from sim.services.framework.backoff import Backoff
from sim.services.framework.broker.link import Log
from sim.services.framework.workers import Workers

_FRESH_S: Final = 2.0
_LONGEST_WAIT_S: Final = 1.0
"""The longest pause between two checks of a server that is down.

One connection attempt per second is cheap, and a service that reconnects for each request, as PHP services do, would
notice a recovery at once.
"""
_HEALTH_PATIENCE_S: Final = 1.0


class Dependency:
    """One server. ``since_s`` is Unix seconds.

    ``try_it`` blocks for a few seconds at most and raises an error if the server is down. If ``required`` is False, the
    service stays ready without it, but degraded.
    """

    def __init__(self, name: str, try_it: Callable[[], None], *, required: bool, log: Log, random: Random) -> None:
        self.name = name
        self.required = required
        self.up = False
        self.reason = "not reached yet"
        self.since_s = time.time()
        self._try_it = try_it
        self._log = log
        self._backoff = Backoff(random, longest_s=_LONGEST_WAIT_S)
        self._proved_s = 0.0
        self._loop: asyncio.AbstractEventLoop | None = None
        self._suspected = asyncio.Event()
        self._tried = asyncio.Event()
        self._listeners: list[Callable[[bool], None]] = []

    def on_change(self, listener: Callable[[bool], None]) -> None:
        """Call ``listener`` with ``up`` on the event loop at each change."""
        self._listeners.append(listener)

    def proved(self) -> None:
        """Record that the server has just answered. Thread-safe."""
        self._proved_s = time.monotonic()

    def suspect(self) -> None:
        """Record that the server has just failed, and check it at once. Thread-safe."""
        self._proved_s = 0.0
        if self._loop is not None:
            self._loop.call_soon_threadsafe(self._suspected.set)

    async def refresh(self) -> None:
        """For health reports: check the server if it was not used recently. Waits at most one second."""
        if self.up and time.monotonic() - self._proved_s > _FRESH_S:
            self._tried.clear()
            self._suspected.set()
            try:
                await asyncio.wait_for(self._tried.wait(), _HEALTH_PATIENCE_S)
            except TimeoutError:
                return  # the watcher will update the state

    async def watch(self, workers: Workers) -> None:
        """Runs for ever; the first check is immediate."""
        self._loop = asyncio.get_running_loop()
        while True:
            if await self._attempt(workers):
                self._backoff.reset()
                await self._suspected.wait()
            else:
                await asyncio.sleep(self._backoff.next_s())

    async def _attempt(self, workers: Workers) -> bool:
        self._suspected.clear()
        try:
            await workers.run(self._try_it)
        except Exception as error:  # noqa: BLE001 - any driver error means that the server is down
            self._change(up=False, reason=(str(error) or type(error).__name__)[:300])
            return False
        finally:
            self._tried.set()
        self.proved()
        self._change(up=True, reason="answers")
        return True

    def _change(self, *, up: bool, reason: str) -> None:
        self.reason = reason
        if up == self.up:
            return
        self.up, self.since_s = up, time.time()
        self._log("info" if up else "warning", f"{self.name} {'reached' if up else 'lost'}", reason=reason)
        for listener in self._listeners:
            listener(up)
