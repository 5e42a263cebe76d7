"""The schedule of simulated shoppers: exact request rate, think times, and accounts used by one visit at a time."""

from __future__ import annotations

import random
from collections import Counter

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sim.documented.load.arrivals import Arrivals, customers_needed
from sim.documented.load.journeys import JOURNEYS, MIX, READ_ONLY, parse_mix
from sim.documented.load.people import Catalogue, Customer, People, client_address, popular
from sim.errors import BadInput
from sim.load.open_loop import Segment

_SHORT = Segment("s", 50.0, 5.0)


def _rng(seed: int = 1) -> random.Random:
    return random.Random(seed)  # noqa: S311 - repeatable, not secret


@settings(max_examples=20)
@given(st.integers(0, 9), st.sampled_from([3.0, 20.0, 90.0]))
def test_request_rate_is_exact_and_visits_keep_their_order_and_think_times(seed: int, rate: float) -> None:
    schedule = Arrivals(MIX, _rng(seed), customers_needed(MIX, rate))
    last: dict[int, tuple[int, float]] = {}
    for number in range(3):
        slots = schedule.slots(Segment(f"s{number}", rate, 5.0))
        assert len(slots) == round(5 * rate)
        assert [slot.due_s for slot in slots] == sorted(slot.due_s for slot in slots)
        for slot in slots:
            now_s = 5.0 * number + slot.due_s
            step, before_s = last.get(slot.visit.number, (-1, -99.0))
            assert slot.step == step + 1
            if slot.step:
                assert now_s - before_s >= 0.5 * slot.visit.journey.asks[slot.step].think_s - 1e-9
            last[slot.visit.number] = (slot.step, now_s)


def test_ended_visits_free_their_accounts_and_are_replaced_at_the_same_rate() -> None:
    arrivals = Arrivals({"basket": 1.0}, _rng(3), 60)
    before = {slot.visit.number for slot in arrivals.slots(Segment("a", 10.0, 2.0))}
    arrivals.end_visits(lambda visit, _step: visit.number % 2 == 0)
    after = arrivals.slots(Segment("b", 10.0, 4.0))
    assert len(after) == 40
    assert {slot.visit.number for slot in after} & before
    assert not [slot for slot in after if slot.visit.number in before and slot.visit.number % 2 == 0]
    arrivals.end_visits(lambda _visit, _step: True)
    assert {slot.step for slot in arrivals.slots(Segment("c", 10.0, 0.1))} == {0}
    assert len(arrivals._free) == 59


def test_account_is_used_by_one_visit_at_a_time() -> None:
    """Two visits of one customer would change the same basket."""
    schedule = Arrivals(MIX, _rng(), customers_needed(MIX, 50.0))
    busy: dict[int, int] = {}
    for slot in schedule.slots(Segment("s", 50.0, 30.0)):
        visit = slot.visit
        if visit.customer >= 0:
            assert busy.setdefault(visit.customer, visit.number) == visit.number
            if slot.step + 1 == len(visit.journey.asks):
                del busy[visit.customer]
    assert schedule.peak_customers > 3


def test_journeys_occur_in_the_shares_of_the_mix() -> None:
    schedule = Arrivals(MIX, _rng(), 500)
    visits = {slot.visit.number: slot.visit.journey.name for slot in schedule.slots(Segment("s", 100.0, 60.0))}
    counted = Counter(visits.values())
    for name, share in MIX.items():
        assert counted[name] / len(visits) == pytest.approx(share / 100, abs=0.03)


def test_mix_that_needs_accounts_is_refused_if_there_are_none() -> None:
    with pytest.raises(ValueError, match="needs an account"):
        Arrivals({"basket": 1.0, "browse": 0.0}, _rng(), 0)
    assert customers_needed(READ_ONLY, 100.0) == 0


def test_too_few_accounts_are_shared_and_the_rate_stays_exact() -> None:
    schedule = Arrivals({"basket": 1.0}, _rng(), 2)
    slots = schedule.slots(Segment("s", 50.0, 2.0))
    assert len(slots) == 100
    assert {slot.visit.customer for slot in slots} == {0, 1}


@pytest.mark.parametrize("text", ["", "  ,", "dance=3", "browse=1,browse=2", "browse=many", "browse=-1", "browse=0"])
def test_invalid_mix_is_refused_with_the_correct_syntax(text: str) -> None:
    with pytest.raises(BadInput) as raised:
        parse_mix(text)
    assert "--mix" in raised.value.next_step


def test_journey_without_a_share_in_the_mix_gets_its_default_share() -> None:
    assert parse_mix("browse=70, checkout") == {"browse": 70.0, "checkout": MIX["checkout"]}


def test_client_address_is_shared_by_at_most_two_shoppers() -> None:
    """The gateway limits the rate per address. The range is reserved for benchmarks."""
    addresses = [client_address(visit, worker) for worker in range(2) for visit in range(20_000)]
    assert Counter(addresses).most_common(1)[0][1] <= 2
    assert all(address.startswith(("198.18.", "198.19.")) for address in addresses)


def test_shoppers_know_every_placeholder_in_the_requests_of_their_journey() -> None:
    people = People(Catalogue(("A", "B"), ("c",), ("lamp",)), (Customer("e", "p", "t", "a"),))
    schedule = Arrivals(MIX, _rng(), 1)
    slot = schedule.slots(Segment("s", 10.0, 1.0))[0]
    for journey in JOURNEYS.values():
        known = people.memory(slot.visit, _rng(), "m") | {"email": "e", "password": "p", "address_id": "a"}
        for ask in journey.asks:
            ask.path.format_map(known)
            for value in (ask.body or {}).values():
                str(value).format_map(known)
            known |= dict.fromkeys(ask.keeps, "kept")
    assert People.of(people.document()) == people
    assert people.share(0, 2).customers == people.customers
    assert people.share(1, 2).customers == ()


def test_popular_products_are_bought_most_often() -> None:
    bought = Counter(popular([str(n) for n in range(50)], rng) for rng in [_rng()] for _ in range(5000))
    assert bought["0"] > 2 * bought["3"] > 0


def test_same_seed_gives_the_same_visits() -> None:
    made = [
        [(slot.due_s, slot.visit.journey.name, slot.step) for slot in Arrivals(MIX, _rng(3), 20).slots(_SHORT)]
        for _ in range(2)
    ]
    assert made[0] == made[1]
