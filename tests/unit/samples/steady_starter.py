"""A starter for tests on a virtual clock."""

from __future__ import annotations

import queue
from concurrent.futures import wait
from typing import Any

from sim.documented.containers.startup import Starter


class Creations:
    """A queue of finished creations that is not empty while one is under way, so reading it waits for them."""

    def __init__(self) -> None:
        self.outstanding = 0
        self._finished: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self.put = self._finished.put

    def empty(self) -> bool:
        return not self.outstanding

    def get(self) -> Any:
        self.outstanding -= 1
        return self._finished.get(timeout=60)


class SteadyStarter(Starter):
    """Creating and setting up take no virtual time, however late the machine runs their threads."""

    waits_for_set_ups = True

    def _create(self, *arguments: Any) -> None:
        self._created.outstanding += 1
        super()._create(*arguments)

    def _is_set_up(self, starting: Any) -> bool:
        if not super()._is_set_up(starting) and self.waits_for_set_ups:
            wait([starting.set_up], 60)
        return super()._is_set_up(starting)
