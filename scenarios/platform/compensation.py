"""An order that cannot be delivered is cancelled, and each of its effects is reversed once."""

from __future__ import annotations

from sim.documented.checks.journey import ANY, AtMost, JourneyStep, SumsTo, judge_journey
from sim.scenario import Scenario, ScenarioContext

from .buying_steps import ADMIN, CUSTOMER, SAGA_S, WITHDRAW, fill_basket, product_steps, save_address
from .journey_runner import sign_in_steps
from .journeys import start_journey

_UNSERVED = "AQ"
_SECOND_LOOK_S = 3.0

_STOCK_BACK = {"on_hand": 10, "reserved": 0, "movements.*.quantity": SumsTo(10), "movements.#": AtMost(3)}
STEPS = (
    *sign_in_steps(CUSTOMER, ADMIN),
    *product_steps(),
    save_address(_UNSERVED),
    fill_basket(),
    JourneyStep(
        "check out",
        "POST",
        "/api/orders/checkout",
        201,
        CUSTOMER,
        body={"address_id": "{address_id}"},
        shows={"state": "placed"},
        keeps={"order_id": "order_id"},
    ),
    JourneyStep(
        "the order is cancelled",
        "GET",
        "/api/orders/{order_id}",
        200,
        CUSTOMER,
        shows={"state": "cancelled", "cancel_reason": ANY},
        within_s=SAGA_S,
    ),
    JourneyStep(
        "the stock is back", "GET", "/api/products/{sku}/stock", 200, ADMIN, shows=_STOCK_BACK, within_s=SAGA_S
    ),
    JourneyStep(
        "the delivery was refused",
        "GET",
        "/api/deliveries/by-order/{order_id}",
        200,
        CUSTOMER,
        shows={"state": "refused", "reason": ANY},
    ),
    JourneyStep(
        "the customer was told, once",
        "GET",
        "/api/newsletters/messages?reference={order_id}",
        200,
        ADMIN,
        shows={"items.*.template": ["order-cancelled"]},
        within_s=SAGA_S,
    ),
)
LATER = (
    JourneyStep("and it stays so", "GET", "/api/products/{sku}/stock", 200, ADMIN, shows=_STOCK_BACK),
    JourneyStep("the order too", "GET", "/api/orders/{order_id}", 200, CUSTOMER, shows={"state": "cancelled"}),
    WITHDRAW,
)


def _run(context: ScenarioContext) -> None:
    runner = start_journey(context)
    runner.run(STEPS)
    # If something were done twice, it would happen shortly afterwards.
    context.clock.sleep_s(_SECOND_LOOK_S)
    runner.run(LATER)


SCENARIO = Scenario(
    name="platform/compensation",
    claim="An order to a country without a carrier is cancelled: its stock is returned once, and its customer "
    "is notified once.",
    section="3",
    needs=("gateway", "service"),
    all_services=True,
    needs_reset_after=True,
    run=_run,
    judge=judge_journey((*STEPS, *LATER), "the order was compensated exactly once"),
    source="Saga with compensating transactions (Garcia-Molina and Salem, 1987)",
)
