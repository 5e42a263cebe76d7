"""The pictures of the page, with their words."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from markupsafe import Markup

from sim.checks.recovery import lasted
from sim.report.charts.operations_timeline import operations_timeline
from sim.report.charts.server_boxes import Box
from sim.report.charts.svg import ticks
from sim.report.groups import short_name
from sim.result import Severity, Step
from sim.support.wording import counted, some
from sim.verdict import Fidelity, Status
from sim.verify.checks.starts import NOT_STARTED
from sim.verify.checks.survives.availability import SINGLE_POINT
from sim.verify.report.charts.connection_matrix import Matrix, connection_matrix
from sim.verify.report.charts.lanes import as_operations, strip
from sim.verify.report.charts.workload_map import workload_map
from sim.verify.report.model import Report
from sim.verify.report.pictures.blast import Blast, Client
from sim.verify.report.pictures.measured import Measured
from sim.verify.report.pictures.timelines import CHECKS, REQUESTS, Lane, Timeline
from sim.verify.report.pictures.workloads import WorkloadRow, short_names

_MARKS = {
    "down": ("✗", "did not start"),
    "spof": ("!", "single point of failure"),
    "lone": ("1", "one pod that others need; downtime not measured"),
    "absent": ("", "a stand-in ran"),
    "store": ("", "server"),
}
"""By CSS class: a box's glyph, and what it means. The first glyph that applies is drawn."""
_NOUNS = {CHECKS: "availability check"}


@dataclass(frozen=True, slots=True)
class Node:
    row: WorkloadRow
    marks: tuple[str, ...]
    needed_by: Sequence[str]

    @property
    def words(self) -> list[str]:
        return [self.row.server if each == "store" else _MARKS[each][1] for each in self.marks]


@dataclass(frozen=True, slots=True)
class LaneRow:
    """``words``: with the CSS class of each."""

    name: str
    note: str
    picture: Markup
    words: Sequence[tuple[str, str]]


@dataclass(frozen=True, slots=True)
class DrillFigure:
    """``closer``: the first lane in detail, if anything happened to it."""

    name: str
    is_harmful: bool
    summary: str
    ticks_s: Sequence[float]
    lanes: Sequence[LaneRow]
    closer: Markup | None


