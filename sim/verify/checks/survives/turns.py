"""What clients saw while a drill ran on some of its targets, and what happened to the pods meanwhile."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain
from typing import Any, TypeVar

from sim.history import Observation
from sim.manifests.discover.connections.dependencies import reachable
from sim.manifests.discover.inventory import Inventory
from sim.verify.checks.survives.requests import requests_after_good_baseline
from sim.verify.events import operations as ops
from sim.verify.events.clients import Depends, ServiceRequest
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drills import Healing, Held, TurnEnd
from sim.verify.events.event import Event, TrackId, track_of
from sim.verify.events.pods import PodChange, PodTransition

_OF_CLIENTS = frozenset(
    {ops.REQUEST, ops.FIRST_ANSWER, ops.POD, ops.HELD, ops.READINESS, ops.TRIED_ALONE, ops.SAMPLE}
    | {ops.WORKS, ops.STUCK, ops.RECONNECTED, ops.JOURNEY_COUNT, Healing.op}
)
_Event = TypeVar("_Event", bound=Event)


@dataclass(frozen=True, slots=True)
class Turn:
    """One run of a drill on some of its targets."""

    end: TurnEnd
    observations: Mapping[tuple[str, str], Sequence[Observation]]
    """By operation and target."""
    services: Mapping[str, Sequence[str]]
    """The Services of each workload."""
    _decoded: dict[tuple[type[Event], str], Sequence[Any]] = field(default_factory=dict, compare=False, repr=False)

    @property
    def drill(self) -> str:
        return self.end.part

    @property
    def facts(self) -> DrillFacts:
        return self.end.facts

    @property
    def hit(self) -> Sequence[str]:
        """The workloads on which the fault took effect."""
        return self.end.hit

    @property
    def fault_s(self) -> float:
        return self.end.fault_s

    @property
    def healed_s(self) -> float:
        """When the last of the workloads that it hit was back."""
        healings = chain.from_iterable(self.of(Healing, workload) for workload in self.hit)
        return max((healing.t_s for healing in healings), default=self.end.t_s)

    def of(self, kind: type[_Event], target: str) -> Sequence[_Event]:
        """The target's events of that kind. They are decoded when first asked for, since a turn has thousands."""
        if (kind, target) not in self._decoded:
            self._decoded[kind, target] = kind.all_in(self.observations.get((kind.op, target), ()))
        return self._decoded[kind, target]

    def changes(self, workload: str, *kinds: PodTransition) -> list[PodChange]:
        return [event for event in self.of(PodChange, workload) if event.change in kinds]

    def outages(self) -> list[Held]:
        """The outage or hang of each dependency that it hit."""
        return [outage for workload in self.hit for outage in self.of(Held, workload)]

    def all_requests_to(self, workload: str) -> list[ServiceRequest]:
        return [request for service in self.services.get(workload, ()) for request in self.of(ServiceRequest, service)]

    def requests_to(self, workload: str) -> list[ServiceRequest]:
        """The requests that the fault could reach, on the paths that answered well before it."""
        return requests_after_good_baseline(self.all_requests_to(workload), self.fault_s)


def turns_in(observations: Sequence[Observation], inventory: Inventory) -> list[Turn]:
    """The turns, in the order of their ends. One that was broken off is left out."""
    services = services_by_workload(inventory)
    turns = []
    by_track: dict[TrackId, dict[tuple[str, str], list[Observation]]] = defaultdict(lambda: defaultdict(list))
    for observation in observations:
        if observation.op in _OF_CLIENTS:
            by_track[track_of(observation)][observation.op, observation.target].append(observation)
        elif observation.op == ops.TURN:
            end = TurnEnd.from_observation(observation)
            pending = by_track.pop(end.track, {})
            during = {key: _observations_since(end.began_s, earlier) for key, earlier in pending.items()}
            turns.append(Turn(end, during, services))
    return turns


def services_by_workload(inventory: Inventory) -> dict[str, list[str]]:
    """The Services that select each workload, both as the history names them."""
    services: dict[str, list[str]] = defaultdict(list)
    for service in inventory.services:
        for workload in service.workloads:
            services[str(workload.id)].append(str(service.id))
    return dict(services)


def _observations_since(began_s: float, observations: Sequence[Observation]) -> list[Observation]:
    return [observation for observation in observations if observation.t_s >= began_s]


def all_needs(observations: Sequence[Observation]) -> dict[str, set[str]]:
    """The workloads that each program needs, itself or through other programs."""
    direct = {program.target: program.on for program in Depends.all_in(observations)}
    return {program: reachable(program, direct) - {program} for program in direct}
