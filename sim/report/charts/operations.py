"""The operations of a scenario over time, with its faults and leaders.

Read from observations of the operations in :data:`SERIES`, whose ``t_s`` is when the result was known; from ``fault``
with ``detail`` ``{"name", "phase"}`` (``inject`` or ``heal``); and from the leaders (:mod:`sim.checks.leadership`).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from itertools import pairwise

from sim.checks import leadership
from sim.checks.operations import ARRIVAL, FAULT, PUBLISH, REQUESTED
from sim.history import Observation, Outcome
from sim.report.charts.svg import clipped
from sim.report.labels import number_text

SERIES: Mapping[str, str] = {op: what.capitalize() for op, what in REQUESTED.items() if op != ARRIVAL}
"""Operation → the title of its chart. Messages over new connections are drawn with the others."""

MOST_NAMED = 4
"""Up to this many faults or leaders are named in the chart; more are numbered and listed below it."""
_AT_ONCE_S = 1.0
STACK = (Outcome.OK, Outcome.INDETERMINATE, Outcome.FAILED)
"""In the order in which the timeline stacks them, from the bottom."""


@dataclass(frozen=True, slots=True)
class Band:
    """The time from a fault's injection to its healing."""

    name: str
    from_s: float
    to_s: float
    healed: bool
    target: str = ""


@dataclass(frozen=True, slots=True)
class Operations:
    """The operations, faults and leaders of one scenario, in seconds since the first of them."""

    origin_s: float
    end_s: float
    done: tuple[tuple[float, Outcome], ...]
    bands: tuple[Band, ...]
    leaders: tuple[tuple[float, str], ...]
    latencies: tuple[tuple[float, float], ...] = ()
    only_refused: bool = False
    """Whatever failed was turned down as the API says, such as a checkout of an item that is sold out."""

    @property
    def counts(self) -> Counter[Outcome]:
        return Counter(outcome for _, outcome in self.done)

    @property
    def restarts(self) -> tuple[float, ...]:
        """When the healing of each fault began: a server was started, or a rule removed."""
        return tuple(band.to_s for band in self.bands if band.healed)

    @property
    def longest_gap(self) -> tuple[float, float] | None:
        """The longest gap between confirms that ends after the first fault; None without faults or with one confirm."""
        if not self.bands:
            return None
        first_fault_s = min(band.from_s for band in self.bands)
        confirmed = sorted(t_s for t_s, outcome in self.done if outcome is Outcome.OK)
        gaps = [(a, b) for a, b in pairwise(confirmed) if b > first_fault_s]
        return max(gaps, key=lambda gap: gap[1] - gap[0], default=None)


def operations(observations: Sequence[Observation], op: str = PUBLISH) -> Operations | None:
    """None when there was no such operation."""
    tried = [o for o in observations if o.op == op or (op == PUBLISH and o.op == ARRIVAL)]
    done = [(o.t_s, o.outcome) for o in tried]
    if not done:
        return None
    marks = [o for o in observations if o.op == FAULT or o.op in leadership.OPS]
    times_s = [t_s for t_s, _ in done] + [o.t_s for o in marks]
    origin_s, end_s = min(times_s), max(times_s)
    return Operations(
        origin_s,
        end_s - origin_s,
        tuple((t_s - origin_s, outcome) for t_s, outcome in done),
        bands([o for o in marks if o.op == FAULT], end_s, origin_s),
        tuple(
            (term.since_s - origin_s, term.leader + (f" (term {term.term})" if term.term else ""))
            for term in leadership.leader_terms(marks)
        ),
        tuple(
            (o.t_s - origin_s, float(o.detail["latency_s"]))
            for o in tried
            if isinstance(o.detail.get("latency_s"), int | float)
        ),
        {o.detail.get("status") for o in tried if o.outcome is Outcome.FAILED} == {HTTPStatus.CONFLICT},
    )


def summary(seen: Operations) -> str:
    counts = seen.counts
    ok, unsure, failed = (number_text(counts[outcome]) for outcome in STACK)
    words = f"{ok} confirmed, {unsure} indeterminate, {failed} {'refused' if seen.only_refused else 'failed'}"
    words += f" in {number_text(round(seen.end_s, 2))} s"
    gap = seen.longest_gap
    words = f"{words}; longest gap between confirmations {gap[1] - gap[0]:.2f} s" if gap else words
    if len(seen.bands) > MOST_NAMED:
        named = (
            f"{number} {band.name} of {clipped(band.target, 40)} at {band.from_s:.1f} s"
            for number, band in enumerate(seen.bands, 1)
        )
        words += f". Faults: {', '.join(named)}"
    return f"{words}."


def bands(faults: Sequence[Observation], end_s: float, origin_s: float = 0.0) -> tuple[Band, ...]:
    """Each fault in seconds since ``origin_s``; one that was never healed lasts to ``end_s``.

    The same fault on many servers at once is one band.
    """
    begun: dict[tuple[str, str], float] = {}
    found = []
    for o in faults:
        name, phase = str(o.detail.get("name", "fault")), o.detail.get("phase")
        key = (name, o.target)
        if phase == "inject":
            begun.setdefault(key, o.t_s)
        elif phase == "heal" and key in begun:
            found.append(Band(name, begun.pop(key) - origin_s, o.t_s - origin_s, healed=True, target=o.target))
    found += [
        Band(name, at_s - origin_s, end_s - origin_s, healed=False, target=target)
        for (name, target), at_s in begun.items()
    ]
    return _at_once(sorted(found, key=lambda band: band.from_s))


def _at_once(found: Sequence[Band]) -> tuple[Band, ...]:
    """Merges faults of one name that begin within a second and overlap, such as those of a zone."""
    together: list[list[Band]] = []
    for band in found:
        first = next(
            (
                group
                for group in together
                if group[0].name == band.name
                and group[0].target != band.target
                and band.from_s - group[0].from_s < _AT_ONCE_S
                and band.from_s < max(one.to_s for one in group)
            ),
            None,
        )
        if first is None:
            together.append([band])
        else:
            first.append(band)
    return tuple(
        group[0]
        if len(group) == 1
        else Band(
            group[0].name,
            group[0].from_s,
            max(band.to_s for band in group),
            healed=all(band.healed for band in group),
            target=f"{len(group)} servers",
        )
        for group in together
    )
