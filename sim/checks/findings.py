"""Collects what a check finds and turns it into a verdict, by one rule for all checks.

1. Lost, doubled or unreadable data is FAIL, whatever else happened (:meth:`Findings.data_fault`).
2. A missed time limit is FAIL, unless the run was measured to wait for CPU or disk meanwhile, because of something
   outside it (:meth:`Findings.late`). The run's own load and limits, and a load that nobody measured, excuse nothing.
   Nor does a busy machine excuse a state that outlasts it (:meth:`Findings.persists`).
3. Failures before a change excuse only as many during it (:meth:`Findings.failed_during`).
4. An attempt that such contention left undecided is repeated. One that failed stays failed
   (:mod:`sim.checks.attempts`).

:mod:`sim.documented.checks.judging` holds the first part against interruptions and stand-ins, and lists every repeat.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.support.contention import Contention, Shortage
from sim.verdict import Status, Verdict

_CIRCUIT_OPEN = 503
SLOW_STATUSES = frozenset({0, _CIRCUIT_OPEN, 504})
"""How the gateway answers for a service that is only slow: not at all, with an open circuit breaker, or timed out."""
_BY_CHANCE = 0.01
_CALM_S = 10.0
"""A shorter time on a calm machine may not be enough to catch up."""


class DataFault(str):
    """A failure that says that data is lost, doubled, damaged or unreadable."""

    __slots__ = ()


def may_have_timed_out(request: Observation) -> bool:
    """Whether a request that failed may have met a server that was only slow."""
    if "status" in request.detail:
        return request.detail["status"] in SLOW_STATUSES
    return request.outcome is Outcome.INDETERMINATE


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
    contention: Contention | None = None

    @classmethod
    def of(cls, evidence: Evidence) -> Findings:
        """Findings that can judge a time."""
        return cls(contention=evidence.contention)

    def data_fault(self, *lines: str) -> None:
        self.failures += map(DataFault, lines)

    def late(self, line: str, from_s: float = -math.inf, to_s: float = math.inf) -> None:
        """A time limit was missed in that time of the history, or else at some time of the attempt."""
        if not self.excuse(line, from_s, to_s):
            self.failures.append(line)

    def late_at(self, line: str, ended: Observation, waited_s: float) -> None:
        """A wait was too long that ended with this observation."""
        self.late(line, ended.t_s - waited_s, ended.t_s)

    def persists(self, line: str, from_s: float, to_s: float) -> None:
        """A wait in that time of the history ended with the platform still in a wrong state."""
        if self.outlasts_contention(from_s, to_s):
            self.failures.append(line)
        else:
            self.late(line, from_s, to_s)

    def outlasts_contention(self, from_s: float, to_s: float) -> bool:
        """Whether the machine was measured to be calm in the second half of a wait.

        Such a deadline is several times what a healthy server needs, so that half is enough by itself.
        """
        calm_s = (to_s - from_s) / 2
        if self.contention is None or not _CALM_S <= calm_s < math.inf:
            return False
        second_half = self.contention.during(to_s - calm_s, to_s)
        return bool(second_half.periods) and not second_half.shortage()

    def requests_failed(self, line: str, failed: Sequence[Observation]) -> None:
        """These requests failed. They count as late if some timed out, and slowness explains the others as well."""
        statuses = {request.detail.get("status") for request in failed}
        if all(map(may_have_timed_out, failed)) and statuses != {_CIRCUIT_OPEN}:
            sent_s = (request.t_s - (request.detail.get("latency_s") or 0.0) for request in failed)
            self.late(line, min(sent_s), max(request.t_s for request in failed))
        else:
            self.failures.append(line)

    def excuse(self, line: str, from_s: float, to_s: float) -> bool:
        """Make the line inconclusive if something outside the run kept it waiting in that time; returns whether."""
        if self.contention is None:
            raise TypeError("a check that judges a time begins with Findings.of(evidence)")
        shortage = self.contention.shortage(from_s, to_s)
        if shortage:
            self.inconclusive.append(Shortage(f"{line}, but {shortage}"))
        return bool(shortage)

    def failed_during(self, line: str, failed: Sequence[Observation], tried: int, *, before: tuple[int, int]) -> None:
        """Of the requests ``tried`` during a change, these failed; ``before`` is (failed, tried) before the change.

        They are the change's, unless as many can fail by chance at the rate at which they failed before it.
        """
        if before[0] and _chance_of_as_many(before, (len(failed), tried)) > _BY_CHANCE:
            self.inconclusive.append(f"{line}, but {before[0]} of {before[1]} had failed before already")
        else:
            self.requests_failed(line, failed)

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


def first_and_count(lines: Sequence[str]) -> str:
    """The first line and the number of others, as a verdict's reason."""
    return lines[0] + (f", and {len(lines) - 1} more" if len(lines) > 1 else "")


def _chance_of_as_many(before: tuple[int, int], during: tuple[int, int]) -> float:
    """Fisher's exact test, one-sided: that so few of all failures fall before the change if it has no effect."""
    failed, tried = before[0] + during[0], before[1] + during[1]
    ways = sum(math.comb(before[1], early) * math.comb(during[1], failed - early) for early in range(before[0] + 1))
    return ways / math.comb(tried, failed)
