"""The pictures of the page, with their words."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from markupsafe import Markup

from sim.report.charts.server_boxes import Box
from sim.report.charts.svg import ticks
from sim.report.groups import short_name
from sim.result import Result, Step
from sim.support.wording import counted, some
from sim.verdict import Fidelity, Status
from sim.verify.causes.edits import name_of
from sim.verify.checks.outcome import Basis
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.checks.survives.availability import SINGLE_POINT
from sim.verify.report.charts.connection_matrix import Matrix, connection_matrix
from sim.verify.report.charts.rate_curve import rate_curve
from sim.verify.report.charts.strips import draw_strip
from sim.verify.report.charts.workload_map import workload_map
from sim.verify.report.drill_figures import DrillFigure, StripRow, close_up, drill_summary, strip_words
from sim.verify.report.model import Report
from sim.verify.report.pictures.blast import Blast, Client
from sim.verify.report.pictures.climbs import RateCurve
from sim.verify.report.pictures.journeys import JourneyPath
from sim.verify.report.pictures.measured import Measured
from sim.verify.report.pictures.timelines import Strip, Timeline
from sim.verify.report.pictures.workloads import WorkloadRow, short_names


class _Mark(NamedTuple):
    glyph: str
    meaning: str


_MARKS = {
    "down": _Mark("✗", "did not start"),
    "spof": _Mark("!", "single point of failure"),
    "lone": _Mark("1", "one pod that others need; downtime not measured"),
    "absent": _Mark("", "a stand-in ran"),
    "store": _Mark("", "server"),
}
"""The marks of a box on the map, by CSS class. The first glyph that applies is drawn."""
_MAX_FAULTED_NAMES = 2


@dataclass(frozen=True, slots=True)
class Node:
    """A workload on the map."""

    row: WorkloadRow
    marks: tuple[str, ...]
    needed_by: Sequence[str]

    @property
    def words(self) -> list[str]:
        """What its marks mean."""
        return [self.row.server if mark == "store" else _MARKS[mark].meaning for mark in self.marks]


class Figures:
    """What the page's template calls for the map, the journeys, the connections, the drills and the blast radius."""

    def __init__(self, report: Report) -> None:
        self._report = report
        self._measured = report.measured or Measured()
        self._names = short_names(row.subject for row in report.workload_rows)
        self._stand_ins = {
            replacement.subject for replacement in report.replacements if replacement.fidelity is Fidelity.STAND_IN
        }
        self._not_started = _failed(report, lambda result: result.rule.name == NOT_STARTED.name)
        self._single_points = _failed(report, lambda result: result.rule.name == SINGLE_POINT.name)
        self._failed_a_drill = _failed(report, _is_error_in_a_drill)

    def name(self, subject: str) -> str:
        return self._names.get(subject) or short_name(subject)

    def names(self, subjects: Sequence[str], most: int = 3) -> str:
        return some(sorted(map(self.name, subjects)), most)

    def nodes(self) -> list[Node]:
        rows = self._report.workload_rows
        needed_by: dict[str, list[str]] = defaultdict(list)
        for row in rows:
            for dependency in row.needs:
                needed_by[dependency].append(row.subject)
        return [Node(row, self._marks(row, needed_by[row.subject]), needed_by[row.subject]) for row in rows]

    def _marks(self, row: WorkloadRow, needed_by: Sequence[str]) -> tuple[str, ...]:
        is_single_point = row.subject in self._single_points
        applies = {
            "down": row.subject in self._not_started,
            "spof": is_single_point,
            "lone": row.pods == 1 and bool(needed_by) and not is_single_point,
            "absent": row.subject in self._stand_ins,
            "store": bool(row.server),
        }
        return tuple(mark for mark in _MARKS if applies[mark])

    def map(self, nodes: Sequence[Node]) -> Markup:
        boxes = {node.row.subject: self._box(node) for node in nodes}
        needs = {node.row.subject: node.row.needs for node in nodes}
        dependencies = sum(map(len, needs.values()))
        label = f"{counted(len(nodes), 'workload')} and {counted(dependencies, 'dependency')}"
        return workload_map(boxes, needs, label)

    def _box(self, node: Node) -> Box:
        row = node.row
        tooltip = [row.subject, *node.words]
        if row.needs:
            tooltip.append(f"needs {self.names(row.needs, 8)}")
        if node.needed_by:
            tooltip.append(f"needed by {self.names(node.needed_by, 8)}")
        return Box(
            name=self.name(row.subject),
            note="" if row.pods is None else f"\N{MULTIPLICATION SIGN}{row.pods}",
            classes=" ".join(("box", *node.marks)),
            title=" · ".join(tooltip),
            glyph=_MARKS[node.marks[0]].glyph if node.marks else "",
        )

    @staticmethod
    def legend(nodes: Sequence[Node]) -> list[tuple[str, str, str]]:
        """Class, glyph and meaning of the marks that the map has."""
        used = {mark for node in nodes for mark in node.marks}
        return [(css_class, mark.glyph, mark.meaning) for css_class, mark in _MARKS.items() if css_class in used]

    def matrix(self) -> Matrix | None:
        connections = self._measured.connections
        return connection_matrix(connections, self._names) if connections else None

    def drills(self) -> list[DrillFigure]:
        return [self._drill(timeline) for timeline in self._measured.timelines]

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
            closer=close_up(strips[0], timeline.drill),
        )

    def _strip_row(self, strip: Strip, span_s: float) -> StripRow:
        return StripRow(
            name=self.name(strip.subject),
            note=self._strip_note(strip),
            picture=draw_strip(strip, span_s),
            words=strip_words(strip, is_failing=strip.subject in self._failed_a_drill),
        )

    def _strip_note(self, strip: Strip) -> str:
        """Says what the fault hit instead of the workload, and whether a stand-in ran."""
        parts = []
        if len(strip.without) > _MAX_FAULTED_NAMES:
            parts.append(f"fault on {len(strip.without)} others")
        elif strip.without:
            parts.append(f"fault on {self.names(strip.without)}")
        if strip.subject in self._stand_ins:
            parts.append("stand-in")
        return ", ".join(parts)

    def journeys(self) -> Sequence[JourneyPath]:
        return self._measured.journeys

    def rate_curves(self) -> list[tuple[RateCurve, Markup]]:
        return [(curve, rate_curve(curve)) for curve in self._measured.rate_curves]

    def was_written_through(self, subject: str) -> bool:
        return any(each.subject == subject and each.basis is Basis.WRITES for each in self._report.applications)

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


def _failed(report: Report, matches: Callable[[Result], bool]) -> set[str]:
    """The subjects of the matching failures, also of accepted ones."""
    return {result.subject for result in report.results if result.status is Status.FAIL and matches(result)}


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
