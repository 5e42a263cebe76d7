"""``sim seed`` and ``sim load`` leave out what needs a service that the shop does not have."""

from __future__ import annotations

import pytest

from sim.cli.performance.load import _supported_mix
from sim.documented.load.journeys import MIX, lacking
from sim.documented.seeding.generate import generate
from sim.documented.seeding.shop import SERVICES, part_for
from sim.errors import BadInput


def test_data_of_missing_services_is_left_out_and_listed() -> None:
    """Without the addresses service, customers remain but have no addresses."""
    full_shop = generate(1, 3)
    assert part_for(full_shop, SERVICES) == (full_shop, ())
    part, left_out = part_for(full_shop, SERVICES - {"newsletters", "addresses"})
    assert (part.templates, part.products, left_out) == ((), full_shop.products, ("templates", "addresses"))
    assert [customer.email for customer in part.customers] == [customer.email for customer in full_shop.customers]
    assert not any(customer.addresses for customer in part.customers)


def test_journeys_of_missing_services_are_left_out_of_the_default_mix_only(capsys: pytest.CaptureFixture[str]) -> None:
    """In a mix that the user gave, they are bad input."""
    services = SERVICES | {"baskets", "orders", "sav"}
    assert lacking(MIX, services) == {}
    without_newsletters = services - {"newsletters"}
    assert set(MIX) - set(_supported_mix(MIX, without_newsletters, given=False)) == {"newsletter"}
    assert "newsletter needs newsletters" in capsys.readouterr().err
    with pytest.raises(BadInput) as refused:
        _supported_mix({"newsletter": 1.0}, without_newsletters, given=True)
    assert "newsletter needs newsletters" in refused.value.evidence
    with pytest.raises(BadInput):
        _supported_mix(MIX, {"auth"}, given=False)
