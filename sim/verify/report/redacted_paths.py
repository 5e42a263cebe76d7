"""Redacts what a report takes straight from the history: the paths of requests, and the names of locations."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import TYPE_CHECKING

from sim.support.redaction import GATE
from sim.verify.checks.outcome import Application
from sim.verify.report.model import Report

if TYPE_CHECKING:
    from sim.verify.report.pictures.journeys import JourneyPath, Stop


def with_redacted_paths(report: Report) -> Report:
    """A path may have a Secret's value, as that of a webhook does."""
    if coverage := report.coverage:
        applications = tuple(_application(application) for application in coverage.applications)
        report = replace(report, coverage=replace(coverage, applications=applications))
    if measured := report.measured:
        journeys = tuple(_journey(journey) for journey in measured.journeys)
        report = replace(report, measured=replace(measured, journeys=journeys))
    return report


def _application(application: Application) -> Application:
    not_requested = tuple(map(GATE.redact, application.not_requested))
    return replace(application, seen=GATE.redact(application.seen), not_requested=not_requested)


def _journey(journey: JourneyPath) -> JourneyPath:
    def redacted(stops: Iterable[Stop]) -> tuple[Stop, ...]:
        return tuple(replace(stop, location=GATE.redact(stop.location)) for stop in stops)

    queues, stores = redacted(journey.queues), redacted(journey.stores)
    return replace(journey, request=GATE.redact(journey.request), queues=queues, stores=stores)
