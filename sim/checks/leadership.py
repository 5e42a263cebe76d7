"""Derives from a history who led a queue, from when, and in which Raft term.

Uses two operations. ``election`` comes from the nodes' own logs, to the millisecond, even for nodes that are cut off.
``leader`` is what the broker reported when an observer asked; it gives no answer while the former leader is
unreachable. When every node's log was read, only elections count, because the observer's answers lag behind.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from sim.checks.operations import ELECTION, LEADER
from sim.history import Observation, Outcome

OPS = frozenset({LEADER, ELECTION})


@dataclass(frozen=True, slots=True)
class LeaderTerm:
    """One leader's period. ``term`` is the last Raft term seen, 0 when none was reported."""

    leader: str
    since_s: float
    term: int = 0


def leader_terms(observations: Iterable[Observation]) -> tuple[LeaderTerm, ...]:
    """The leaders in order of time. A leader that is re-elected without another in between keeps its period."""
    seen = [o for o in observations if o.op in OPS]
    with_leader = [o for o in seen if o.outcome is Outcome.OK and o.detail.get("leader")]
    elections = [o for o in with_leader if o.op == ELECTION]
    unread = any(o.op == ELECTION and o.outcome is not Outcome.OK for o in seen)
    found: list[LeaderTerm] = []
    for o in sorted(with_leader if unread or not elections else elections, key=lambda o: o.t_s):
        leader, term = str(o.detail["leader"]), int(o.detail.get("term") or 0)
        if not found or found[-1].leader != leader:
            found.append(LeaderTerm(leader, o.t_s, term))
        elif term:
            found[-1] = LeaderTerm(leader, found[-1].since_s, term)
    return tuple(found)


def leader_at(found: Iterable[LeaderTerm], t_s: float) -> str:
    """The leader at that time, empty when none is known."""
    return next((reign.leader for reign in reversed(tuple(found)) if reign.since_s <= t_s), "")
