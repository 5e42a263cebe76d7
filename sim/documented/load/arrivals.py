"""The open-loop schedule of simulated shoppers: which request is due when, fixed before anything is sent. Pure.

The rate is exact: one request is due in each slot of 1/rate. Think times decide whose request it is: the shopper whose
pause ended first gets the slot, and if all are still pausing, a new shopper starts. So a higher rate means more
shoppers, not faster ones. A slow response does not move later requests; their waiting time counts as latency.
"""

from __future__ import annotations

import heapq
import random
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from sim.documented.load.journeys import JOURNEYS, Journey
from sim.load.open_loop import Segment, due_times_s

_THINK_SPREAD = 0.5
"""A pause varies by up to half of its mean."""


@dataclass(slots=True)
class Visit:
    """One shopper's journey. ``number`` is unique; ``customer`` is the account used, -1 for an anonymous shopper.

    ``shared``: another visit uses the same account, because every visit needs one and there are too few.
    """

    number: int
    journey: Journey
    customer: int = -1
    shared: bool = False


@dataclass(frozen=True, slots=True)
class Slot:
    """Request number ``step`` of a visit, due ``due_s`` after the segment's start."""

    due_s: float
    visit: Visit
    step: int


@dataclass(slots=True)
class Arrivals:
    """Shoppers who continue from one segment to the next. ``customers`` is the number of accounts.

    If all accounts are in use, a journey that needs one is replaced by another kind. Raises ValueError for a mix that
    needs accounts when there are none.
    """

    mix: Mapping[str, float]
    rng: random.Random
    customers: int
    journeys: Mapping[str, Journey] = field(default_factory=lambda: JOURNEYS)
    peak_customers: int = 0
    peak_visits: int = 0
    _time_s: float = 0.0
    _visits: int = 0
    _free: deque[int] = field(init=False)
    _thinking: list[tuple[float, int, Visit, int]] = field(default_factory=list)

    def __post_init__(self) -> None:
        self._free = deque(range(self.customers))
        if not self.customers and not any(
            share and not self.journeys[name].signed_in for name, share in self.mix.items()
        ):
            raise ValueError("every journey of the mix needs an account, and there is none")

    def slots(self, segment: Segment) -> Sequence[Slot]:
        """The slots in the order in which they are due."""
        made = [self._slot(due_s) for due_s in due_times_s(segment, self.rng)]
        self._time_s += segment.duration_s
        return made

    def end_visits(self, over: Callable[[Visit, int], bool]) -> None:
        """Removes the visits that are ``over``, given their next request; new shoppers replace them."""
        staying = []
        for entry in self._thinking:
            _, _, visit, step = entry
            if not over(visit, step):
                staying.append(entry)
            elif visit.customer >= 0 and not visit.shared:
                self._free.append(visit.customer)
        heapq.heapify(staying)
        self._thinking = staying

    def _slot(self, due_s: float) -> Slot:
        now_s = self._time_s + due_s
        if self._thinking and self._thinking[0][0] <= now_s:
            _, _, visit, step = heapq.heappop(self._thinking)
        else:
            visit, step = self._enter(), 0
        following = step + 1
        if following < len(visit.journey.asks):
            pause_s = visit.journey.asks[following].think_s * self.rng.uniform(1 - _THINK_SPREAD, 1 + _THINK_SPREAD)
            heapq.heappush(self._thinking, (now_s + pause_s, visit.number, visit, following))
            self.peak_visits = max(self.peak_visits, len(self._thinking))
        elif visit.customer >= 0 and not visit.shared:
            # Appended at the end, so that an account stays unused as long as possible in case responses are late.
            self._free.append(visit.customer)
        return Slot(due_s, visit, step)

    def _enter(self) -> Visit:
        wanted = {name: share for name, share in self.mix.items() if share > 0}
        open_to = {name: share for name, share in wanted.items() if self._free or not self.journeys[name].signed_in}
        names = list(open_to or wanted)
        journey = self.journeys[self.rng.choices(names, [wanted[name] for name in names])[0]]
        self._visits += 1
        if not journey.signed_in:
            return Visit(self._visits, journey)
        if not self._free:
            return Visit(self._visits, journey, self.rng.randrange(self.customers), shared=True)
        customer = self._free.popleft()
        self.peak_customers = max(self.peak_customers, self.customers - len(self._free))
        return Visit(self._visits, journey, customer)


def customers_needed(mix: Mapping[str, float], rate_per_s: float, journeys: Mapping[str, Journey] = JOURNEYS) -> int:
    """How many accounts are in use at the same time at this rate, plus a few in case responses are late."""
    if not any(journeys[name].signed_in and share for name, share in mix.items()):
        return 0
    crowd = Arrivals(mix, random.Random(0), round(10 * rate_per_s) + 10, journeys)  # noqa: S311 - a size, no secret
    crowd.slots(Segment("size", rate_per_s, 30.0))
    return crowd.peak_customers + 4
