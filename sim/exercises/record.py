"""What happened in one exercise, as ``exercise.json`` has it. Times are seconds since the incident began."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum

from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, EXIT_UNKNOWN
from sim.exercises.losses import Blame


class Kind(StrEnum):
    """What an entry of the timeline is about."""

    INCIDENT = "incident"
    PAGE = "page"
    RESOLVED = "resolved"
    POD = "pod"
    CUSTOMERS = "customers"
    HINT = "hint"
    COMMAND = "command"
    CHANGE = "change"
    END = "end"


class Ending(StrEnum):
    RECOVERED = "recovered"
    GAVE_UP = "gave-up"
    OUT_OF_TIME = "out-of-time"


@dataclass(frozen=True, slots=True)
class Entry:
    at_s: float
    kind: Kind
    text: str


@dataclass(frozen=True, slots=True, kw_only=True)
class ExerciseRecord:
    """After any other ``ending`` than a recovery, ``recovered_s`` is that by the reference repair."""

    schema: int = 1
    stack: str
    seed: int
    incident: str
    title: str
    cause: str
    reference_repair: Sequence[str]
    differences: Sequence[str]
    ending: Ending
    timeline: Sequence[Entry]
    paged_s: float | None
    first_action_s: float | None
    recovered_s: float | None
    acknowledged: int
    failed: int
    lost: Mapping[Blame, int]
    repeated: Mapping[Blame, int]
    queued: int
    """Orders that still waited in a queue at the end."""
    count_failure: str = ""
    """Why the orders could not be counted at the end."""

    @property
    def exit_code(self) -> int:
        if self.ending is not Ending.RECOVERED or self.lost.get(Blame.REPAIR) or self.repeated.get(Blame.REPAIR):
            return EXIT_PLATFORM_FAILED
        is_unclear = self.count_failure or self.lost.get(Blame.EITHER) or self.repeated.get(Blame.EITHER)
        return EXIT_UNKNOWN if is_unclear else EXIT_PASS
