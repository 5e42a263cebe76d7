"""Measures how long a service was unavailable, from the attempted operations and their results."""

from __future__ import annotations

import math
import statistics
from array import array
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import islice, pairwise
from operator import attrgetter, le

from sim.history import Observation, Outcome

GOOD_WITHIN_S = 1.0
"""The threshold that the document calls slow (section 9: alert on a response of more than 1 s)."""
RECOVERY_DEADLINE_S = 60.0
"""Our limit for the drills, not the document's: it promises recovery without intervention but no time for it."""
STEADY_SHARE = 0.9
"""The share of operations that must succeed for a steady state."""
_OUTAGE_FACTOR = 2.0
"""Longer than this many times the longest stall without a fault is surely an outage, and none of it a stall."""


@dataclass(frozen=True, slots=True)
class Recovery:
    """The effect of a fault on one kind of operation, in seconds.

    Gaps lie between consecutive successful responses: ``baseline_s`` is the longest that ended before the fault,
    ``outage_s`` the longest that overlaps the time from the fault to the start of its healing, ``rejoin_s`` the longest
    that overlaps the time after. If no successful response followed, the gap is infinite.

    ``rto_s`` is the downtime in the worst of the gaps around the fault, accurate to ``resolution_s``. A gap
    counts as an outage only if operations in it failed or waited longer than usual; a gap without any attempt proves
    nothing. The service failed between its last successful response (not before the fault) and the first attempt that
    it should have answered. It recovered between the last such attempt and the next successful response. The result is
    the middle of the two bounds. Stalls also occur without a fault: a gap no longer than the longest of them is no
    outage, and a longer one counts in full. Zero with a resolution means that an outage up to that long could have gone
    unnoticed.

    Sources: recovery time as the gap between confirmed operations, RabbitMQ's "Quorum Queues" on leader failure
    (www.rabbitmq.com/docs/quorum-queues); RTO as "the maximum amount of time that a system resource can remain
    unavailable", NIST SP 800-34 rev. 1, section 3.2.1, of which this is one observed value.
    """

    baseline_s: float
    outage_s: float
    rejoin_s: float
    rto_s: float
    resolution_s: float

    def numbers(self, kind: str = "") -> dict[str, float]:
        """``rto_ms`` and its resolution, or ``rto_<kind>_ms``; empty when the outage never ended."""
        if not math.isfinite(self.rto_s):
            return {}
        name = f"rto_{kind}" if kind else "rto"
        return {f"{name}_ms": to_ms(self.rto_s), f"{name}_resolution_ms": to_ms(self.resolution_s)}


@dataclass(frozen=True, slots=True)
class OperationTimeline:
    """The timeline of one kind of operation.

    In the order of their results: ``done_s`` is when each attempt ended; ``due_s`` is when it showed the state of the
    service: when it failed, or when its response would usually have arrived. ``good`` are the indexes of the successful
    attempts, ``good_s`` their end times. Before the first fault a successful response took ``usual_s``, the longest gap
    was ``baseline_s``, and the longest proven stall ``stall_s``.
    """

    done_s: Sequence[float]
    due_s: Sequence[float]
    good: Sequence[int]
    good_s: Sequence[float]
    usual_s: float
    baseline_s: float = 0.0
    stall_s: float = 0.0

    def around(self, injected_s: float, heal_s: float) -> Recovery:
        """The effect of one fault, from its injection to the start of its healing."""
        rto_s, resolution_s = self._downtime(injected_s, heal_s)
        last_s = self.good_s[-1]
        never_recovered = last_s <= injected_s or (last_s <= heal_s and self.done_s[-1] > last_s)
        endless = [math.inf] if never_recovered else []
        gaps = [*self._gaps(injected_s, heal_s), *endless]
        return Recovery(
            baseline_s=self.baseline_s,
            outage_s=max(gaps, default=0.0),
            rejoin_s=max([*self._gaps(heal_s, math.inf), *endless], default=0.0),
            rto_s=math.inf if endless else rto_s,
            resolution_s=resolution_s,
        )

    def _gaps(self, since_s: float, until_s: float) -> Iterator[float]:
        return (self.good_s[n] - self.good_s[n - 1] for n in self._ends(since_s, until_s))

    def _ends(self, since_s: float, until_s: float) -> range:
        """Indexes of the successful responses that end a gap overlapping this period."""
        first = max(1, bisect_right(self.good_s, since_s))
        return range(first, min(len(self.good_s), bisect_right(self.good_s, until_s) + 1))

    def _downtime(self, injected_s: float, heal_s: float) -> tuple[float, float]:
        worst_s, uncertainty_s, hidden_s = 0.0, 0.0, 0.0
        for end in self._ends(injected_s, heal_s):
            least_s, most_s = self.bounds(end, injected_s)
            hidden_s = max(hidden_s, most_s)
            if least_s >= 0 and least_s + most_s > 2 * worst_s:
                worst_s, uncertainty_s = (least_s + most_s) / 2, (most_s - least_s) / 2
        if worst_s <= self.stall_s:
            return 0.0, hidden_s
        return worst_s, uncertainty_s if worst_s > _OUTAGE_FACTOR * self.stall_s else max(uncertainty_s, self.stall_s)

    def bounds(self, end: int, not_before_s: float) -> tuple[float, float]:
        """The shortest and longest time the service can have been away in the gap that response ``end`` ends.

        The first value is negative if nothing proves that it was away at all.
        """
        before, after = self.good[end - 1], self.good[end]
        from_s, to_s = max(self.done_s[before], not_before_s), self.done_s[after]
        asked_s = to_s - self.usual_s
        failed = self.due_s[before + 1 : after]
        answered = list(self._answered_with(end, to_s - from_s)) if asked_s > from_s else [self.due_s[after]]
        # A request already overdue while others were still answered does not show when the service failed.
        gone_by_s = min((due_s for due_s in (*failed, *answered) if due_s >= from_s), default=to_s)
        still_s = max(failed, default=-math.inf)
        if any(due_s < asked_s for due_s in answered):
            # Requests that waited were answered after the recovery: at once, or as late as a response usually takes.
            still_s, back_by_s = max(still_s, asked_s), to_s
        else:
            back_by_s = asked_s if asked_s > still_s else to_s
        return still_s - gone_by_s, max(0.0, back_by_s - from_s)

    def _answered_with(self, end: int, gap_s: float) -> Iterator[float]:
        """When response ``end`` was due, and those that followed within the length of the gap before it.

        The request that waited longest need not be answered first or soon: after a recovery the server has a backlog.
        """
        until_s = self.good_s[end] + max(_OUTAGE_FACTOR * self.usual_s, gap_s)
        while end < len(self.good) and self.good_s[end] <= until_s:
            yield self.due_s[self.good[end]]
            end += 1


