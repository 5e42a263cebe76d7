"""An open-loop schedule: the time of each operation is fixed in advance, independent of the responses.

A closed loop waits for the last response before it sends the next request, so during a stall it omits the very requests
that would have been slow (coordinated omission). Here latency counts from when an operation was due, and operations
that were never sent are counted. Source: Gil Tene, wrk2, README, "Constant Throughput, correct latency recording".
"""

from __future__ import annotations

import random
from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Segment:
    """A period of load at one rate. ``name`` describes its purpose."""

    name: str
    rate_per_s: float
    duration_s: float

    @property
    def count(self) -> int:
        """The number of operations due in the segment."""
        return round(self.rate_per_s * self.duration_s)


def due_times_s(segment: Segment, rng: random.Random) -> Sequence[float]:
    """When each operation is due, counted from the segment's start.

    There is one in each slot of 1/rate, at a random time within the slot. The rate is exact over any period, and the
    load cannot run in step with a periodic behaviour of the platform.
    """
    slot_s = 1.0 / segment.rate_per_s
    return [(number + rng.random()) * slot_s for number in range(segment.count)]
