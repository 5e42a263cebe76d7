"""Measures how far the consumers of a service's queues are behind after a stage."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.support.waiting import poll

_WAKE_DEADLINE_S = 3.5
"""A worker that polls may sleep for 3 s while it has found nothing."""
_DRAIN_DEADLINE_S = 1.0
_POLL_S = 0.05


@dataclass(slots=True)
class QueueWatch:
    """A queue that is not consumed after the warm-up is left out: it keeps messages for later, or dead letters."""

    context: ScenarioContext
    queues: Sequence[str]
    _is_warm: bool = False

    def await_empty(self) -> float:
        """Returns for how many seconds the consumers had work left, counted from when they were seen to work.

        It waits for a second of that, and extrapolates the rest.
        """
        clock = self.context.clock
        at_first = self._waiting()
        is_first_call, self._is_warm = not self._is_warm, True
        if not at_first:
            return 0.0
        working = poll(
            self._waiting, clock, deadline_s=_WAKE_DEADLINE_S, satisfied=lambda left: left < at_first, poll_s=_POLL_S
        )
        began_s = clock.now_s()
        left = poll(self._waiting, clock, deadline_s=_DRAIN_DEADLINE_S, satisfied=lambda left: not left, poll_s=_POLL_S)
        waited_s = clock.now_s() - began_s
        if is_first_call and left >= working > 0:
            self._leave_out_unconsumed()
        if not working:
            return 0.0
        return waited_s * working / (working - left) if left < working else _WAKE_DEADLINE_S + waited_s

    def _leave_out_unconsumed(self) -> None:
        unconsumed = [queue for queue in self.queues if self._waiting_in(queue)]
        for queue in unconsumed:
            self.context.record(ops.UNCONSUMED, queue, Outcome.OK)
        self.queues = [queue for queue in self.queues if queue not in unconsumed]

    def _waiting(self) -> int:
        return sum(map(self._waiting_in, self.queues))

    def _waiting_in(self, queue: str) -> int:
        with suppress(SimError):  # the service may not have declared it yet
            return self.context.servers.broker().waiting(queue)
        return 0