def operation_timeline(operations: Iterable[Observation], calm_until_s: float) -> OperationTimeline | None:
    """The timeline of one kind of operation.

    None without a baseline, that is with fewer than two successful responses before the first fault.
    """
    tried = _in_order(list(operations))
    done_s = array("d", [o.t_s for o in tried])
    took_s = array("d", [o.detail.get("latency_s") or 0.0 for o in tried])
    was_good = [o.outcome is Outcome.OK for o in tried]
    good = array("q", [place for place, one_was_good in enumerate(was_good) if one_was_good])
    good_s = array("d", [done_s[place] for place in good])
    baseline_count = bisect_right(good_s, calm_until_s)
    if baseline_count < 2:
        return None
    usual_s = statistics.median([took_s[place] for place in good[:baseline_count]])
    due_s = array(
        "d",
        [
            done - took + usual_s if one_was_good or took > usual_s else done
            for done, took, one_was_good in zip(done_s, took_s, was_good, strict=True)
        ],
    )
    found = OperationTimeline(done_s, due_s, good, good_s, usual_s)
    stalls = (found.bounds(end, -math.inf) for end in range(1, baseline_count))
    return replace(
        found,
        baseline_s=max(b - a for a, b in pairwise(good_s[:baseline_count])),
        stall_s=max((least_s + most_s) / 2 if least_s >= 0 else 0.0 for least_s, most_s in stalls),
    )


def recovery(operations: Iterable[Observation], injected_s: float, heal_s: float) -> Recovery | None:
    """The effect of the only fault on one kind of operation; None without a baseline."""
    found = operation_timeline(operations, injected_s)
    return None if found is None else found.around(injected_s, heal_s)


def _in_order(operations: list[Observation]) -> list[Observation]:
    """Sorted by the time of their results. One thread's operations already are."""
    times_s = [o.t_s for o in operations]
    return operations if all(map(le, times_s, islice(times_s, 1, None))) else sorted(operations, key=attrgetter("t_s"))


def to_ms(seconds: float) -> float:
    return round(seconds * 1000, 1)


def lasted(milliseconds: float) -> str:
    """A duration for readers, such as ``458 ms`` or ``10.1 s``."""
    return f"{milliseconds:.0f} ms" if milliseconds < 1000 else f"{milliseconds / 1000:.1f} s"


def first_after_s(times: Iterable[float], t_s: float) -> float | None:
    """How long after ``t_s`` the first of ``times`` came; None if there is none."""
    later = [time_s for time_s in times if time_s >= t_s]
    return min(later) - t_s if later else None


def share_confirmed(tried: Iterable[Observation]) -> float:
    """The share of attempts that succeeded; 0 without attempts."""
    outcomes = [o.outcome is Outcome.OK for o in tried]
    return sum(outcomes) / len(outcomes) if outcomes else 0.0


def availability_percent(publishes: Iterable[Observation], since_s: float, until_s: float, rate_per_s: float) -> float:
    """The share of messages due from ``since_s`` to ``until_s`` that were confirmed within :data:`GOOD_WITHIN_S`.

    The rate gives the number due, which includes those that an outage kept from being sent. Good events over valid
    events: Google's SRE workbook, "Implementing SLOs".
    """
    due = max(1.0, (until_s - since_s) * rate_per_s)
    good = sum(
        o.outcome is Outcome.OK
        and float(o.detail["intended_s"]) >= since_s
        and o.t_s - float(o.detail["intended_s"]) <= GOOD_WITHIN_S
        for o in publishes
    )
    return min(100.0, 100.0 * good / due)
