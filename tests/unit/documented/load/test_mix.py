"""Load goes only to the services that a stack runs, and to a service of the user's only with its own requests."""

from __future__ import annotations

import json
import random
from dataclasses import replace
from pathlib import Path

import pytest

from sim.clock import SteppedClock, SystemClock
from sim.documented.load.calibration_mix import calibration_mix
from sim.documented.load.enrolment import enrol
from sim.documented.load.journeys import JOURNEYS, MIX, journeys_document, journeys_from
from sim.documented.load.mix import ShopMix, fitted_mix, wanted_shares
from sim.documented.load.people import People
from sim.documented.load.shop import Shop, shop_of
from sim.documented.load.shop_engine import LoadSpec, locust_shop
from sim.documented.servers.gateway.client import UrlGateway
from sim.errors import BadInput
from sim.load.open_loop import Segment
from tests.unit.samples.own_programs import extended, planned
from tests.unit.samples.tiny_gateway import tiny_gateway

_USUAL = {name: JOURNEYS[name] for name in MIX}
_OWN = "services:\n  products:\n    image: shop/products:1\n    transport: http\n    httpPort: 8000\n"
_DRILLED = f"""{_OWN}\
    drill:
      write: {{path: /api/products, body: '{{"sku": "${{id}}", "tags": {{}}}}'}}
      read: /api/products/${{id}}
"""


def _shop(changes: str = "", only: tuple[str, ...] = (), status: int | None = None) -> Shop:
    topology = extended(changes)
    with tiny_gateway() as tiny:
        tiny.status = lambda *_: status
        return shop_of(topology, planned(topology, only=only), UrlGateway(tiny.url))


def _mix(shop: Shop, text: str | None = None, *, may_write: bool = True) -> ShopMix:
    return fitted_mix(wanted_shares(text, shop, may_write=may_write), shop)


def test_a_whole_stack_gets_every_request() -> None:
    mix = _mix(_shop())
    assert (mix.shares, mix.journeys, mix.notes()) == (MIX, _USUAL, [])


def test_a_request_to_a_service_that_was_not_started_is_left_out_and_named() -> None:
    mix = _mix(_shop(only=("gateway", "auth", "products")), "browse=1")
    assert mix.request_names() == ["categories", "category", "product", "another product"]
    assert mix.notes() == ["left out, as websites-service was not started: site"]


def test_a_journey_without_one_of_its_writes_is_left_out_whole() -> None:
    mix = _mix(_shop(only=("gateway", "auth", "products", "baskets")), "basket=1,checkout=1")
    assert list(mix.shares) == ["basket"]
    assert mix.left_out["orders-service was not started"] == ("check out", "orders")


def test_a_mix_of_which_nothing_is_left_names_the_service_and_what_would_work() -> None:
    with pytest.raises(BadInput, match=r"(?s)sav-service was not started.*--mix browse,search,sign-in"):
        _mix(_shop(only=("gateway", "auth", "products")), "ticket=1,browse=0")


def test_customers_are_registered_without_the_services_that_their_journeys_do_not_use() -> None:
    mix = _mix(_shop(only=("gateway", "auth")))
    with tiny_gateway() as tiny:
        enrol(UrlGateway(tiny.url), SteppedClock(), random.Random(1), 1, journeys=mix.journeys)  # noqa: S311 - repeatable
    assert [path for _, path, _ in tiny.seen] == ["/api/auth/register", "/api/auth/login"]


def test_a_service_outside_the_contract_gets_none_of_the_shops_requests() -> None:
    """Nor do the stand-ins that would need a product from it."""
    mix = _mix(_shop(_DRILLED))
    to_products = [ask.name for journey in mix.journeys.values() for ask in journey.asks if ask.service == "products"]
    assert to_products == ["write products", "read products"]
    assert not {"basket", "checkout"} & mix.shares.keys()
    assert "fill the basket" in mix.left_out["products-service does not keep the services' contract"]


def test_an_image_that_keeps_the_contract_gets_them_all() -> None:
    assert _mix(_shop("services:\n  products:\n    image: shop/products:1\n")).journeys == _USUAL


@pytest.mark.parametrize(("status", "journeys"), [(200, ["service-products"]), (404, [])])
def test_without_a_drill_a_service_gets_its_base_path_if_that_answers(status: int, journeys: list[str]) -> None:
    assert list(_shop(_OWN, status=status).own_journeys) == journeys


@pytest.mark.parametrize(
    ("journey", "path"),
    [
        ('write = {url = "http://products/v1/new?sku={id}"}', "/api/products/new?sku={mark}"),
        ('write = {url = "http://gateway/api/products/{id}"}', "/api/products/{mark}"),
        ('write = {url = "http://products/v10/{id}"}', "/api/products"),
        ('setup = {url = "http://products/v1/login"}\nwrite = {url = "http://products/v1/{id}"}', "/api/products"),
    ],
)
def test_a_journey_of_the_settings_goes_through_the_gateway_if_a_shopper_can_send_it(
    journey: str, path: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("sim.toml").write_text(f'[[journeys]]\nname = "new"\n{journey}')
    shop = _shop(f"{_OWN}    basePath: /v1\n", status=200)
    assert [ask.path for ask in shop.own_journeys["service-products"].asks] == [path]


def test_the_write_of_a_service_needs_the_permission_to_write() -> None:
    shop = _shop(_DRILLED)
    assert "service-products" not in _mix(shop, may_write=False).shares
    with pytest.raises(BadInput, match="--writing"):
        _mix(shop, "service-products", may_write=False)


def test_each_visit_of_a_service_writes_a_new_entry_and_reads_it() -> None:
    mix = _mix(_shop(_DRILLED, ("gateway", "products")))
    write = mix.journeys["service-products"].asks[0]
    assert json.loads(write.text.format(mark="m-1")) == {"sku": "m-1", "tags": {}}
    spec = LoadSpec(mix.shares, People.nobody(), "1", 10.0, journeys=mix.journeys)
    with tiny_gateway() as tiny, locust_shop(tiny.url, spec, SystemClock()) as engine:
        report = engine.play(Segment("load", 10.0, 2.5))
    reads = [path for method, path, _ in tiny.seen if method == "GET"]
    assert (report.error_count, len(set(reads))) == (0, len(reads))
    assert reads
    assert all(int(headers["content-length"]) > 20 for method, _, headers in tiny.seen if method == "POST")


def test_journeys_reach_a_worker_unchanged() -> None:
    assert journeys_from(json.loads(json.dumps(journeys_document(JOURNEYS)))) == JOURNEYS


def test_a_calibration_sends_only_the_journeys_that_reach_the_users_images() -> None:
    assert list(calibration_mix(_shop(), ["orders"]).shares) == ["checkout"]
    assert calibration_mix(_shop(), ["gateway"]).shares == MIX
    assert list(calibration_mix(_shop(_DRILLED), ["products"]).shares) == ["service-products"]
    with pytest.raises(BadInput, match="No request that sim knows reaches products"):
        calibration_mix(replace(_shop(_DRILLED), own_journeys={}), ["products"])
