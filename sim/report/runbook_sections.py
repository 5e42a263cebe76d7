"""What the runbooks of sim drill and sim verify share: sections, and the list of a drill's events."""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import pairwise

from sim.checks.leadership import leader_terms
from sim.checks.operations import FAULT, REQUESTED
from sim.history import Observation, Outcome, only

_MOST_EVENTS = 40


@dataclass(frozen=True, slots=True)
class RunbookSection:
    """``lines`` are sentences; ``commands`` are shell commands."""

    title: str
    lines: tuple[str, ...]
    commands: tuple[str, ...] = ()


def braced(target: str) -> str:
    """``a-0,a-1`` → ``a-{0,1}``, to shorten a list of servers of one application."""
    names = target.split(",")
    head = os.path.commonprefix(names)  # noqa: RUF071 - compares characters; the next line cuts back to a whole part
    head = head[: head.rfind("-") + 1]
    return f"{head}{{{','.join(name.removeprefix(head) for name in names)}}}" if len(names) > 1 and head else target


def since_start_s(t_s: float, began_s: float) -> float:
    """A drill's time, from the first observation that was recorded. What was so already counts as at 0."""
    return max(0.0, t_s - began_s)


def events_of(seen: Sequence[Observation]) -> Iterable[str]:
    """Faults, leader changes and outages in chronological order, in seconds since the first observation."""
    if not seen:
        return ["Nothing was observed."]
    began_s = seen[0].t_s
    lines: list[tuple[float, str]] = []
    for o in only(seen, FAULT):
        verb = "was injected into" if o.detail.get("phase") == "inject" else "was removed from"
        doubt = "" if o.outcome is Outcome.OK else ", without a confirmed effect"
        lines.append(
            (o.t_s, f"{o.detail.get('name')} {verb} {braced(o.target)}{doubt} ({o.detail.get('evidence', '')})")
        )
    leader = ""
    for term in leader_terms(seen):
        lines.append((term.since_s, f"{term.leader} became leader" + (f", replacing {leader}" if leader else "")))
        leader = term.leader
    lines += [(a, f"nothing was confirmed for {b - a:.2f} s") for a, b in _outages(seen)]
    ordered = sorted(lines)[:_MOST_EVENTS]
    return [f"{since_start_s(t_s, began_s):.1f} s: {line}" for t_s, line in ordered] or [
        "No fault, no election, no outage."
    ]


def _outages(seen: Sequence[Observation], least_s: float = 0.5) -> list[tuple[float, float]]:
    confirmed = sorted(o.t_s for o in seen if o.op in REQUESTED and o.outcome is Outcome.OK)
    return [(a, b) for a, b in pairwise(confirmed) if b - a >= least_s]
