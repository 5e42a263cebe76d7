"""Recovery time of the broker, measured by new connections while the publisher keeps waiting on its old one."""

from __future__ import annotations

import random
from collections.abc import Iterator

from sim.scenarios.failover.broker.broker_drills import newcomers
from sim.scenarios.failover.checks.broker_drills import Promise, judge_broker_drill

from sim.checks.operations import ARRIVAL
from sim.documented.load.new_connections import PATIENCE_S, new_connections
from sim.history import Observation, Outcome, only
from sim.load.pacing import Progress
from sim.support.waiting import poll
from tests.unit.samples.contexts import platform_context
from tests.unit.samples.histories.drill_histories import KILLED_S, evidence, failover, publish, seen

_PUBLISHER_WAITS_S = 10.0


def test_new_connections_are_opened_only_while_the_publisher_gets_no_confirms() -> None:
    context, _ = platform_context()
    context.servers.broker().declare_queue("q")
    load = Progress(context.clock.now_s())
    load.confirmed_sent_s.append(context.clock.now_s() + 60.0)  # counts as answered
    with new_connections(context, newcomers("q"), load):
        context.clock.sleep_s(2.0)
        assert not only(context.history, ARRIVAL)
        load.confirmed_sent_s[:] = [context.clock.now_s()]
        poll(
            lambda: len(only(context.history, ARRIVAL)),
            context.clock,
            deadline_s=60.0,
            satisfied=lambda count: count > 5,
        )
    arrivals = only(context.history, ARRIVAL)
    assert len(arrivals) > 5
    assert {o.outcome for o in arrivals} == {Outcome.OK}
    assert len({o.detail["id"] for o in arrivals}) == len(arrivals)


def _outage(away_s: float, rng: random.Random) -> Iterator[Observation]:
    """The broker is down for ``away_s``; its publisher keeps the old connection and gets no confirm for 10 s.

    New connections are opened every 50 ms; one in three reaches a node that is still cut off.
    """
    for o in failover():
        due_s = float(o.detail.get("intended_s", 0.0))
        if o.op != "publish" or due_s < KILLED_S:
            yield o
        elif due_s < KILLED_S + _PUBLISHER_WAITS_S:
            late_s = KILLED_S + 5.0 if due_s < KILLED_S + 2.5 else KILLED_S + _PUBLISHER_WAITS_S
            yield publish("publish", o.detail["id"], due_s, after_s=late_s - due_s, outcome=Outcome.INDETERMINATE)
        else:
            yield o
    yield from (publish("publish", f"late-{n}", KILLED_S + _PUBLISHER_WAITS_S + n / 50) for n in range(150))
    yield from (seen(29.0, "consume", id=f"late-{n}") for n in range(150))
    yield seen(29.0, "load", of="publish", attempted=900, rate_per_s=50)
    for number in range(int((_PUBLISHER_WAITS_S - 0.2) / 0.05)):
        sent_s = KILLED_S + 0.2 + number * 0.05
        good = sent_s >= KILLED_S + away_s and rng.random() > 1 / 3
        outcome, took_s = (Outcome.OK, 0.012) if good else (Outcome.INDETERMINATE, PATIENCE_S)
        yield publish(ARRIVAL, f"n-{number}", sent_s, after_s=took_s, outcome=outcome)
        yield seen(29.0, "consume", id=f"n-{number}")


def test_recovery_time_matches_the_outage_within_its_stated_resolution() -> None:
    """How long the publisher itself waited is a separate number, ``held_on_ms``."""
    rng = random.Random(4)  # noqa: S311 - repeatable, not secret
    for _ in range(30):
        away_s = rng.uniform(1.0, 9.0)
        history = sorted(_outage(away_s, rng), key=lambda o: o.t_s)
        numbers = judge_broker_drill(Promise())(evidence(history)).numbers
        assert abs(numbers["rto_ms"] - away_s * 1000) <= numbers["rto_resolution_ms"] <= 400, away_s
        assert abs(numbers["held_on_ms"] - _PUBLISHER_WAITS_S * 1000) < 100


def test_recovery_time_is_near_zero_if_the_first_new_connection_succeeds() -> None:
    """Only the publisher's own node was cut off, so the service was never down."""
    history = sorted(_outage(0.0, random.Random(1)), key=lambda o: o.t_s)  # noqa: S311 - as above
    first = next(o for o in history if o.op == ARRIVAL)
    numbers = judge_broker_drill(Promise())(evidence(history)).numbers
    assert first.outcome is Outcome.OK
    assert numbers["rto_ms"] <= numbers["rto_resolution_ms"] <= 300


def test_new_connections_that_fail_do_not_change_the_recovery_time() -> None:
    without_arrivals = judge_broker_drill(Promise())(evidence(failover())).numbers
    arrival = publish(ARRIVAL, "n-1", KILLED_S + 0.3, after_s=PATIENCE_S, outcome=Outcome.INDETERMINATE)
    numbers = judge_broker_drill(Promise())(evidence(sorted([*failover(), arrival], key=lambda o: o.t_s))).numbers
    assert numbers["rto_ms"] == without_arrivals["rto_ms"]
    assert "held_on_ms" not in numbers
