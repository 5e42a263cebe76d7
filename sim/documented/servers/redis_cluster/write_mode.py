"""How a client writes to the Redis cluster. Scenarios choose that without loading the driver."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from sim.clock import Clock
from sim.history import Outcome
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.support.waiting import poll


@dataclass(frozen=True, slots=True)
class WriteMode:
    """``waits``: a write counts once ``WAIT`` has confirmed it on every replica that is connected to its master.

    ``retry_s``: for how long a write that failed is repeated.
    """

    waits: bool = False
    retry_s: float = 0.0

    def write(self, attempt: Callable[[], OperationResult], clock: Clock) -> OperationResult:
        """Repeat ``attempt`` as this mode says. One attempt without an answer may have stored the entry."""
        results = [attempt()]

        def succeeds() -> bool:
            results.append(attempt())
            return results[-1].outcome is Outcome.OK

        if results[0].outcome is Outcome.OK or (self.retry_s and poll(succeeds, clock, deadline_s=self.retry_s)):
            return results[-1]
        return next((result for result in results if result.outcome is Outcome.INDETERMINATE), results[-1])
