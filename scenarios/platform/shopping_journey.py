"""The complete journey from registration to delivery and a support ticket, with each saga step and one trace."""

from __future__ import annotations

import json
from collections.abc import Mapping

from sim.checks import operations as ops
from sim.documented.checks.journey import ANY, Contains, JourneyStep, judge_journey
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext

from .buying_steps import (
    ADMIN,
    CHECKOUT,
    CUSTOMER,
    SAGA_S,
    WITHDRAW,
    fill_basket,
    product_steps,
    save_address,
)
from .checks.shopping_journey import Traced
from .journey_runner import sign_in_steps
from .journeys import start_journey
from .selling import until
from .shoppers import new_trace

INVOLVED = ("orders", "baskets", "addresses", "products", "deliveries", "newsletters")
"""The services involved in one checkout, directly or through its events."""
_SAGA = ("reserve-stock", "create-order", "commit-stock", "create-delivery", "clear-basket", "notify")
_LOGS_S = 10.0

BEFORE = (
    *sign_in_steps(CUSTOMER, ADMIN),
    *product_steps(),
    JourneyStep(
        "browse", "GET", "/api/products?category={slug}", 200, CUSTOMER, shows={"items.*.sku": ["{sku}"]}, within_s=5.0
    ),
    JourneyStep("look at it", "GET", "/api/products/{sku}", 200, CUSTOMER, shows={"available": 10}),
    fill_basket(),
    save_address(),
)
TRACED = JourneyStep(
    CHECKOUT.name,
    CHECKOUT.method,
    CHECKOUT.path,
    CHECKOUT.status,
    CUSTOMER,
    body=CHECKOUT.body,
    headers={**CHECKOUT.headers, "traceparent": "00-{trace_id}-{caller}-01"},
    shows=CHECKOUT.shows,
    keeps=CHECKOUT.keeps,
)
AFTER = (
    JourneyStep(
        "every step of the saga is done",
        "GET",
        "/api/orders/{order_id}",
        200,
        CUSTOMER,
        shows={
            "state": "confirmed",
            "settled": True,
            "steps.*.step": list(_SAGA),
            "steps.*.status": ["done"] * len(_SAGA),
        },
        within_s=SAGA_S,
    ),
    JourneyStep(
        "the basket is empty", "GET", "/api/baskets/current", 200, CUSTOMER, shows={"lines": []}, within_s=SAGA_S
    ),
    JourneyStep(
        "the parcel is known",
        "GET",
        "/api/deliveries/by-order/{order_id}",
        200,
        CUSTOMER,
        shows={"state": "created", "tracking_code": ANY},
        keeps={"delivery_id": "delivery_id"},
    ),
    JourneyStep(
        "the mail is written",
        "GET",
        "/api/newsletters/messages?reference={order_id}",
        200,
        ADMIN,
        shows={"items.*.template": Contains("order-confirmed")},
        within_s=SAGA_S,
    ),
    *(
        JourneyStep(
            f"it is {state}",
            "POST",
            "/api/deliveries/{delivery_id}/events",
            201,
            ADMIN,
            body={"state": state},
            shows={"state": state},
        )
        for state in ("shipped", "in-transit", "delivered")
    ),
    JourneyStep(
        "the order is delivered",
        "GET",
        "/api/orders/{order_id}",
        200,
        CUSTOMER,
        shows={"state": "delivered"},
        within_s=SAGA_S,
    ),
    JourneyStep(
        "a ticket about it",
        "POST",
        "/api/sav",
        201,
        CUSTOMER,
        body={"subject": "Sim {mark}", "message": "One of two is missing.", "order_id": "{order_id}"},
        shows={"state": "open", "order_id": "{order_id}"},
    ),
    WITHDRAW,
)


def _run(context: ScenarioContext) -> None:
    runner = start_journey(context)
    trace_id, caller = new_trace(context)
    runner.name(trace_id=trace_id, caller=caller)
    runner.run((*BEFORE, TRACED, *AFTER))
    for deployment in (context.topology.gateway.name, *(context.topology.services[key].name for key in INVOLVED)):
        _find(context, deployment, trace_id)


def _find(context: ScenarioContext, deployment: str, trace_id: str) -> None:
    """Record how many log lines of a deployment's pods contain the checkout's trace ID."""
    pods = [s.name for s in (*context.plan.of_kind("gateway"), *context.plan.of_kind("service")) if s.app == deployment]
    try:
        until(context, lambda: any(_lines(context, pod, trace_id) for pod in pods), _LOGS_S, poll_s=0.5)
        lines = sum(_lines(context, pod, trace_id) for pod in pods)
    except SimError as error:
        context.record(ops.TRACE, deployment, Outcome.INDETERMINATE, message=str(error))
        return
    context.record(ops.TRACE, deployment, Outcome.OK, lines=lines)


def _lines(context: ScenarioContext, pod: str, trace_id: str) -> int:
    return sum(_is_of(line, trace_id) for line in context.control.logs(pod).splitlines() if trace_id in line)


def _is_of(line: str, trace_id: str) -> bool:
    try:
        entry = json.loads(line)
    except ValueError:
        return False
    return isinstance(entry, Mapping) and entry.get("trace_id") == trace_id


SCENARIO = Scenario(
    name="platform/shopping-journey",
    claim="The whole journey works, from registration through delivery to a support ticket, and the checkout "
    "has one trace across all services.",
    section="3",
    needs=("gateway", "service"),
    all_services=True,
    needs_reset_after=True,
    run=_run,
    judge=Traced(judge_journey((*BEFORE, TRACED, *AFTER), "the whole journey"), INVOLVED),
    source="W3C Trace Context",
)
