"""Which of an application's requests and journeys have worked since a fault began."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sim.manifests.discover.model import Workload
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.clients import ServiceRequest
from sim.verify.events.event import track_of
from sim.verify.events.journey_names import journey_target
from sim.verify.events.journeys import JourneyWrite
from sim.verify.events.pairs import Flow
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.observers.journeys.path import JourneyPath
from sim.verify.observers.readiness import is_real

_ANSWERS = 2
"""A single one may have met a stale connection, or have been under way."""


@dataclass(frozen=True, slots=True)
class Serving:
    """``routes`` worked before the fault, which was in effect from ``since_s`` of the clock."""

    recorder: Recorder
    routes: Sequence[ServicePath]
    journeys: Sequence[JourneyPath]
    since_s: float

    def flows_of(self, application: Workload) -> list[Flow]:
        """A path works if its latest requests did. A journey does if it ever did: a liveness probe may end that."""
        recorder = self.recorder
        since_s = self.since_s - recorder.origin_s
        own = [seen for seen in recorder.observations(recorder.part) if track_of(seen) == recorder.track]
        requests = [request for request in ServiceRequest.all_in(own) if request.t_s >= since_s]
        writes = [write for write in JourneyWrite.all_in(own) if write.t_s - write.latency_s >= since_s]
        flows = []
        for route in self.routes:
            if route.leads_to(application) and is_real(route):
                name = str(route.service.id), route.port.number, route.path
                latest = [request.is_ok for request in requests if request.route == name][-_ANSWERS:]
                works = all(latest) if len(latest) == _ANSWERS else None
                flows.append(Flow(path=route.path, is_named=route.is_named, works=works))
        for path in self.journeys:
            if application.id in path.entries:
                outcomes = [write.is_ok for write in writes if write.target == journey_target(path.journey.name)]
                works = sum(outcomes) >= _ANSWERS if len(outcomes) >= _ANSWERS else None
                flows.append(Flow(journey=path.journey.name, is_named=True, works=works))
        return flows
