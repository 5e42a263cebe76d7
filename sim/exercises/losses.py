"""Follows each acknowledged order from count to count, and says who has lost or repeated it. Pure.

An order goes missing between the last count at which it was stored or queued and the first at which it was neither.
Whoever acted in between gets the blame.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, StrEnum, auto

_SAME_MOMENT_S = 8.0
"""An order is looked for in the queues only once it is overdue, so the last ones of a purge are missed later."""


class Finding(Enum):
    """What one count says about an order."""

    STORED = auto()
    REPEATED = auto()
    MISSING = auto()


class Blame(StrEnum):
    INCIDENT = "incident"
    REPAIR = "repair"
    EITHER = "either"
    """The data could not be read from before the incident until after an action."""


@dataclass(slots=True)
class _Trace:
    sent_s: float
    has_arrived: bool = False
    is_queued: bool = False
    safe_s: float | None = None
    gone_s: float | None = None
    single_s: float | None = None
    repeated_s: float | None = None


@dataclass(frozen=True, slots=True)
class Acts:
    """When the incident was caused, and when the trainee did something."""

    struck_from_s: float
    struck_to_s: float
    actions_s: Sequence[float]

    def blame(self, from_s: float, to_s: float, *, was_safe: bool) -> Blame:
        has_struck = from_s <= self.struck_to_s and to_s >= self.struck_from_s
        has_acted = any(from_s <= at_s <= to_s for at_s in self.actions_s)
        if has_struck:
            return Blame.EITHER if has_acted else Blame.INCIDENT
        # What has survived the incident goes by a person's hand, perhaps in a shell that was opened long before.
        has_survived = was_safe and any(at_s <= to_s for at_s in self.actions_s)
        return Blame.REPAIR if has_acted or has_survived else Blame.INCIDENT


@dataclass(slots=True)
class OrderBook:
    _traces: dict[str, _Trace] = field(default_factory=dict)

    def acknowledge(self, order: str, sent_s: float) -> None:
        self._traces.setdefault(order, _Trace(sent_s))

    def has_arrived(self, order: str) -> bool:
        return self._traces[order].has_arrived

    def is_stored(self, order: str) -> bool:
        return self.has_arrived(order) and self._traces[order].gone_s is None

    @property
    def on_their_way(self) -> list[str]:
        """Those that no count has found yet."""
        return [order for order, trace in self._traces.items() if not trace.has_arrived]

    @property
    def queued(self) -> int:
        return sum(trace.is_queued for trace in self._traces.values())

    def see(self, at_s: float, findings: Mapping[str, Finding], queued: int | None) -> None:
        """``queued``: how many messages wait, if that is known. They are taken for the latest orders that lack."""
        awaited = []
        for order, finding in findings.items():
            trace = self._traces[order]
            if finding is not Finding.MISSING:
                _see_stored(trace, at_s, is_repeated=finding is Finding.REPEATED)
            elif not trace.has_arrived:
                awaited.append(trace)
            elif trace.gone_s is None:
                trace.gone_s = at_s
        if queued is None:
            return
        for position, trace in enumerate(sorted(awaited, key=lambda trace: -trace.sent_s)):
            trace.is_queued = position < queued
            if trace.is_queued:
                trace.safe_s, trace.gone_s = at_s, None
            elif trace.gone_s is None:
                trace.gone_s = at_s

    def lost(self, acts: Acts) -> Counter[Blame]:
        gone = [(trace, trace.gone_s) for trace in self._traces.values() if trace.gone_s is not None]
        blames = [
            acts.blame(trace.sent_s if trace.safe_s is None else trace.safe_s, at_s, was_safe=trace.safe_s is not None)
            for trace, at_s in gone
        ]
        repairs_s = {at_s for (_, at_s), blame in zip(gone, blames, strict=True) if blame is Blame.REPAIR}
        lost: Counter[Blame] = Counter()
        for (trace, at_s), blame in zip(gone, blames, strict=True):
            went_along = trace.safe_s is None and any(abs(at_s - other_s) <= _SAME_MOMENT_S for other_s in repairs_s)
            lost[Blame.REPAIR if went_along else blame] += 1
        return lost

    def repeated(self, acts: Acts) -> Counter[Blame]:
        repeated: Counter[Blame] = Counter()
        for trace in self._traces.values():
            if trace.repeated_s is not None:
                from_s = trace.sent_s if trace.single_s is None else trace.single_s
                repeated[acts.blame(from_s, trace.repeated_s, was_safe=trace.single_s is not None)] += 1
        return repeated


def _see_stored(trace: _Trace, at_s: float, *, is_repeated: bool) -> None:
    trace.has_arrived, trace.is_queued, trace.safe_s, trace.gone_s = True, False, at_s, None
    if not is_repeated:
        trace.single_s, trace.repeated_s = at_s, None
    elif trace.repeated_s is None:
        trace.repeated_s = at_s
