"""Prepares load tests of the shop: test data, sufficient stock, registered customers, and a load generator."""

from __future__ import annotations

import random
from collections.abc import Container, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import replace

from sim.documented.load.arrivals import customers_needed
from sim.documented.load.enrolment import enrol
from sim.documented.load.journeys import MIX, supported
from sim.documented.load.people import People
from sim.documented.load.shop_engine import HasShopEngine, LoadSpec, ShopEngine, locust_shop, spare_cores
from sim.documented.seeding.fill import fill
from sim.documented.seeding.gateway_adapter import GatewayAdapter
from sim.documented.seeding.generate import generate
from sim.documented.seeding.shop import part_for
from sim.errors import Unreachable
from sim.faults.fault import Fault
from sim.scenario import ScenarioContext
from sim.topology.programs import contract_services

_PRODUCTS = 12
_SHOP_SEED = 1
_STOCK = 100_000
"""The stock of each product, so high that a load test cannot sell out."""


@contextmanager
def shoppers(
    context: ScenarioContext, peak_per_s: float, mix: Mapping[str, float] = MIX, people: People | None = None
) -> Iterator[ShopEngine]:
    """A load generator that simulates shoppers. ``peak_per_s`` is the highest rate that it must produce.

    ``mix`` is journey → share; journeys that need a missing service are left out. Without ``people``, the customers are
    created here.
    """
    mix = supported(mix, contract_services(context.topology))
    people = people or people_for(context, customers_needed(mix, peak_per_s))
    gateway = context.servers.gateway()
    seed = f"{context.rng.getrandbits(64):016x}"
    if isinstance(context.servers, HasShopEngine):
        yield context.servers.shop_engine(people, mix, context.clock, random.Random(seed))  # noqa: S311 - reproducible
        return
    crowd = LoadSpec(mix, people, seed, peak_per_s, workers=spare_cores())
    with locust_shop(gateway.url(), crowd, context.clock) as engine:
        yield engine


def people_for(context: ScenarioContext, customers: int, services: Container[str] | None = None) -> People:
    """Create the test data, in these ``services`` or else in all, and sign in this many customers."""
    gateway = context.servers.gateway()
    shop_client = GatewayAdapter(gateway, context.clock, context.rng)
    email, password = context.administrator()
    # Only the data that the journeys read; customers are registered separately.
    shop, _ = part_for(generate(_SHOP_SEED, _PRODUCTS), services or contract_services(context.topology))
    shop = replace(shop, templates=(), customers=())
    fill(shop_client, email, password, shop, lambda *_: None)
    administrator = shop_client.signed_in(email, password)
    if administrator is None:
        raise Unreachable("The administrator cannot sign in.")
    for product in shop.products:
        administrator.call(
            "POST", f"/api/products/{product.sku}/stock", body={"change": _STOCK, "reason": "stocked up for a load"}
        )
    people = enrol(gateway, context.clock, context.rng, customers)
    return People(people.goods, people.customers, context.servers.storage_hosts())


def inject_until_closed(stack: ExitStack, fault: Fault, context: ScenarioContext) -> None:
    """Inject a fault that lasts until ``stack`` is closed.

    During a load segment one timed action injects it and a later one heals it, so no ``with`` block can enclose both.
    """
    stack.enter_context(fault.inject(context))
