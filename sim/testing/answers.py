"""What a test gets back from a pod, and from a block of writes. A test's process imports this module."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

from sim.errors import BadInput


class Connection(StrEnum):
    """Equal to ``"open"``, ``"blocked"`` or ``"closed"``. It has no truth value, so compare it."""

    OPEN = "open"
    BLOCKED = "blocked"
    CLOSED = "closed"

    def __repr__(self) -> str:
        return repr(self.value)

    def __bool__(self) -> bool:
        """``assert connect(…)`` would pass for a blocked port, and ``assert not`` for a server that is down."""
        raise TypeError('A connection is "open", "blocked" or "closed". Compare it with one of them.')


@dataclass(frozen=True, slots=True)
class CommandResult:
    """How a command in a pod has ended."""

    exit_code: int
    """126 or 127 if the image has no such program."""
    output: str
    """Standard output and error. The stack's secrets read ``[redacted]``."""


class WriteCounts(NamedTuple):
    acknowledged: int
    failed: int
    lost_ids: tuple[str, ...]
    repeated_ids: tuple[str, ...]
    downtime_s: float


class Writes:
    """What became of the writes of a block. Reading it before the block has ended raises BadInput."""

    def __init__(self) -> None:
        self._counts: WriteCounts | None = None

    def __repr__(self) -> str:
        if (counts := self._counts) is None:
            return "Writes(not counted)"
        figures = f"acknowledged={counts.acknowledged}, failed={counts.failed}, lost={self.lost}"
        figures += f", repeated={self.repeated}, downtime_s={counts.downtime_s}"
        return f"Writes({figures})"

    @property
    def acknowledged(self) -> int:
        """How many writes succeeded. Never 0: without one, the block raises at its start."""
        return self._counted().acknowledged

    @property
    def failed(self) -> int:
        """How many did not. They may have been stored or not, and neither counts as lost."""
        return self._counted().failed

    @property
    def lost(self) -> int:
        """How many acknowledged writes were not read back."""
        return len(self.lost_ids)

    @property
    def lost_ids(self) -> tuple[str, ...]:
        """Their ids, the oldest first."""
        return self._counted().lost_ids

    @property
    def repeated(self) -> int:
        """How many writes were read back more than once."""
        return len(self.repeated_ids)

    @property
    def repeated_ids(self) -> tuple[str, ...]:
        """Their ids."""
        return self._counted().repeated_ids

    @property
    def downtime_s(self) -> float:
        """The longest time in which writes failed or waited; ``inf`` if none succeeded again."""
        return self._counted().downtime_s

    def _counted(self) -> WriteCounts:
        if self._counts is None:
            raise BadInput("The writes are counted when their block ends.", next_step="assert after the with block")
        return self._counts
