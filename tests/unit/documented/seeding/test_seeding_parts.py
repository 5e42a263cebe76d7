"""``sim seed`` leaves out what needs a service that the shop does not have."""

from __future__ import annotations

from sim.documented.seeding.generate import generate
from sim.documented.seeding.shop import SERVICES, part_for


def test_data_of_missing_services_is_left_out_and_listed() -> None:
    """Without the addresses service, customers remain but have no addresses."""
    full_shop = generate(1, 3)
    assert part_for(full_shop, SERVICES) == (full_shop, ())
    part, left_out = part_for(full_shop, SERVICES - {"newsletters", "addresses"})
    assert (part.templates, part.products, left_out) == ((), full_shop.products, ("templates", "addresses"))
    assert [customer.email for customer in part.customers] == [customer.email for customer in full_shop.customers]
    assert not any(customer.addresses for customer in part.customers)
