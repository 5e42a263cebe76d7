"""Aggregates single requests into counts and histograms, by kind of request and by second. Pure."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, NamedTuple

from sim.checks.statistics.histogram import Latencies
from sim.load.request import JourneyRequest

SILENT = 0
"""The status of a request that got no response."""
ABANDONED = -1
"""The status of a request that was not sent because an earlier one of the same shopper had failed."""
INTERVAL_S = 1.0
_RATE_LIMITED = 429


class Sample(NamedTuple):
    """One request. Times are on the generator's monotonic clock; latency counts from ``due_s``.

    ``late_s`` is the generator's own part of the latency: how long it delayed a request that it could have sent.
    """

    ask: JourneyRequest
    due_s: float
    late_s: float
    done_s: float
    status: int
    reason: str = ""


@dataclass(frozen=True, slots=True)
class RequestStatistics:
    """All requests with the same name. ``latencies`` are those of successful responses."""

    name: str
    service: str
    count: int
    errors: int
    latencies: Latencies
    created: int = 0
    """Those that were answered with 201. Another good answer, such as "sold out", acknowledges no write."""


@dataclass(frozen=True, slots=True)
class Interval:
    """The requests due in one second, ``at_s`` after the segment began; ``answered`` succeeded within that second."""

    at_s: float
    due: int
    errors: int
    answered: int
    latencies: Latencies


@dataclass(frozen=True, slots=True)
class LoadReport:
    """The result of one segment.

    ``due`` requests were planned; ``unsent`` of them were never sent; ``abandoned`` were not sent because an earlier
    request of the same shopper had failed; ``errors`` counts by reason. ``latencies`` are those of the gateway's
    successful responses, from when each request was due; ``late`` is the generator's own part of them. ``cpu_share`` is
    that of the busiest of ``workers``: 1.0 is a core.
    """

    name: str
    rate_per_s: float
    duration_s: float
    began_s: float
    due: int
    unsent: int
    abandoned: int
    errors: Mapping[str, int]
    cpu_share: float
    in_flight_max: int
    workers: int
    cut_short: bool
    latencies: Latencies
    late: Latencies
    kinds: tuple[RequestStatistics, ...] = ()
    intervals: tuple[Interval, ...] = ()

    @property
    def good(self) -> int:
        return self.latencies.count

    @property
    def error_count(self) -> int:
        return sum(self.errors.values())


@dataclass(slots=True)
class _Tally:
    count: int = 0
    errors: int = 0
    answered: int = 0
    created: int = 0
    latencies: Latencies = field(default_factory=Latencies)


def summarise(samples: Sequence[Sample], begins_s: float, duration_s: float) -> dict[str, Any]:
    """The samples of one segment as plain values. Uploads to the object store are counted apart from the gateway's."""
    whole, late = Latencies(), Latencies()
    kinds: dict[str, _Tally] = defaultdict(_Tally)
    seconds: dict[int, _Tally] = defaultdict(_Tally)
    services: dict[str, str] = {}
    errors: Counter[str] = Counter()
    abandoned = 0
    for sample in samples:
        ask = sample.ask
        if sample.status == ABANDONED:
            abandoned += 1
            continue
        good, latency_s = sample.status in ask.good, sample.done_s - sample.due_s
        late.add(sample.late_s)
        services[ask.name] = ask.service
        kinds[ask.name].created += sample.status == HTTPStatus.CREATED
        tallies = [kinds[ask.name]]
        if not ask.uploads:
            tallies.append(seconds[int((sample.due_s - begins_s) / INTERVAL_S)])
        for tally in tallies:
            tally.count += 1
            tally.errors += not good
            if good:
                tally.latencies.add(latency_s)
        if good and not ask.uploads:
            whole.add(latency_s)
            seconds[int((sample.done_s - begins_s) / INTERVAL_S)].answered += 1
        if not good:
            errors[_reason(sample)] += 1
    return {
        "abandoned": abandoned,
        "errors": dict(errors),
        "latencies": whole.encoded(),
        "late": late.encoded(),
        "kinds": [
            [name, services[name], tally.count, tally.errors, tally.latencies.encoded(), tally.created]
            for name, tally in kinds.items()
        ],
        "intervals": [
            [second * INTERVAL_S, tally.count, tally.errors, tally.answered, tally.latencies.encoded()]
            for second, tally in sorted(seconds.items())
            if second * INTERVAL_S < duration_s
        ],
    }


def _reason(sample: Sample) -> str:
    if sample.status == SILENT:
        return f"{sample.ask.name}: {sample.reason or 'no answer'}"
    if sample.status == _RATE_LIMITED:
        return f"{sample.ask.name}: refused by the rate limit (429)"
    return f"{sample.ask.name}: {sample.status}"


def merge_reports(parts: Sequence[Mapping[str, Any]], began_s: float) -> LoadReport:
    """Merges the results of all workers into one report. Raises ValueError or KeyError for an invalid part."""
    first = parts[0]
    kinds: dict[tuple[str, str], _Tally] = defaultdict(_Tally)
    seconds: dict[float, _Tally] = defaultdict(_Tally)
    errors: Counter[str] = Counter()
    whole, late = Latencies(), Latencies()
    for part in parts:
        whole.merge(Latencies.decoded(part["latencies"]))
        late.merge(Latencies.decoded(part["late"]))
        errors.update(part["errors"])
        for name, service, count, bad, encoded, created in part["kinds"]:
            kinds[name, service].created += created
            _add(kinds[name, service], count, bad, encoded)
        for at_s, count, bad, answered, encoded in part["intervals"]:
            tally = seconds[float(at_s)]
            tally.answered += answered
            _add(tally, count, bad, encoded)
    return LoadReport(
        name=str(first["name"]),
        rate_per_s=sum(float(part["rate_per_s"]) for part in parts),
        duration_s=max(float(part["duration_s"]) for part in parts),
        began_s=began_s,
        due=sum(int(part["due"]) for part in parts),
        unsent=sum(int(part["unsent"]) for part in parts),
        abandoned=sum(int(part["abandoned"]) for part in parts),
        errors=dict(errors),
        cpu_share=max(float(part["cpu_share"]) for part in parts),
        in_flight_max=sum(int(part["in_flight_max"]) for part in parts),
        workers=len(parts),
        cut_short=any(part["cut_short"] for part in parts),
        latencies=whole,
        late=late,
        kinds=tuple(
            RequestStatistics(*key, tally.count, tally.errors, tally.latencies, tally.created)
            for key, tally in kinds.items()
        ),
        intervals=tuple(
            Interval(at_s, tally.count, tally.errors, tally.answered, tally.latencies)
            for at_s, tally in sorted(seconds.items())
        ),
    )


def _add(tally: _Tally, count: int, errors: int, encoded: str) -> None:
    tally.count += count
    tally.errors += errors
    tally.latencies.merge(Latencies.decoded(encoded))
