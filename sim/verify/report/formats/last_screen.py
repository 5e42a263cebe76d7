"""Chooses how much of each cause and gap the last screen tells, where it cannot tell everything."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from enum import IntEnum

from sim.result import Severity
from sim.verify.report.causes import Cause
from sim.verify.report.gaps import Gap, Topic

_MAX_WARNINGS = 6


class Detail(IntEnum):
    """How much is told of a cause or a gap. Each includes those before it."""

    TITLE = 1
    PLACE = 2
    """For a gap, its message."""
    QUOTE = 3
    """The count of the writes that it has lost, or the most telling line of a log or an event, if it has one."""
    FIX = 4
    """Its worst consequence, and the fix."""
    EVIDENCE = 5
    REPEAT = 6


Entry = Cause | Gap
Details = Mapping[int, Detail]
"""By the position of an entry. One that is left out is only counted."""


def in_order(causes: Sequence[Cause], gaps: Sequence[Gap]) -> list[Entry]:
    """The critical causes and errors, then the gaps, and then the warnings."""
    errors = [cause for cause in causes if cause.severity.is_error]
    return [*errors, *gaps, *causes[len(errors) :]]


def details_that_fit(entries: Sequence[Entry], fits: Callable[[Details], bool], *, warnings_fail: bool) -> Details:
    """Adds details in the order of their importance, for as long as the screen ``fits`` them.

    Every critical cause, error and gap is named before a warning or a long command takes any room.
    """
    causes = {rank: entry for rank, entry in enumerate(entries) if isinstance(entry, Cause)}
    gaps = {rank: entry for rank, entry in enumerate(entries) if isinstance(entry, Gap)}
    failing = [rank for rank, cause in causes.items() if cause.severity.is_error]
    warnings = list(causes)[len(failing) :][:_MAX_WARNINGS]
    if not failing and (warnings_fail or not gaps):
        failing = warnings[:1]
    urgent = [rank for rank, gap in gaps.items() if gap.topic < Topic.OTHER]
    explained = [*failing, *(rank for rank, gap in gaps.items() if gap.topic is not Topic.AFTER_FAILED_START)]
    divided = [rank for rank in failing if causes[rank].shares_key]
    worst = explained[:1]
    screen = _Screen(fits)
    if not screen.add(Detail.TITLE, [*failing, *gaps]):
        # Some have to be left out anyway, so the room goes to what the user needs for the first fix.
        screen.details = dict.fromkeys(worst, Detail.PLACE)
        screen.add(Detail.FIX, worst)
        screen.add(Detail.TITLE, [*urgent[:1], *failing, *gaps])
        return screen.details
    wishes = (
        (Detail.PLACE, worst),
        (Detail.FIX, worst),
        (Detail.QUOTE, [*divided, *(rank for rank in failing if causes[rank].loss)]),
        (Detail.FIX, [rank for rank in failing if causes[rank].severity is Severity.CRITICAL]),
        (Detail.PLACE, [*urgent, *explained]),
        (Detail.QUOTE, [*failing, *urgent]),
        (Detail.FIX, [*divided, *urgent]),
        (Detail.EVIDENCE, worst),
        (Detail.TITLE, [rank for rank in warnings if causes[rank].is_measured]),
        (Detail.REPEAT, [rank for rank in worst if rank not in warnings]),
        (Detail.FIX, explained),
        (Detail.TITLE, warnings),
        (Detail.REPEAT, [rank for rank in explained if rank not in warnings]),
        *((detail, warnings) for detail in Detail),
    )
    for detail, ranks in wishes:
        screen.add(detail, ranks)
    return screen.details


def has_essentials(entries: Sequence[Entry], details: Details) -> bool:
    """Whether each error and gap is named and each loss counted.

    The first and those of single applications also need their fixes.
    """

    def needed(rank: int, entry: Entry) -> int:
        if isinstance(entry, Gap):
            return Detail.FIX if rank == 0 or entry.topic < Topic.OTHER else Detail.TITLE
        if not entry.severity.is_error:
            return 0
        if rank == 0 or entry.shares_key:
            return Detail.FIX
        return Detail.QUOTE if entry.loss else Detail.TITLE

    return all(details.get(rank, 0) >= needed(rank, entry) for rank, entry in enumerate(entries))


class _Screen:
    def __init__(self, fits: Callable[[Details], bool]) -> None:
        self._fits = fits
        self.details: dict[int, Detail] = {}

    def add(self, detail: Detail, ranks: Sequence[int]) -> bool:
        """Tells that much of these causes, up to the first that does not fit. Returns whether all do."""
        # The last one also frees the line that counts the hidden causes, so all may fit where some do not.
        if self._try(detail, ranks):
            return True
        for rank in ranks:
            if not self._try(detail, [rank]):
                break
        return False

    def _try(self, detail: Detail, ranks: Sequence[int]) -> bool:
        wanted = self.details | {rank: max(detail, self.details.get(rank, detail)) for rank in ranks}
        if not self._fits(wanted):
            return False
        self.details = wanted
        return True
