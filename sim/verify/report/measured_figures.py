"""The pictures of what the live steps have measured, with their words."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from markupsafe import Markup

from sim.report.charts.rate_curve import RateCurve, rate_curve
from sim.report.charts.svg import ticks
from sim.result import Result, Step
from sim.support.wording import counted, some
from sim.verify.causes.edits import name_of
from sim.verify.events.journey_names import journey_name
from sim.verify.report.causes import Cause
from sim.verify.report.charts.connection_matrix import Matrix, connection_matrix
from sim.verify.report.charts.strips import draw_strip
from sim.verify.report.drill_figures import DrillFigure, StripRow, close_up, drill_summary, strip_words
from sim.verify.report.figures import Figures, failed_subjects
from sim.verify.report.model import Report
from sim.verify.report.pictures.blast import Blast, Client
from sim.verify.report.pictures.journeys import JourneyPath
from sim.verify.report.pictures.measured import Measured
from sim.verify.report.pictures.scenes import Scene
from sim.verify.report.pictures.strip import JOURNEY, Strip
from sim.verify.report.pictures.timelines import Timeline

_MAX_FAULTED_NAMES = 2


class MeasuredFigures(Figures):
    """Adds what the page's template calls for the journeys, the connections, the drills and the blast radius."""

    def __init__(self, report: Report) -> None:
        super().__init__(report)
        self._measured = report.measured or Measured()
        self._failed_a_drill = failed_subjects(report, _is_error_in_a_drill)

    def matrix(self) -> Matrix | None:
        connections = self._measured.connections
        return connection_matrix(connections, self._names) if connections else None

    def drills(self) -> list[DrillFigure]:
        return [self._drill(timeline) for timeline in self._measured.timelines]

    def drawn_drills(self) -> set[str]:
        return {timeline.drill for timeline in self._measured.timelines}

    def _drill(self, timeline: Timeline) -> DrillFigure:
        strips = timeline.strips
        ticks_s = ticks(max(1.0, *(strip.end_s for strip in strips)), 6)
        rows = [self._strip_row(strip, span_s=ticks_s[-1]) for strip in strips]
        return DrillFigure(
            name=timeline.drill,
            is_harmful=any(row.shows_harm for row in rows),
            summary=drill_summary(strips),
            ticks_s=ticks_s,
            strips=rows,
            closer=self._closer(timeline),
        )

    def _closer(self, timeline: Timeline) -> tuple[str, Markup] | None:
        for strip in timeline.strips:
            if strip.asked != JOURNEY and (picture := close_up(strip, timeline.drill)):
                return self.name(strip.subject), picture
        return None

    def scene(self, cause: Cause) -> Scene | None:
        """The drills of its findings that the page draws, and the first logs that one of them has."""
        scenes = [self._measured.scenes[result.key] for result in cause.results if result.key in self._measured.scenes]
        scenes.sort(key=lambda scene: not scene.logs)
        drawn = self.drawn_drills()
        drills = dict.fromkeys(drill for scene in scenes for drill in scene.drills if drill in drawn)
        return Scene(tuple(drills), scenes[0].logs) if drills else None

    def _strip_row(self, strip: Strip, span_s: float) -> StripRow:
        return StripRow(
            name=f"journey {journey_name(strip.subject)}" if strip.asked == JOURNEY else self.name(strip.subject),
            note=self._strip_note(strip),
            picture=draw_strip(strip, span_s),
            words=strip_words(strip, is_failing=strip.subject in self._failed_a_drill),
        )

    def _strip_note(self, strip: Strip) -> str:
        """Says what the fault hit instead of the workload, and whether a stand-in ran."""
        parts = []
        if len(strip.without) > _MAX_FAULTED_NAMES:
            parts.append(f"fault on {len(strip.without)} {'workloads' if strip.asked == JOURNEY else 'others'}")
        elif strip.without:
            parts.append(f"fault on {self.names(strip.without)}")
        if strip.subject in self._stand_ins:
            parts.append("stand-in")
        return ", ".join(parts)

    def journeys(self) -> Sequence[JourneyPath]:
        return self._measured.journeys

    def rate_curves(self) -> list[tuple[RateCurve, Markup]]:
        return [(curve, rate_curve(curve)) for curve in self._measured.rate_curves]

    def blasts(self) -> Mapping[str, Sequence[Blast]]:
        """The outages and hangs, by the workload that was down."""
        by_subject: dict[str, list[Blast]] = defaultdict(list)
        for blast in self._measured.blasts:
            by_subject[blast.subject].append(blast)
        return by_subject

    def client(self, client: Client) -> tuple[str, str]:
        """The client's name, with those of its Services that are named differently, and what happened to it."""
        name = self.name(client.program)
        services = [
            service.rpartition("/")[2] for service in client.services if name_of(service) != name_of(client.program)
        ]
        if services:
            name += f" (Service {some(services, 2)})"
        return name, _effects_on(client)


def _is_error_in_a_drill(failure: Result) -> bool:
    return failure.rule.step is Step.SURVIVES and failure.severity.is_error


def _effects_on(client: Client) -> str:
    effects = []
    if client.sent:
        effects.append(f"{client.failed} of {counted(client.sent, 'request')} failed")
    if client.unready:
        effects.append(f"{counted(client.unready, 'pod')} not Ready")
    if client.restarted:
        effects.append(f"{counted(client.restarted, 'pod')} restarted")
    return ", ".join(effects) or "not checked: no path that answered"
