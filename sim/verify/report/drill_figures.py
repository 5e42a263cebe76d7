"""A drill on the page: a strip for each workload, and what happened to it in words."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from markupsafe import Markup

from sim.checks.recovery import lasted
from sim.report.charts.operations_timeline import operations_timeline
from sim.support.wording import counted
from sim.verify.report.charts.strips import as_operations
from sim.verify.report.pictures.strip import ALLOWED, CHECKS, JOURNEY, REQUESTS, WRITES, Strip, Writes

_NOUNS = {CHECKS: "availability check", WRITES: "test write", JOURNEY: "write"}
_HARM = "harm"
_PLAIN = ""
_QUIET = "quiet"

_Phrase = tuple[str, str]
"""A CSS class and a text."""


@dataclass(frozen=True, slots=True)
class StripRow:
    name: str
    note: str
    picture: Markup
    words: Sequence[_Phrase]

    @property
    def shows_harm(self) -> bool:
        return any(css_class == _HARM for css_class, _ in self.words)


@dataclass(frozen=True, slots=True)
class DrillFigure:
    """All strips of one drill. ``closer``: the name of the first that had downtime, and its picture in detail."""

    name: str
    is_harmful: bool
    summary: str
    ticks_s: Sequence[float]
    strips: Sequence[StripRow]
    closer: tuple[str, Markup] | None


def close_up(strip: Strip, drill: str) -> Markup | None:
    """A timeline of the strip's operations; None if none failed or none succeeded.

    It knows only answers, so it would show a write that was lost later as a good one.
    """
    if not (strip.failed or strip.downtime_s) or (strip.writes and strip.writes.harmed):
        return None
    operations = as_operations(strip, drill)
    return operations_timeline(operations) if operations else None


def strip_words(strip: Strip, *, is_failing: bool) -> list[_Phrase]:
    """What happened to the workload.

    A late recovery is red only if a check has found an error (``is_failing``): the machine may have been busy.
    """
    words = []
    writes = strip.writes
    if writes and strip.asked == JOURNEY:
        words += _journey_writes(writes)
    elif writes and writes.lost_s:
        words.append(_harm(f"{len(writes.lost_s)} of {counted(writes.acknowledged, 'test write')} lost", writes))
    if not strip.is_back:
        words.append((_HARM if is_failing else _PLAIN, "not recovered in time"))
    if not strip.done:
        words.append((_QUIET, "not checked: nothing was sent to it"))
    elif strip.failed or not writes:
        words.append(_failed_operations(strip))
    if strip.asked == JOURNEY and not writes:
        words.append((_QUIET, "none counted"))
    elif strip.asked != JOURNEY and writes and not writes.lost_s:
        words.append((_QUIET, f"none of {counted(writes.acknowledged, 'test write')} lost"))
    if strip.downtime_s:
        words.append((_PLAIN, f"down for {lasted(strip.downtime_s * 1000)}"))
    if strip.restarts_s:
        words.append((_PLAIN, counted(len(strip.restarts_s), "restart")))
    return words


def _journey_writes(writes: Writes) -> list[_Phrase]:
    words = [(_PLAIN, f"{writes.acknowledged} acknowledged")]
    if writes.lost_s:
        of_earlier = f" ({writes.lost_of_earlier} from before)" if writes.lost_of_earlier else ""
        words.append(_harm(f"{len(writes.lost_s)} lost{of_earlier}", writes))
    if writes.stuck_s:
        words.append(_harm(f"{len(writes.stuck_s)} stuck", writes))
    if writes.repeated_s and writes.allows_repeats:
        words.append((_PLAIN, f"{len(writes.repeated_s)} repeated ({ALLOWED})"))
    elif writes.repeated_s:
        words.append(_harm(f"{len(writes.repeated_s)} repeated", writes))
    return words if writes.harmed else [*words, (_QUIET, "none lost")]


def _harm(text: str, writes: Writes) -> _Phrase:
    return (_PLAIN, f"{text} ({writes.excuse})") if writes.excuse else (_HARM, text)


def _failed_operations(strip: Strip) -> _Phrase:
    noun = _NOUNS.get(strip.asked, strip.asked)
    css_class = _PLAIN if strip.failed else _QUIET
    return css_class, f"{strip.failed} of {counted(len(strip.done), noun)} failed"


def drill_summary(strips: Sequence[Strip]) -> str:
    """How many workloads the drill has hit, and the sum of what happened to them."""
    of_journeys = [strip.writes for strip in strips if strip.writes and strip.asked == JOURNEY]
    lost = sum(len(writes.lost_s) for writes in of_journeys)
    stuck = sum(len(writes.stuck_s) for writes in of_journeys)
    repeated = sum(len(writes.repeated_s) for writes in of_journeys)
    lost_tests = sum(len(strip.writes.lost_s) for strip in strips if strip.writes and strip.asked != JOURNEY)
    not_recovered = sum(not strip.is_back for strip in strips)
    failed = sum(strip.failed for strip in strips if strip.asked == REQUESTS)
    restarts = sum(len(strip.restarts_s) for strip in strips)
    longest_s = max(strip.downtime_s for strip in strips)
    amounts = {
        f"{counted(lost, 'write')} of journeys lost": lost,
        f"{stuck} stuck": stuck,
        f"{repeated} repeated": repeated,
        f"{counted(lost_tests, 'test write')} lost": lost_tests,
        f"{not_recovered} not recovered in time": not_recovered,
        f"{counted(failed, 'request')} failed": failed,
        counted(restarts, "restart"): restarts,
        f"down for up to {lasted(longest_s * 1000)}": longest_s,
    }
    effects = [text for text, amount in amounts.items() if amount]
    workloads = counted(len({strip.subject for strip in strips if strip.asked != JOURNEY}), "workload")
    return ", ".join([workloads, *effects])
