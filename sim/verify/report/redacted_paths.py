"""Redacts what a report takes straight from the history: the paths of requests, and the names of locations."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

from sim.verify.checks.outcome import Application
from sim.verify.report.model import Report
from sim.verify.report.pictures.journeys import JourneyPath, Stop

_Redact = Callable[[str], str]


def with_redacted_paths(report: Report, redact: _Redact) -> Report:
    """A path may have a Secret's value, as that of a webhook does."""
    if coverage := report.coverage:
        applications = tuple(_application(application, redact) for application in coverage.applications)
        report = replace(report, coverage=replace(coverage, applications=applications))
    if measured := report.measured:
        journeys = tuple(_journey(journey, redact) for journey in measured.journeys)
        report = replace(report, measured=replace(measured, journeys=journeys))
    return report


def _application(application: Application, redact: _Redact) -> Application:
    not_requested = tuple(map(redact, application.not_requested))
    return replace(application, seen=redact(application.seen), not_requested=not_requested)


def _journey(journey: JourneyPath, redact: _Redact) -> JourneyPath:
    def redacted(stops: Iterable[Stop]) -> tuple[Stop, ...]:
        return tuple(replace(stop, location=redact(stop.location)) for stop in stops)

    queues, stores = redacted(journey.queues), redacted(journey.stores)
    return replace(journey, request=redact(journey.request), queues=queues, stores=stores)
