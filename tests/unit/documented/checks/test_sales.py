"""Orders, deliveries and stock movements must match: verdicts on handwritten histories."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest
from sim.scenarios.platform.checks.commit_kills import judge_commit_kills

from sim.checks.operations import CHECKOUT, DELIVERIES, KILL, ORDERS, STOCK
from sim.documented.checks.sales import judge_last_items
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.topology.load import load_topology
from sim.verdict import Status, Verdict
from tests.memory.images import fake_images


def _seen(op: str, outcome: Outcome = Outcome.OK, **detail: Any) -> Observation:
    return Observation(1.0, "platform/last-items", "shopper", op, "api-gateway", outcome, detail)


def _history(
    accepted: Sequence[str] = ("o1", "o2"),
    *,
    orders: Sequence[tuple[str, str]] = (("o1", "confirmed"), ("o2", "confirmed")),
    deliveries: Sequence[str] = ("o1", "o2"),
    sold: Sequence[str] = ("o1", "o2"),
    returned: Sequence[str] = (),
    on_hand: tuple[int, int] = (2, 0),
    reserved: int = 0,
    refused: Sequence[int] = (409,),
    unsure: int = 0,
) -> list[Observation]:
    movements = [{"quantity": -1, "kind": "sold", "reference": o} for o in sold]
    movements += [{"quantity": 1, "kind": "returned", "reference": o} for o in returned]
    return [
        _seen(STOCK, phase="before", on_hand=on_hand[0], reserved=0, movements=[]),
        *(_seen(CHECKOUT, status=201, order_id=o) for o in accepted),
        *(_seen(CHECKOUT, Outcome.FAILED, status=status, order_id="") for status in refused),
        *(_seen(CHECKOUT, Outcome.INDETERMINATE, status=504, order_id="") for _ in range(unsure)),
        _seen(ORDERS, items=[{"order_id": o, "state": s, "settled": True} for o, s in orders]),
        _seen(DELIVERIES, items=[{"order_id": o, "delivery_id": f"d-{o}", "state": "created"} for o in deliveries]),
        _seen(STOCK, phase="after", on_hand=on_hand[1], reserved=reserved, movements=movements),
    ]


def _evidence(observations: Sequence[Observation]) -> Evidence:
    topology = load_topology()
    return Evidence(tuple(observations), topology, "development", fake_images(topology))


def _two_items_for_three_customers(observations: Sequence[Observation]) -> Verdict:
    return judge_last_items(3, 2)(_evidence(observations))


def test_selling_exactly_the_available_stock_passes() -> None:
    verdict = _two_items_for_three_customers(_history())
    assert verdict.status is Status.PASS, verdict.reason
    assert verdict.numbers["sold"] == 2


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"deliveries": ("o1",)}, "o2 has 0 deliveries"),
        ({"deliveries": ("o1", "o2", "o2")}, "o2 has 2 deliveries"),
        ({"sold": ("o1",), "on_hand": (2, 1), "unsure": 1, "refused": ()}, "o2 moved stock 0 times"),
        ({"sold": ("o1", "o2", "o2")}, "o2 moved stock 2 times"),
        ({"deliveries": ("o1", "o2", "ghost")}, "a delivery of an order that does not exist"),
        ({"orders": (("o1", "confirmed"),)}, "there is no such order: o2"),
        ({"orders": (("o1", "confirmed"), ("o2", "placed"))}, "o2 is placed"),
        ({"orders": (("o1", "confirmed"), ("o2", "cancelled"))}, "o2 was cancelled"),
        ({"accepted": ("o1", "o1")}, "accepted for two checkouts"),
        ({"refused": (500,)}, "refused with 500, not 409"),
        ({"on_hand": (2, -1)}, "3 were sold of 2"),
        ({"reserved": 1}, "still reserved"),
        ({"accepted": ("o1",), "refused": (409, 409)}, "orders without an accepted checkout"),
    ],
)
def test_order_not_processed_exactly_once_fails_and_is_named(changes: dict[str, Any], message: str) -> None:
    verdict = _two_items_for_three_customers(_history(**changes))
    assert verdict.status is Status.FAIL
    assert any(message in line for line in verdict.evidence), verdict.evidence


def test_cancelled_order_must_return_its_stock_exactly_once() -> None:
    cancelled = {"orders": (("o1", "confirmed"), ("o2", "cancelled")), "deliveries": ("o1",), "on_hand": (2, 1)}
    once = _history(**cancelled, returned=("o2",))  # type: ignore[arg-type]
    twice = _history(**cancelled, returned=("o2", "o2"))  # type: ignore[arg-type]
    assert not [line for line in _two_items_for_three_customers(once).evidence if "o2 was cancelled" in line]
    assert [line for line in _two_items_for_three_customers(twice).evidence if "o2 was cancelled" in line]


@pytest.mark.parametrize("missing", [CHECKOUT, ORDERS, DELIVERIES, STOCK])
def test_missing_any_kind_of_observation_is_unknown(missing: str) -> None:
    assert _two_items_for_three_customers([o for o in _history() if o.op != missing]).status is Status.UNKNOWN


def test_empty_history_is_unknown() -> None:
    assert _two_items_for_three_customers([]).status is Status.UNKNOWN
    assert judge_commit_kills(1)(_evidence([])).status is Status.UNKNOWN


def test_checkout_without_a_response_makes_the_number_sold_unknown() -> None:
    """It may have created an order or not."""
    assert _two_items_for_three_customers(_history(refused=(), unsure=1)).status is Status.UNKNOWN


def test_order_without_an_accepted_checkout_needs_one_without_a_response() -> None:
    """Such a checkout may have created the order although the customer was not informed."""
    kill = _seen(KILL, left=3, number=0)
    reported = _history(accepted=("o1",), refused=(), unsure=1)
    assert judge_commit_kills(1)(_evidence([kill, *reported])).status is Status.PASS
    unreported = _history(accepted=("o1",), refused=(), unsure=0)
    assert judge_commit_kills(1)(_evidence([kill, *unreported])).status is Status.FAIL


def test_kills_must_hit_between_commit_and_publication_to_prove_anything() -> None:
    """A lost delivery fails in any case."""
    idle = [_seen(KILL, left=0, number=n) for n in range(50)]
    assert judge_commit_kills(1)(_evidence([*idle, *_history()])).status is Status.UNKNOWN
    assert judge_commit_kills(1)(_evidence([*idle, *_history(deliveries=("o1",))])).status is Status.FAIL
