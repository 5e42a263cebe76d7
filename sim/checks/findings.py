"""Collects what a check finds (failures, missing evidence, notes) and turns it into a verdict."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from sim.verdict import Status, Verdict


@dataclass(slots=True)
class Findings:
    """``failures`` of the platform make FAIL; without any, ``inconclusive`` evidence makes UNKNOWN.

    ``measurement_invalid``: the measurement itself was faulty, so an apparent failure proves nothing.
    """

    failures: list[str] = field(default_factory=list)
    inconclusive: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    numbers: dict[str, float] = field(default_factory=dict)
    measurement_invalid: bool = False

    def verdict(self, holds: Callable[[Mapping[str, float]], str]) -> Verdict:
        """``holds`` builds the sentence for a PASS from the numbers."""
        lines = (*self.failures, *self.inconclusive, *self.notes)
        if self.failures and not self.measurement_invalid:
            return Verdict(Status.FAIL, first_and_count(self.failures), lines, self.numbers)
        if self.inconclusive:
            return Verdict(Status.UNKNOWN, first_and_count(self.inconclusive), lines, self.numbers)
        return Verdict(Status.PASS, holds(self.numbers), lines, self.numbers)


def first_and_count(lines: Sequence[str]) -> str:
    """The first line and the number of others, as a verdict's reason."""
    return lines[0] + (f", and {len(lines) - 1} more" if len(lines) > 1 else "")
