"""The way of each journey's writes: from the request to where they have come to rest."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from sim.history import Observation
from sim.servers.discovered.usage import DataPlace
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import JourneyTried


@dataclass(frozen=True, slots=True)
class Stop:
    """A workload, and the queue or the store in it, if the writes were seen there."""

    subject: str
    location: str = ""


@dataclass(frozen=True, slots=True)
class JourneyPath:
    name: str
    request: str
    entries: tuple[Stop, ...]
    queues: tuple[Stop, ...]
    workers: tuple[Stop, ...]
    stores: tuple[Stop, ...]


def journey_paths_in(observations: Sequence[Observation]) -> tuple[JourneyPath, ...]:
    """Of the journeys whose writes have arrived. The upgrade tries each again, on the old version."""
    first: dict[str, JourneyTried] = {}
    for journey in JourneyTried.all_in(observations):
        if journey.is_ok:
            first.setdefault(journey.target, journey)
    return tuple(
        JourneyPath(
            name=journey_name(journey.target),
            request=journey.request,
            entries=tuple(map(Stop, journey.entries)),
            queues=_stops(journey.queues),
            workers=tuple(map(Stop, journey.workers)),
            stores=_stops(journey.stores),
        )
        for journey in first.values()
    )


def _stops(places: Iterable[DataPlace]) -> tuple[Stop, ...]:
    return tuple(Stop(place.workload, str(place.location)) for place in places)
