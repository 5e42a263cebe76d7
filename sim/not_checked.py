"""Every reason for which something may stay unchecked in a run that passes. Any other gap makes it UNKNOWN."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


class Ground(StrEnum):
    DOES_NOT_APPLY = "does not apply"
    LIMIT = "a limit of sim"


class NotChecked(StrEnum):
    """Reports store these values. ``REASONS`` explains each."""

    LEFT_OUT = "left-out"
    EARLIER_RELEASE = "earlier-release"

    # Scenarios of sim run.
    SIMS_STAND_IN = "sims-stand-in"


@dataclass(frozen=True, slots=True)
class Reason:
    ground: Ground
    meaning: str


REASONS = {
    NotChecked.LEFT_OUT: Reason(Ground.DOES_NOT_APPLY, "Your own options or settings leave it out."),
    NotChecked.EARLIER_RELEASE: Reason(Ground.LIMIT, "The report is from a release that recorded no reason."),
    # Scenarios of sim run.
    NotChecked.SIMS_STAND_IN: Reason(
        Ground.LIMIT, "The claim is about a product of the documented platform, for which sim ran other software."
    ),
}