class Figures:
    def __init__(self, report: Report) -> None:
        self._report, self._measured = report, report.measured or Measured()
        self._names = short_names(each.subject for each in report.workload_rows)
        self._stand_ins = {each.subject for each in report.replacements if each.fidelity is Fidelity.STAND_IN}
        self._failing = {
            each.subject
            for each in report.results
            if each.status is Status.FAIL and each.rule.step is Step.SURVIVES and each.severity is not Severity.WARNING
        }

    def name(self, subject: str) -> str:
        return self._names.get(subject) or short_name(subject)

    def names(self, subjects: Sequence[str], most: int = 3) -> str:
        return some(sorted(map(self.name, subjects)), most)

    def nodes(self) -> list[Node]:
        rows, needed_by = self._report.workload_rows, defaultdict[str, list[str]](list)
        for row in rows:
            for each in row.needs:
                needed_by[each].append(row.subject)
        failed = {(each.rule.name, each.subject) for each in self._report.results if each.status is Status.FAIL}

        def marks(row: WorkloadRow) -> tuple[str, ...]:
            is_single = (SINGLE_POINT.name, row.subject) in failed
            applies = {
                "down": (NOT_STARTED.name, row.subject) in failed,
                "spof": is_single,
                "lone": row.pods == 1 and bool(needed_by[row.subject]) and not is_single,
                "absent": row.subject in self._stand_ins,
                "store": bool(row.server),
            }
            return tuple(mark for mark in _MARKS if applies[mark])

        return [Node(row, marks(row), needed_by[row.subject]) for row in rows]

    def map(self, nodes: Sequence[Node]) -> Markup:
        needs = {each.row.subject: each.row.needs for each in nodes}
        label = f"{counted(len(nodes), 'workload')} and {counted(sum(map(len, needs.values())), 'dependency')}"
        return workload_map({each.row.subject: self._box(each) for each in nodes}, needs, label)

    def _box(self, node: Node) -> Box:
        row = node.row
        lines = [row.subject, *node.words]
        lines += [f"needs {self.names(row.needs, 8)}"] * bool(row.needs)
        lines += [f"needed by {self.names(node.needed_by, 8)}"] * bool(node.needed_by)
        pods = "" if row.pods is None else f"\N{MULTIPLICATION SIGN}{row.pods}"
        glyph = _MARKS[node.marks[0]][0] if node.marks else ""
        return Box(self.name(row.subject), pods, " ".join(("box", *node.marks)), " · ".join(lines), glyph)

    @staticmethod
    def legend(nodes: Sequence[Node]) -> list[tuple[str, str, str]]:
        """Class, glyph and meaning of the marks that the map has."""
        return [(mark, *said) for mark, said in _MARKS.items() if any(mark in each.marks for each in nodes)]

    def matrix(self) -> Matrix | None:
        return connection_matrix(self._measured.connections, self._names) if self._measured.connections else None

    def drills(self) -> list[DrillFigure]:
        return list(map(self._drill, self._measured.timelines))

    def _drill(self, timeline: Timeline) -> DrillFigure:
        lanes, worst = timeline.lanes, timeline.lanes[0]
        ticks_s = ticks(max(1.0, *(each.end_s for each in lanes)), 6)
        rows = [
            LaneRow(
                self.name(e.subject),
                self._note(e),
                strip(e, ticks_s[-1]),
                _lane_words(e, is_failing=e.subject in self._failing),
            )
            for e in lanes
        ]
        seen = as_operations(worst, timeline.drill) if worst.failed or worst.downtime_s else None
        closer = operations_timeline(seen) if seen else None
        is_harmful = any(class_ == "harm" for row in rows for class_, _ in row.words)
        return DrillFigure(timeline.drill, is_harmful, _summary(lanes), ticks_s, rows, closer)

    def _note(self, lane: Lane) -> str:
        hit = self.names(lane.without) if len(lane.without) < 3 else f"{len(lane.without)} others"
        parts = [f"fault on {hit}"] * bool(lane.without)
        return ", ".join([*parts, *["stand-in"] * (lane.subject in self._stand_ins)])

    def blasts(self) -> Mapping[str, Sequence[Blast]]:
        found: dict[str, list[Blast]] = defaultdict(list)
        for each in self._measured.blasts:
            found[each.subject].append(each)
        return found

    def client(self, client: Client) -> tuple[str, str]:
        """Its name, with its Services where they have others, and what happened to it."""
        own = client.program.rpartition(" ")[2]
        others = [each.rpartition("/")[2] for each in client.services if each.rpartition(" ")[2] != own]
        parts = [f"{client.failed} of {counted(client.sent, 'request')} failed"] * bool(client.sent)
        parts += [f"{counted(client.unready, 'pod')} not Ready"] * bool(client.unready)
        parts += [f"{counted(client.restarted, 'pod')} restarted"] * bool(client.restarted)
        name = self.name(client.program) + f" (Service {some(others, 2)})" * bool(others)
        return name, ", ".join(parts) or "not checked: no path that answered"


def _lane_words(lane: Lane, *, is_failing: bool) -> list[tuple[str, str]]:
    """That it was not back is red only if a check has found an error: the machine may have been busy."""
    words, noun = [], _NOUNS.get(lane.asked, lane.asked)
    if (writes := lane.writes) and writes.lost_s:
        lost = f"{len(writes.lost_s)} of {counted(writes.acknowledged, 'write')} lost"
        words.append(("harm", lost) if writes.is_finding else ("", f"{lost} (allowed)"))
    words += [("harm" * is_failing, "not recovered in time")] * (not lane.is_back)
    if not lane.done:
        words.append(("quiet", "not checked: nothing was sent to it"))
    elif lane.failed or not writes:
        words.append(("" if lane.failed else "quiet", f"{lane.failed} of {counted(len(lane.done), noun)} failed"))
    if writes and not writes.lost_s:
        words.append(("quiet", f"none of {counted(writes.acknowledged, 'write')} lost"))
    words += [("", f"down for {lasted(lane.downtime_s * 1000)}")] * bool(lane.downtime_s)
    words += [("", counted(len(lane.restarts_s), "restart"))] * bool(lane.restarts_s)
    return words


def _summary(lanes: Sequence[Lane]) -> str:
    lost = sum(len(each.writes.lost_s) for each in lanes if each.writes)
    failed = sum(each.failed for each in lanes if each.asked == REQUESTS)
    restarts, gone = sum(len(each.restarts_s) for each in lanes), sum(not each.is_back for each in lanes)
    longest_s = max(each.downtime_s for each in lanes)
    parts = {
        counted(len({each.subject for each in lanes}), "workload"): True,
        f"{counted(lost, 'write')} lost": lost,
        f"{gone} not recovered in time": gone,
        f"{counted(failed, 'request')} failed": failed,
        counted(restarts, "restart"): restarts,
        f"down for up to {lasted(longest_s * 1000)}": longest_s,
    }
    return ", ".join(text for text, count in parts.items() if count)
