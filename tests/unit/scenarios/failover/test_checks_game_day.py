"""Verdicts on a game day (random faults under load), from a short handwritten history with one defect each."""

from __future__ import annotations

from dataclasses import replace

import pytest
from sim.scenarios.failover.checks.game_day import judge_game_day

from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity, Status
from tests.unit.samples.histories.drill_histories import evidence, publish, seen, topology, without, without_sales

_DEATH_S = 10.0


def _history() -> list[Observation]:
    """Twenty operations of each kind from 5 s to 15 s, one fault at 10 s, and all data found afterwards."""
    times = [5.0 + n / 2 for n in range(20)]
    kept = {op: [f"{op}-{n}" for n in range(20)] for op in ("row", "entry", "object")}
    items = [{"order_id": "o-1", "state": "confirmed", "settled": True}]
    movements = [{"reference": "o-1", "kind": "sold", "quantity": 1}]
    return [
        *(publish("publish", f"m-{n}", t) for n, t in enumerate(times)),
        *(seen(16, "consume", id=f"m-{n}") for n in range(20)),
        *(publish(op, entry, t) for op, entries in kept.items() for entry, t in zip(entries, times, strict=True)),
        *(seen(17, f"{op}-inventory", whole=entries, broken=[]) for op, entries in kept.items()),
        *(seen(16, "load", of=op, attempted=20) for op in ("publish", *kept)),
        seen(16, "consumer", of="consume"),
        seen(16, "drain", messages=0),
        seen(16, "ready", "rabbitmq", messages=0),
        seen(_DEATH_S, "fault", "redis", name="kill -9", phase="inject", evidence="container exited"),
        seen(12.0, "fault", "redis", name="kill -9", phase="heal", evidence="serving"),
        seen(6.0, "checkout", order_id="o-1", status=201),
        seen(18, "orders", items=items),
        seen(18, "deliveries", items=[{"order_id": "o-1", "delivery_id": "d-1", "state": "x"}]),
        seen(4, "stock", phase="before", on_hand=10, reserved=0, movements=[]),
        seen(18, "stock", phase="after", on_hand=9, reserved=0, movements=movements),
        seen(19, "game", minutes=0.2, played=0.21),
    ]


def _history_without(op: str, entry: str) -> list[Observation]:
    return [
        replace(o, detail={**o.detail, "whole": [e for e in o.detail["whole"] if e != entry]})
        if o.op == f"{op}-inventory"
        else o
        for o in _history()
    ]


def _fault(t_s: float, name: str, *, worked: bool) -> list[Observation]:
    outcome = Outcome.OK if worked else Outcome.FAILED
    return [
        seen(t_s, "fault", "redis", name=name, phase="inject", evidence="unable to freeze", outcome=outcome),
        seen(t_s + 0.1, "fault", "redis", name=name, phase="heal", evidence="running"),
    ]


def test_one_ineffective_fault_among_many_passes_and_is_counted() -> None:
    """Its healing must not be taken for that of the next fault."""
    many = [o for n in range(30) for o in _fault(5.0 + n / 4, "pause", worked=n != 7)]
    verdict = judge_game_day(evidence([*_history(), *many]))
    assert verdict.status is Status.PASS, verdict.reason
    assert (verdict.numbers["faults"], verdict.numbers["faults_missed"]) == (30, 1)


def test_fault_that_never_worked_or_failed_too_often_is_unknown() -> None:
    assert judge_game_day(evidence([*_history(), *_fault(11.0, "pause", worked=False)])).status is Status.UNKNOWN
    some = [o for n in range(10) for o in _fault(5.0 + n / 2, "pause", worked=n > 2)]
    assert judge_game_day(evidence([*_history(), *some])).status is Status.UNKNOWN


def test_history_without_purchases_in_the_last_minutes_is_unknown() -> None:
    late = [replace(o, t_s=o.t_s + 200) if o.op == "game" else o for o in _history()]
    verdict = judge_game_day(evidence(late))
    assert verdict.status is Status.UNKNOWN
    assert "no checkout was accepted in the last" in verdict.reason


def test_complete_history_passes_with_losses_and_recovery_times() -> None:
    verdict = judge_game_day(evidence(_history()))
    assert verdict.status is Status.PASS, verdict.reason
    assert (verdict.numbers["lost"], verdict.numbers["rpo_ms"], verdict.numbers["faults"]) == (0, 0, 1)
    assert {"rto_publish_ms", "rto_row_ms", "rto_entry_ms", "rto_object_ms", "rto_ms"} <= set(verdict.numbers)


@pytest.mark.parametrize(
    ("history", "message"),
    [
        (without(_history(), "consume", id="m-3"), "messages lost: m-3"),
        ([*_history(), seen(16, "consume", id="ghost")], "never published: ghost"),
        (_history_without("row", "row-4"), "rows lost: row-4"),
        (_history_without("object", "object-4"), "objects lost: object-4"),
        (_history_without("entry", "entry-4"), "entries lost: entry-4"),
        (
            [
                replace(o, detail={**o.detail, "broken": ["row-1"]}) if o.op == "row-inventory" else o
                for o in _history()
            ],
            "incomplete: row-1",
        ),
        ([replace(o, detail={"items": []}) if o.op == "deliveries" else o for o in _history()], "has 0 deliveries"),
    ],
)
def test_lost_unexpected_or_incomplete_data_fails_and_is_named(history: list[Observation], message: str) -> None:
    verdict = judge_game_day(evidence(history))
    assert verdict.status is Status.FAIL
    assert any(message in line for line in verdict.evidence), verdict.evidence


def test_redis_may_lose_only_the_last_two_seconds_before_its_kill() -> None:
    assert judge_game_day(evidence(_history_without("entry", "entry-7"))).status is Status.PASS
    assert judge_game_day(evidence(_history_without("entry", "entry-5"))).status is Status.FAIL


def test_loss_on_a_stand_in_fails_too() -> None:
    image = ResolvedImage("object-store", "minio/minio:latest", "x", "", "seaweedfs", "1", Fidelity.STAND_IN)
    found = Evidence(tuple(_history_without("object", "object-4")), topology(), "development", {"object-store": image})
    verdict = judge_game_day(found)
    assert verdict.status is Status.FAIL
    assert any("objects lost: object-4" in line for line in verdict.evidence)


@pytest.mark.parametrize("op", sorted({o.op for o in _history()} - {"consume"}))
def test_missing_any_kind_of_observation_does_not_pass(op: str) -> None:
    verdict = judge_game_day(evidence(without(_history(), op)))
    assert verdict.status is not Status.PASS, op
    assert judge_game_day(evidence([])).status is Status.UNKNOWN


def test_failed_consumer_is_unknown() -> None:
    """It may have consumed messages without reporting them."""
    broken = [replace(o, outcome=Outcome.FAILED) if o.op == "consumer" else o for o in _history()]
    assert judge_game_day(evidence(broken)).status is Status.UNKNOWN


def test_row_that_was_never_written_fails() -> None:
    history = [
        replace(o, detail={**o.detail, "whole": [*o.detail["whole"], "stranger"]}) if o.op == "row-inventory" else o
        for o in _history()
    ]
    verdict = judge_game_day(evidence(history))
    assert (verdict.status, "never written: stranger" in verdict.reason) == (Status.FAIL, True)
    assert judge_game_day(evidence(_history())).status is Status.PASS


def test_shop_that_sold_nothing_is_unknown() -> None:
    verdict = judge_game_day(evidence(without_sales(_history())))
    assert (verdict.status, verdict.reason) == (Status.UNKNOWN, "no checkout was accepted")
