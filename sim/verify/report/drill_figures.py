"""A drill on the page: a lane for each workload, and what happened to it in words."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from markupsafe import Markup

from sim.checks.recovery import lasted
from sim.report.charts.operations_timeline import operations_timeline
from sim.support.wording import counted
from sim.verify.report.charts.lanes import as_operations
from sim.verify.report.pictures.timelines import CHECKS, REQUESTS, Lane, Writes

_NOUNS = {CHECKS: "availability check"}
_HARM = "harm"
_PLAIN = ""
_QUIET = "quiet"

_Phrase = tuple[str, str]
"""A CSS class and a text."""


@dataclass(frozen=True, slots=True)
class LaneRow:
    name: str
    note: str
    picture: Markup
    words: Sequence[_Phrase]

    @property
    def shows_harm(self) -> bool:
        return any(css_class == _HARM for css_class, _ in self.words)


@dataclass(frozen=True, slots=True)
class DrillFigure:
    """All lanes of one drill. ``closer``: the first lane in detail, if anything happened to it."""

    name: str
    is_harmful: bool
    summary: str
    ticks_s: Sequence[float]
    lanes: Sequence[LaneRow]
    closer: Markup | None


def close_up(lane: Lane, drill: str) -> Markup | None:
    """A timeline of the lane's operations; None if nothing happened to it, or if none of them succeeded."""
    if not lane.failed and not lane.downtime_s:
        return None
    operations = as_operations(lane, drill)
    return operations_timeline(operations) if operations else None


def lane_words(lane: Lane, *, is_failing: bool) -> list[_Phrase]:
    """What happened to the workload.

    A late recovery is red only if a check has found an error (``is_failing``): the machine may have been busy.
    """
    words = []
    writes = lane.writes
    if writes and writes.lost_s:
        words.append(_lost_writes(writes))
    if not lane.is_back:
        words.append((_HARM if is_failing else _PLAIN, "not recovered in time"))
    if not lane.done:
        words.append((_QUIET, "not checked: nothing was sent to it"))
    elif lane.failed or not writes:
        words.append(_failed_operations(lane))
    if writes and not writes.lost_s:
        words.append((_QUIET, f"none of {counted(writes.acknowledged, 'write')} lost"))
    if lane.downtime_s:
        words.append((_PLAIN, f"down for {lasted(lane.downtime_s * 1000)}"))
    if lane.restarts_s:
        words.append((_PLAIN, counted(len(lane.restarts_s), "restart")))
    return words


def _lost_writes(writes: Writes) -> _Phrase:
    text = f"{len(writes.lost_s)} of {counted(writes.acknowledged, 'write')} lost"
    return (_HARM, text) if writes.is_finding else (_PLAIN, f"{text} (allowed)")


def _failed_operations(lane: Lane) -> _Phrase:
    noun = _NOUNS.get(lane.asked, lane.asked)
    css_class = _PLAIN if lane.failed else _QUIET
    return css_class, f"{lane.failed} of {counted(len(lane.done), noun)} failed"


def drill_summary(lanes: Sequence[Lane]) -> str:
    """How many workloads the drill has hit, and the sum of what happened to them."""
    lost = sum(len(lane.writes.lost_s) for lane in lanes if lane.writes)
    not_recovered = sum(not lane.is_back for lane in lanes)
    failed = sum(lane.failed for lane in lanes if lane.asked == REQUESTS)
    restarts = sum(len(lane.restarts_s) for lane in lanes)
    longest_s = max(lane.downtime_s for lane in lanes)
    amounts = {
        f"{counted(lost, 'write')} lost": lost,
        f"{not_recovered} not recovered in time": not_recovered,
        f"{counted(failed, 'request')} failed": failed,
        counted(restarts, "restart"): restarts,
        f"down for up to {lasted(longest_s * 1000)}": longest_s,
    }
    effects = [text for text, amount in amounts.items() if amount]
    workloads = counted(len({lane.subject for lane in lanes}), "workload")
    return ", ".join([workloads, *effects])
