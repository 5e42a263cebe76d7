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
    NOT_IN_TOPOLOGY = "not-in-topology"
    NO_CONTRADICTION = "no-contradiction"
    STAND_IN_REPLACED = "stand-in-replaced"
    NOT_ON_BACKEND = "not-on-backend"
    SERVICES_ON_CLUSTER = "services-on-cluster"
    NO_TRIGGER = "no-trigger"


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
    NotChecked.NOT_IN_TOPOLOGY: Reason(Ground.DOES_NOT_APPLY, "The topology neither has nor promises what it tests."),
    NotChecked.NO_CONTRADICTION: Reason(Ground.DOES_NOT_APPLY, "The topology is free of the contradiction it shows."),
    NotChecked.STAND_IN_REPLACED: Reason(
        Ground.DOES_NOT_APPLY, "It tests only sim's stand-in for a service that your own program replaces."
    ),
    NotChecked.NOT_ON_BACKEND: Reason(Ground.LIMIT, "sim cannot run it on this backend."),
    NotChecked.SERVICES_ON_CLUSTER: Reason(
        Ground.LIMIT, "It needs the services on a single server, and the environment runs them on a clustered one."
    ),
    NotChecked.NO_TRIGGER: Reason(Ground.LIMIT, "sim has no scenario that triggers this alert."),
}
