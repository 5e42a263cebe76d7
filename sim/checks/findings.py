"""Collects what a check finds and turns it into a verdict, by one rule for all checks.

1. Lost, doubled or unreadable data is FAIL, whatever else happened (:meth:`Findings.data_fault`).
2. A missed time limit is FAIL, unless processes outside the stack were measured to fill the machine meanwhile
   (:meth:`Findings.late`). The platform's own load and a load that nobody measured excuse nothing.
3. Failures before a change excuse only as many during it (:meth:`Findings.failed_during`).
4. An attempt that failed stays failed, however a later one went (:func:`over_attempts`).

:mod:`sim.checks.judging` holds the first part against interruptions and stand-ins, and lists every repeat.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.checks.operations import MACHINE_LOAD
from sim.history import Observation, only
from sim.verdict import Status, Verdict

BUSY_SHARE = 0.6
"""With more than this share of all cores used by processes outside the stack, a delay says nothing about the stack."""
_BY_CHANCE = 0.01


class DataFault(str):
    """A failure that says that data is lost, doubled, damaged or unreadable."""

    __slots__ = ()


def is_busy(outside_share: float | None) -> bool:
    """Whether the machine may be blamed. ``outside_share`` is None where it was not measured."""
    return outside_share is not None and outside_share > BUSY_SHARE


def last_outside_share(seen: Sequence[Observation]) -> float | None:
    loads = only(seen, MACHINE_LOAD)
    return loads[-1].detail.get("outside_share") if loads else None


def busy_machine(outside_share: float) -> str:
    return f"processes outside the stack used {100 * outside_share:.0f} % of the machine's cores"


@dataclass(slots=True)
class Findings:
    """``failures`` of the platform make FAIL; without any, ``inconclusive`` evidence makes UNKNOWN.

    ``measurement_invalid``: the rig's instrument was seen to be faulty, such as a load generator that could not keep
    up, so an apparent failure proves nothing. A data fault counts all the same.
    """

    failures: list[str] = field(default_factory=list)
    inconclusive: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    numbers: dict[str, float] = field(default_factory=dict)
    measurement_invalid: bool = False

    def data_fault(self, *lines: str) -> None:
        self.failures += map(DataFault, lines)

    def late(self, line: str, outside_share: float | None) -> None:
        """A time limit was missed while processes outside the stack used this share of the cores."""
        if outside_share is not None and is_busy(outside_share):
            self.inconclusive.append(f"{line}, but {busy_machine(outside_share)}")
        else:
            self.failures.append(line)

    def failed_during(self, line: str, *, before: tuple[int, int], during: tuple[int, int]) -> None:
        """Requests failed during a change; ``before`` and ``during`` are (failed, tried) of the same kind of request.

        They are the change's, unless as many can fail by chance at the rate at which they failed before it.
        """
        if before[0] and _chance_of_as_many(before, during) > _BY_CHANCE:
            self.inconclusive.append(f"{line}, but {before[0]} of {before[1]} had failed before already")
        else:
            self.failures.append(line)

    def verdict(self, holds: Callable[[Mapping[str, float]], str]) -> Verdict:
        """``holds`` builds the sentence for a PASS from the numbers."""
        failures = sorted(self.failures, key=lambda line: not isinstance(line, DataFault))
        lines = (*failures, *self.inconclusive, *self.notes)
        data_fault = bool(failures) and isinstance(failures[0], DataFault)
        if data_fault or (failures and not self.measurement_invalid):
            return Verdict(Status.FAIL, first_and_count(failures), lines, self.numbers, data_fault=data_fault)
        if self.inconclusive or failures:
            return Verdict(Status.UNKNOWN, first_and_count(self.inconclusive or failures), lines, self.numbers)
        return Verdict(Status.PASS, holds(self.numbers), lines, self.numbers)


def over_attempts(verdicts: Sequence[Verdict]) -> Verdict:
    """The verdict of a scenario that was tried several times: that of the first FAIL, else of the last attempt."""
    decisive = next((verdict for verdict in verdicts if verdict.status is Status.FAIL), verdicts[-1])
    if len(verdicts) == 1:
        return decisive
    each = (f"attempt {number}: {one.status}: {one.reason}" for number, one in enumerate(verdicts, start=1))
    return replace(decisive, evidence=(*decisive.evidence, *each))


def first_and_count(lines: Sequence[str]) -> str:
    """The first line and the number of others, as a verdict's reason."""
    return lines[0] + (f", and {len(lines) - 1} more" if len(lines) > 1 else "")


def _chance_of_as_many(before: tuple[int, int], during: tuple[int, int]) -> float:
    """Fisher's exact test, one-sided: that so few of all failures fall before the change if it has no effect."""
    failed, tried = before[0] + during[0], before[1] + during[1]
    ways = sum(math.comb(before[1], early) * math.comb(during[1], failed - early) for early in range(before[0] + 1))
    return ways / math.comb(tried, failed)
