"""The failed requests and writes of a run, as symptoms of the workloads that got them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.verify.checks.survives.requests import how_it_failed
from sim.verify.events.clients import ServiceRequest
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import JourneyCounted, JourneyTried, JourneyWrite
from sim.verify.events.servers import Write
from sim.verify.events.symptoms import LastLog, Symptom, SymptomKind

_PROMPT_S = 1.0
"""A failure that took longer may be a timeout: sim's own, or one in the application."""


def failed_requests(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Symptom]:
    failures = [observation for observation in observations if observation.outcome is not Outcome.OK]
    logs = defaultdict(str, {last.target: last.log for last in LastLog.all_in(observations)})
    behind = {str(service.id): str(service.workloads[0].id) for service in inventory.services if service.workloads}
    for request in ServiceRequest.all_in(failures):
        if request.outcome is Outcome.FAILED and request.target in behind:
            symptom = _symptom(
                behind[request.target], f"GET {request.path}", how_it_failed(request), request.t_s, request.latency_s
            )
            yield replace(symptom, log=logs[symptom.target], status=0 if request.probe else request.status)
    for write in Write.all_in(failures):
        yield _symptom(write.target, "a test write", write.message, write.t_s - write.latency_s, write.latency_s)
    yield from _failed_journey_writes(observations)


def _failed_journey_writes(observations: Sequence[Observation]) -> Iterator[Symptom]:
    """Those before a journey's first acknowledgement belong to its start, or to its own result."""
    entries = {journey.target: journey.entries[0] for journey in JourneyTried.all_in(observations) if journey.is_ok}
    working = set()
    writes = JourneyWrite.all_in(observations)
    last_writes = {write.target: write for write in writes}
    last_refusals = {count.target: count.refusal for count in JourneyCounted.all_in(observations)}
    for write in writes:
        if write.is_ok:
            working.add(write.target)
        elif write.target in working and write.target in entries and not write.was_turned_away:
            name = f"journey {journey_name(write.target)}"
            symptom = _symptom(entries[write.target], name, write.message, write.t_s - write.latency_s, write.latency_s)
            yield replace(symptom, lasts=write is last_writes[write.target] and bool(last_refusals.get(write.target)))


def _symptom(workload: str, name: str, message: str, sent_s: float, latency_s: float) -> Symptom:
    return Symptom(
        t_s=sent_s,
        target=workload,
        outcome=Outcome.FAILED,
        kind=SymptomKind.REQUEST,
        duration_s=latency_s,
        name=name,
        message=message,
        timeout_s=latency_s if latency_s >= _PROMPT_S else 0.0,
    )
