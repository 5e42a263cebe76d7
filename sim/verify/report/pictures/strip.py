"""One line of a drill's picture: a workload, or a journey, in one turn."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

from sim.history import Observation, Outcome
from sim.verify.events.clients import ServiceRequest
from sim.verify.events.journeys import JourneyWrite

WRITES, REQUESTS, CHECKS, JOURNEY = "write", "request", "check", "journey"
ACCEPTED, ALLOWED = "accepted", "allowed"


@dataclass(frozen=True, slots=True)
class Writes:
    """The times are those at which each was sent. ``excuse``: why their harm is no failure."""

    acknowledged: int
    lost_s: tuple[float, ...]
    stuck_s: tuple[float, ...] = ()
    repeated_s: tuple[float, ...] = ()
    lost_of_earlier: int = 0
    """How many of the lost ones were acknowledged before this turn."""
    excuse: str = ""
    allows_repeats: bool = False

    @property
    def harmed(self) -> int:
        return len(self.lost_s) + len(self.stuck_s) + (0 if self.allows_repeats else len(self.repeated_s))


@dataclass(frozen=True, slots=True)
class Strip:
    """``without``: what the fault hit instead of its subject.

    ``done``: the operations of the kind ``asked``. ``writes``: None unless a check has counted the lost ones.
    """

    subject: str
    fault_s: tuple[float, float]
    asked: str
    done: tuple[tuple[float, Outcome], ...]
    writes: Writes | None = None
    restarts_s: tuple[float, ...] = ()
    new_pods_s: tuple[float, ...] = ()
    without: tuple[str, ...] = ()
    downtime_s: float = 0.0
    is_back: bool = True

    @property
    def end_s(self) -> float:
        """The last thing that it shows. A turn may wait for much longer."""
        return max(self.fault_s[1], *self.restarts_s, *self.new_pods_s, *(t_s for t_s, _ in self.done[-1:]), 0.0)

    @property
    def failed(self) -> int:
        """A write without an answer counts; a request that was turned away with 401 or 429 does not."""
        bad = {Outcome.FAILED} if self.asked == REQUESTS else {Outcome.FAILED, Outcome.INDETERMINATE}
        return sum(outcome in bad for _, outcome in self.done)

    @property
    def recovered_s(self) -> float | None:
        """The first good answer after the last that failed."""
        if not self.failed or not self.is_back:
            return None
        last_s = max(t_s for t_s, outcome in self.done if outcome is not Outcome.OK)
        return min((t_s for t_s, _ in self.done if t_s > last_s), default=None)

    def counted_from(self, origin_s: float) -> Strip:
        """The strip with its times counted from ``origin_s``. What was earlier is drawn at the beginning."""

        def shifted(times_s: Iterable[float]) -> tuple[float, ...]:
            return tuple(max(0.0, t_s - origin_s) for t_s in times_s)

        from_s, to_s = shifted(self.fault_s)
        writes = self.writes and replace(
            self.writes,
            lost_s=shifted(self.writes.lost_s),
            stuck_s=shifted(self.writes.stuck_s),
            repeated_s=shifted(self.writes.repeated_s),
        )
        return replace(
            self,
            fault_s=(from_s, to_s),
            done=tuple((max(0.0, t_s - origin_s), outcome) for t_s, outcome in self.done),
            writes=writes,
            restarts_s=shifted(self.restarts_s),
            new_pods_s=shifted(self.new_pods_s),
        )


def times_and_outcomes(
    operations: Iterable[Observation | ServiceRequest | JourneyWrite],
) -> tuple[tuple[float, Outcome], ...]:
    return tuple(sorted((operation.t_s, operation.outcome) for operation in operations))
