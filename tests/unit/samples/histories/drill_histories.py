"""Hand-written histories of drills that pass. Tests change them to make a check fail."""

from __future__ import annotations

import functools
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from sim.checks.attempts import attempts_of
from sim.checks.operations import CONSUME, CONTROL_PUBLISH, PUBLISH
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.topology.load import load_topology
from sim.topology.model import Topology

LEADER, OTHER, THIRD = (f"rabbitmq-cluster-server-{n}" for n in range(3))
NODES = (LEADER, OTHER, THIRD)
KILLED_S, HEALED_S = 10.0, 16.0
RATE_PER_S = 50.0


@functools.cache
def topology() -> Topology:
    return load_topology()


def evidence(observations: Iterable[Observation]) -> Evidence:
    """As a check gets it: with the contention apart from the other observations."""
    (attempt,) = attempts_of(Evidence(tuple(observations), topology(), "development", {}))
    return attempt


def seen(t_s: float, op: str, target: str = "q", outcome: Outcome = Outcome.OK, **detail: Any) -> Observation:
    return Observation(t_s, "drill", "rig", op, target, outcome, detail)


def publish(
    op: str, message: str, due_s: float, *, after_s: float = 0.01, outcome: Outcome = Outcome.OK
) -> Observation:
    return seen(due_s + after_s, op, outcome=outcome, id=message, intended_s=due_s, latency_s=after_s)


def failover() -> list[Observation]:
    """A publish every 20 ms for 15 s, no confirms for 0.5 s after the kill, and only the control loses messages."""
    count = round(15 * RATE_PER_S)
    due = {f"m-{n:06d}": 5.0 + n / RATE_PER_S for n in range(count)}
    published = [
        publish(PUBLISH, m, t, after_s=KILLED_S + 0.5 - t if KILLED_S <= t < KILLED_S + 0.5 else 0.01)
        for m, t in due.items()
    ]
    leaders = [
        seen(t, "leader", leader=LEADER if t < KILLED_S else "" if t < KILLED_S + 0.5 else OTHER)
        for t in (5.0, 9.9, 10.25, 10.75, 15.0, 19.0)
    ]
    queue: Mapping[str, Any] = {"type": "quorum", "members": NODES, "online": NODES}
    return sorted(
        [
            seen(4.0, "queue", phase="before", leader=LEADER, **queue),
            *(publish(CONTROL_PUBLISH, f"c-{n}", 4.0 + n / 100) for n in range(20)),
            *published,
            *leaders,
            seen(KILLED_S, "fault", LEADER, name="kill -9", phase="inject", evidence="container exited"),
            seen(HEALED_S, "fault", LEADER, name="kill -9", phase="heal", evidence="container running, serving"),
            seen(20.1, "load", of=PUBLISH, attempted=count, rate_per_s=RATE_PER_S),
            seen(20.2, "queue", phase="after", leader=OTHER, **queue),
            *(seen(21.0, "consume", id=message) for message in due),
            seen(21.1, "drain", messages=count),
            seen(21.15, "ready", OTHER, messages=0),
            seen(21.2, "control-drain", messages=0),
        ],
        key=lambda o: o.t_s,
    )


def without_sales(history: Iterable[Observation]) -> list[Observation]:
    """The same history, but the shop has rejected every checkout."""

    def unsold(observation: Observation) -> Observation:
        if observation.op == "checkout":
            return replace(observation, outcome=Outcome.FAILED, detail={"status": 409})
        if observation.op in {"orders", "deliveries", "stock"}:
            return replace(observation, detail={**observation.detail, "items": [], "on_hand": 10, "movements": []})
        return observation

    return list(map(unsold, history))


def consumed_in(history: Iterable[Observation], order: Iterable[str], **detail: Any) -> list[Observation]:
    """The same history, but one consumer receives the messages in this order after the fault is healed."""
    rest = [o for o in history if o.op != CONSUME]
    return [*rest, *(seen(21.0 + n / 1000, "consume", id=m, link=1, **detail) for n, m in enumerate(order))]


def steady(
    latency_s: float = 0.005, *, count: int = 1000, slow: Mapping[int, float] | None = None, **measured: Any
) -> list[Observation]:
    """A measured segment in which each message takes ``latency_s``, and a control that shows a stall.

    ``slow``: other latencies by message number. ``measured`` overrides fields of the segment's record.
    """
    taken = {n: (slow or {}).get(n, latency_s) for n in range(count)}
    sent = [publish(PUBLISH, f"measured-{n}", n / 100, after_s=t) for n, t in taken.items()]
    detail = {"engine": "locust", "duration_s": count / 100, "due": count, "unsent": 0, "cpu_share": 0.2}
    return [
        seen(0.0, "segment", **{**detail, "name": "warm-up"}),
        *sent,
        seen(10.0, "segment", **{**detail, "name": "measured", "confirmed": count, **measured}),
        seen(11.0, "fault", LEADER, name="pause", phase="inject", evidence="container paused", effect_after_s=0.0),
        seen(12.0, "fault", LEADER, name="pause", phase="heal", evidence="container running", effect_after_s=0.0),
        publish(CONTROL_PUBLISH, "control-1", 11.01, after_s=0.995),
        seen(14.0, "segment", **{**detail, "name": "control", "confirmed": 1}),
        seen(15.0, "stored", messages=count + 1),
    ]


def without(observations: Iterable[Observation], op: str, **detail: Any) -> list[Observation]:
    """The observations except those of ``op`` whose detail has these values."""
    return [o for o in observations if o.op != op or any(o.detail.get(name) != value for name, value in detail.items())]
