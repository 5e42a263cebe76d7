"""Carriers, tracking codes and the state transitions of deliveries."""

from __future__ import annotations

import itertools
import uuid
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.services.addresses.postal import COUNTRIES, FORMATS
from sim.services.deliveries.carriers import CARRIERS, CODE_ALPHABET, carrier_for, tracking_code
from sim.services.deliveries.states import MOVES, IllegalMove, Moved, can_cancel, move

MOVED: tuple[Moved, ...] = ("shipped", "in-transit", "delivered", "returned")


def test_each_country_has_at_most_one_carrier() -> None:
    """The choice of carrier must not depend on the order of the table."""
    served = [country for carrier in CARRIERS for country in carrier.countries]
    assert len(served) == len(set(served))
    assert set(served) <= COUNTRIES


def test_all_countries_with_known_postal_codes_have_a_carrier() -> None:
    """Antarctica has none, and country codes are upper case."""
    assert all(carrier_for(country) for country in FORMATS)
    assert carrier_for("AQ") is None
    assert carrier_for("fr") is None


@given(st.lists(st.uuids(), min_size=2, max_size=50, unique=True))
def test_tracking_codes_are_stable_unique_and_without_ambiguous_letters(ids: list[uuid.UUID]) -> None:
    carrier = CARRIERS[0]
    codes = [tracking_code(carrier, str(each)) for each in ids]
    assert codes == [tracking_code(carrier, str(each)) for each in ids]
    assert len(set(codes)) == len(codes)
    assert all(set(code[3:].replace("-", "")) <= set(CODE_ALPHABET) and len(code) == 17 for code in codes)


def test_only_documented_delivery_transitions_are_allowed() -> None:
    legal = set()
    for before, wanted in itertools.product(("created", *MOVED, "cancelled", "refused"), MOVED):
        with suppress(IllegalMove):
            legal.add((before, move(before, wanted)))
    assert legal == {
        ("created", "shipped"),
        ("shipped", "in-transit"),
        ("in-transit", "in-transit"),
        ("in-transit", "delivered"),
        ("in-transit", "returned"),
    }
    assert set(MOVES) == {before for before, _ in legal}


def test_only_a_delivery_not_yet_shipped_can_be_cancelled() -> None:
    assert can_cancel("created")
    assert not any(can_cancel(state) for state in (*MOVED, "cancelled", "refused"))


def test_illegal_transition_error_names_the_possible_next_states() -> None:
    with pytest.raises(IllegalMove, match="in-transit can follow"):
        move("shipped", "delivered")
