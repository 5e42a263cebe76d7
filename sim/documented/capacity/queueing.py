"""Waiting times at a queueing station with several servers.

M/M/c by the Erlang C formula; other distributions of service times by Allen and Cunneen's factor. Source: G. Bolch et
al., "Queueing Networks and Markov Chains", 2nd edition, sections 6.2.3 and 6.3.6.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from statistics import NormalDist


@dataclass(frozen=True, slots=True)
class WaitingTime:
    """Moments of a request's waiting time, in seconds and seconds squared; infinite at an overloaded station."""

    mean_s: float
    second_moment_s2: float

    @property
    def variance_s2(self) -> float:
        return self.second_moment_s2 - self.mean_s**2


NO_WAIT = WaitingTime(0.0, 0.0)
ENDLESS = WaitingTime(math.inf, math.inf)


def erlang_c(places: int, load: float) -> float:
    """The share of requests that have to wait; ``load`` is in Erlang. 1 when the station is overloaded."""
    if load >= places:
        return 1.0
    blocked = 1.0  # Erlang B, computed recursively
    for place in range(1, places + 1):
        blocked = load * blocked / (place + load * blocked)
    return blocked / (1.0 - (load / places) * (1.0 - blocked))


def waiting(
    places: int, service_s: float, rate_per_s: float, *, service_variation: float = 1.0, arrival_variation: float = 1.0
) -> WaitingTime:
    """At a station where a request occupies one server for ``service_s``. Variations are squared coefficients.

    The waiting time of those that wait is nearly exponential; exactly so with exponential service times.
    """
    load = rate_per_s * service_s
    if load <= 0:
        return NO_WAIT
    if load >= places:
        return ENDLESS
    waits = erlang_c(places, load)
    mean_of_waiting_s = service_s / (places - load) * (arrival_variation + service_variation) / 2
    return WaitingTime(waits * mean_of_waiting_s, 2 * waits * mean_of_waiting_s**2)


def total(waits: Sequence[WaitingTime]) -> WaitingTime:
    """The sum of independent waits."""
    mean_s = sum(w.mean_s for w in waits)
    if math.isinf(mean_s):
        return ENDLESS
    return WaitingTime(mean_s, sum(w.variance_s2 for w in waits) + mean_s**2)


def quantile_s(wait: WaitingTime, share: float) -> float:
    """A quantile from the two moments of the wait.

    Where few requests wait, the distribution is zero with some probability and else exponential; otherwise it is a
    gamma distribution. The gamma quantile uses Wilson and Hilferty's approximation, accurate to a few per cent for the
    shapes of 1 and more that occur here.
    """
    if wait.mean_s <= 0:
        return 0.0
    if math.isinf(wait.mean_s):
        return math.inf
    waits = 2 * wait.mean_s**2 / wait.second_moment_s2
    if waits <= 1.0:
        mean_of_waiting_s = wait.second_moment_s2 / (2 * wait.mean_s)
        return mean_of_waiting_s * max(0.0, math.log(waits / (1.0 - share)))
    shape = wait.mean_s**2 / wait.variance_s2
    z = NormalDist().inv_cdf(share)
    return wait.mean_s * max(0.0, 1 - 1 / (9 * shape) + z / (3 * math.sqrt(shape))) ** 3
