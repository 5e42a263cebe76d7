"""The page's map of the workloads, with its words."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from markupsafe import Markup

from sim.report.charts.server_boxes import Box
from sim.report.groups import short_name
from sim.result import Result
from sim.support.wording import counted, some
from sim.verdict import Fidelity, Status
from sim.verify.checks import rule_names
from sim.verify.checks.outcome import Basis
from sim.verify.report.charts.workload_map import workload_map
from sim.verify.report.model import Report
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
    """What the page's template calls for the map. ``MeasuredFigures`` adds the pictures of the live steps."""

    def __init__(self, report: Report) -> None:
        self._report = report
        self._names = short_names(row.subject for row in report.workload_rows)
        self._stand_ins = {
            replacement.subject for replacement in report.replacements if replacement.fidelity is Fidelity.STAND_IN
        }
        self._not_started = failed_subjects(report, lambda result: result.rule.name == rule_names.NOT_STARTED)
        self._single_points = failed_subjects(report, lambda result: result.rule.name == rule_names.SINGLE_POINT)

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

    def was_written_through(self, subject: str) -> bool:
        return any(each.subject == subject and each.basis is Basis.WRITES for each in self._report.applications)


def failed_subjects(report: Report, matches: Callable[[Result], bool]) -> set[str]:
    """The subjects of the matching failures, also of accepted ones."""
    return {result.subject for result in report.results if result.status is Status.FAIL and matches(result)}
