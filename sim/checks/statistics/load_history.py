"""Reads open-loop load from a history: its segments, their seconds, and their kinds of request.

Operations: ``segment`` (``name``, ``rate_per_s``, ``duration_s``, ``due``, ``unsent``, ``abandoned``, ``errors`` by
reason, the ``cpu_share`` of the busiest of the generator's ``workers``, ``late_p99_s``, and ``hdr``, the latencies of
successful responses), ``interval`` (one second of a segment: ``at_s``, ``due``, ``errors``, ``answered``, ``hdr``) and
``kind`` (one kind of request of a segment: ``service``, ``count``, ``errors``, ``hdr``). Latency counts from when a
request was due.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from sim.checks.findings import SLOW_STATUSES
from sim.checks.operations import INTERVAL, SEGMENT
from sim.checks.statistics.histogram import Latencies, merged
from sim.history import Observation, only
from sim.support.contention import Contention

WARM_UP, MEASURED, CONTROL = "warm-up", "measured", "control"

_STATUS = re.compile(r"(?:: |\()(\d{3})\)?$")
"""An error's key is the kind of request, and then its HTTP status, or else why there was no answer."""

CPU_SHARE = 0.8
"""Above this the generator measures its own limits (Locust's own warning begins at 90 %)."""
UNSENT_SHARE = 0.001
LATE_BOUND_S = 0.1
"""If the generator's 99th percentile sends later than this, it lacked CPU, and the latencies are its own."""


@dataclass(frozen=True, slots=True)
class Second:
    """``latencies`` are those of requests due in this second; ``answered`` counts the successes within it.

    ``at_s`` counts from the segment's begin, ``t_s`` is the run's time at its end.
    """

    at_s: float
    due: int
    errors: int
    answered: int
    latencies: Latencies
    t_s: float


@dataclass(frozen=True, slots=True)
class Load:
    """One segment as read from the history. ``is_contended``: something outside the run kept it waiting."""

    name: str
    rate_per_s: float
    duration_s: float
    due: int
    unsent: int
    abandoned: int
    errors: Mapping[str, int]
    cpu_share: float
    workers: int
    late_p99_s: float
    cut_short: bool
    engine: str
    in_flight_max: int
    latencies: Latencies
    seconds: tuple[Second, ...]
    ended_s: float
    is_contended: bool = False

    @property
    def span_s(self) -> tuple[float, float]:
        """When it began and ended, in the history's time."""
        return self.ended_s - self.duration_s, self.ended_s

    @property
    def may_have_timed_out(self) -> bool:
        """Whether all its errors are such as a server causes that is only slow."""
        statuses = (_STATUS.search(reason) for reason in self.errors)
        return all(status is None or int(status[1]) in SLOW_STATUSES for status in statuses)

    @property
    def error_count(self) -> int:
        return sum(self.errors.values())

    @property
    def answered(self) -> int:
        """Requests with a result, successful or not."""
        return self.latencies.count + self.error_count

    @property
    def due_at_gateway(self) -> int:
        """Without uploads to the object store."""
        return sum(second.due for second in self.seconds) + self.unsent + self.abandoned

    @property
    def good_per_s(self) -> float:
        """Successful responses per second within the segment's own length, whenever they were due."""
        return sum(second.answered for second in self.seconds) / self.duration_s if self.duration_s else 0.0

    def since(self, at_s: float) -> tuple[int, int, Latencies]:
        """The (due, errors, latencies) of the seconds from ``at_s`` on."""
        kept = [second for second in self.seconds if second.at_s >= at_s]
        return (
            sum(second.due for second in kept),
            sum(second.errors for second in kept),
            merged(second.latencies for second in kept),
        )

    @property
    def generator_trouble(self) -> tuple[str, ...]:
        """Why the results may show the generator's limits, not the platform's; empty when it kept up."""
        found = []
        if self.cpu_share > CPU_SHARE:
            found.append(f"generator saturated: it used {100 * self.cpu_share:.0f} % of a core")
        if self.due and self.unsent > UNSENT_SHARE * self.due:
            found.append(f"generator saturated: {self.unsent} of {self.due} requests were never sent")
        if self.late_p99_s > LATE_BOUND_S:
            found.append(
                f"generator saturated: it sent up to {1000 * self.late_p99_s:.0f} ms late (99th percentile); "
                "free the host's CPU and run again"
            )
        return tuple(found)


def loads(observations: Sequence[Observation], contention: Contention | None = None) -> dict[str, Load]:
    """The segments by name, in order. Raises ValueError or KeyError for an invalid history."""
    seconds: dict[str, list[Second]] = {}
    for o in only(observations, INTERVAL):
        detail = o.detail
        seconds.setdefault(str(detail["segment"]), []).append(
            Second(
                float(detail["at_s"]),
                int(detail["due"]),
                int(detail["errors"]),
                int(detail["answered"]),
                Latencies.decoded(str(detail["hdr"])),
                o.t_s,
            )
        )
    found = {}
    for segment in only(observations, SEGMENT):
        if "hdr" in segment.detail:
            load = _load(segment, tuple(seconds.get(str(segment.detail["name"]), ())))
            found[load.name] = replace(load, is_contended=bool(contention and contention.shortage(*load.span_s)))
    return found


def _load(observation: Observation, seconds: tuple[Second, ...]) -> Load:
    detail: Mapping[str, Any] = observation.detail
    return Load(
        name=str(detail["name"]),
        rate_per_s=float(detail["rate_per_s"]),
        duration_s=float(detail["duration_s"]),
        due=int(detail["due"]),
        unsent=int(detail["unsent"]),
        abandoned=int(detail["abandoned"]),
        errors={str(reason): int(count) for reason, count in dict(detail["errors"]).items()},
        cpu_share=float(detail["cpu_share"]),
        workers=int(detail.get("workers", 1)),
        late_p99_s=float(detail["late_p99_s"]),
        cut_short=bool(detail["cut_short"]),
        engine=str(detail["engine"]),
        in_flight_max=int(detail["in_flight_max"]),
        latencies=Latencies.decoded(str(detail["hdr"])),
        seconds=seconds,
        ended_s=observation.t_s,
    )
