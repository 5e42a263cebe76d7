"""Chooses how much of each cause the last screen tells, where it cannot tell everything."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from enum import IntEnum

from sim.verify.report.causes import Cause

_MAX_WARNINGS = 6


class Detail(IntEnum):
    """How much is told of a cause. Each includes those before it."""

    TITLE = 1
    PLACE = 2
    FIX = 3
    """Its worst consequence, and the fix."""
    REPEAT = 4


Details = Mapping[int, Detail]
"""By the position of a cause in the ranking. One that is left out is only counted."""


def details_that_fit(causes: Sequence[Cause], fits: Callable[[Details], bool]) -> Details:
    """Adds details in the order of their importance, for as long as the screen ``fits`` them.

    Every critical cause and every error is named before a warning or a long command takes any room.
    """
    failing = [rank for rank, cause in enumerate(causes) if cause.severity.is_error]
    warnings = list(range(len(failing), len(causes)))[:_MAX_WARNINGS]
    screen = _Screen(fits)
    if not failing:
        screen.add(Detail.TITLE, warnings[:1])
        screen.add(Detail.FIX, warnings[:1])
        for detail in Detail:
            screen.add(detail, warnings)
        return screen.details
    worst = failing[:1]
    if not screen.add(Detail.TITLE, failing):
        # Some have to be left out anyway, so the room goes to what the user needs for the first fix.
        screen.details = {worst[0]: Detail.PLACE}
        screen.add(Detail.FIX, worst)
        screen.add(Detail.TITLE, failing)
        return screen.details
    screen.add(Detail.PLACE, worst)
    screen.add(Detail.FIX, worst)
    screen.add(Detail.PLACE, failing)
    screen.add(Detail.TITLE, [rank for rank in warnings if causes[rank].is_measured])
    screen.add(Detail.REPEAT, worst)
    screen.add(Detail.FIX, failing)
    screen.add(Detail.TITLE, warnings)
    screen.add(Detail.REPEAT, failing)
    screen.add(Detail.PLACE, warnings)
    return screen.details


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
