"""Shoppers fill a basket and check out through the gateway, with Locust, at a steady and then a rising rate."""

from __future__ import annotations

import math
from functools import partial

from sim.checks import operations as ops
from sim.documented.checks.facts import ask
from sim.documented.load.journeys import JOURNEYS, services_of
from sim.documented.load.people import People
from sim.documented.objective_keys import CHECKOUT
from sim.documented.seeding.gateway_adapter import GatewayAdapter
from sim.errors import SimError
from sim.scenario import Scenario, ScenarioContext
from sim.support.waiting import poll
from sim.topology.plan.model import ServerSpec

from .checks.checkouts import judge_checkouts
from .measuring import STAGE_S, STEADY_S, announce, measure, steady_rate_per_s
from .shop_load import people_for, shoppers
from .stages import Flow

RATE_PER_S = 3.0
"""A third of what the stand-ins carry on two slow cores."""
_MOST_STAGES = 4
_JOURNEY = "purchase"
_CUSTOMERS_RANGE = (24, 200)
_REST_S = 2.0
"""Between two checkouts of a customer at the steady rate: the first one's event empties the basket."""
_SHORTEST_REST_S = 0.5
"""The same in the climb. It limits the rate."""
_ONE_PAGE = {"limit": 100}
"""Far more orders than one shopper has the time to place."""
_COUNT_DEADLINE_S = 30.0
"""After an overload the gateway's circuit breakers may be open."""


def run(context: ScenarioContext) -> None:
    announce(context, [CHECKOUT])
    gateway = context.servers.gateway().name
    rate_per_s = steady_rate_per_s(context, CHECKOUT, [CHECKOUT], RATE_PER_S)
    customers = min(_CUSTOMERS_RANGE[1], max(_CUSTOMERS_RANGE[0], math.ceil(_REST_S * rate_per_s)))
    people = people_for(context, customers, services_of(_JOURNEY))
    programs, stores = _servers_of_a_checkout(context)
    max_rate_per_s = customers / _SHORTEST_REST_S
    with shoppers(context, max(max_rate_per_s, rate_per_s), {_JOURNEY: 1}, people) as engine:
        flow = Flow(
            name=CHECKOUT,
            label="the checkout",
            unit="checkouts",
            keys=[CHECKOUT],
            engine=engine,
            servers=[*programs, *stores],
            under_test=tuple(dict.fromkeys(server.app for server in programs)),
            usual_rate_per_s=RATE_PER_S,
            max_rate_per_s=max_rate_per_s,
            most_stages=_MOST_STAGES,
            paused=gateway,
            requests_per_operation=len(JOURNEYS[_JOURNEY].asks),
        )
        measure(context, flow)
    count = partial(_count_orders, context, people)
    patiently = partial(poll, count, context.clock, deadline_s=_COUNT_DEADLINE_S, satisfied=lambda _: True)
    ask(context, ops.ORDER_COUNT, gateway, partial(patiently, retry=SimError))


def _servers_of_a_checkout(context: ScenarioContext) -> tuple[list[ServerSpec], list[ServerSpec]]:
    """Returns the pods of the gateway and of the services that it passes, and the servers that those use."""
    plan, services = context.plan, context.topology.services
    apps = {services[key].name for key in (*services_of(_JOURNEY), "deliveries") if key in services}
    programs = [*plan.of_kind("gateway"), *(server for server in plan.of_kind("service") if server.app in apps)]
    used = {name for program in programs for name in program.after}
    stores = [server for server in plan.servers if server.name in used and server.kind not in {"gateway", "service"}]
    return programs, stores


def _count_orders(context: ScenarioContext, people: People) -> int:
    shop = GatewayAdapter(context.servers.gateway(), context.clock, context.rng)
    pages = [
        shop.as_bearer(customer.token).call("GET", "/api/orders", query=_ONE_PAGE) for customer in people.customers
    ]
    return sum(len(page.document["items"]) for page in pages)


CHECKOUTS = Scenario(
    name="throughput/checkouts",
    claim="The checkout meets its objective, leaves an order each time, and is no slower than in an earlier run.",
    section="9",
    needs=("gateway", "service"),
    needs_reset_after=True,
    run=run,
    judge=judge_checkouts,
    source="document, section 9 (alert above 1 s); wrk2 on coordinated omission",
    parameters={"rate_per_s": RATE_PER_S, "steady_s": STEADY_S, "stage_s": STAGE_S},
    objective_keys=lambda _: (CHECKOUT,),
)
