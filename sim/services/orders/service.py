"""The orders service: handlers for routes and events, and a periodic check for sagas that make no progress."""

from __future__ import annotations

from typing import Final

from sim.services.contract.events import NotificationSent
from sim.services.contract.problem import Problem
from sim.services.framework.service import Call, Context, Event, PeriodicTask, Reply, Service, Transaction
from sim.services.orders import ledger, views
from sim.services.orders.api import ROUTES, Cancellation, Orders, OrdersQuery, StateChange, StuckOrders, StuckQuery
from sim.services.orders.checkout import checkout
from sim.services.orders.saga import CancelRequested, IllegalTransition, OrderEvent, StateRequested

MANAGE: Final = "orders.manage"
STUCK_AFTER_S: Final = 60
_MOST_LOGGED: Final = 10
SUBSCRIBED_EVENTS: Final = (
    "stock.committed",
    "stock.refused",
    "delivery.created",
    "delivery.refused",
    "delivery.moved",
    "basket.cleared",
    "notification.sent",
)
"""Events of other services that advance an order's saga."""


def _list(call: Call) -> Orders:
    caller = call.caller
    query: OrdersQuery = call.query
    everybodys = caller.may(views.READ_ANY)
    if query.user not in {None, caller.user_id} and not everybodys:
        raise Problem(403, f"Other customers' orders need the permission {views.READ_ANY}.")
    with call.context.transaction() as tx:
        return Orders(*views.page(tx, query, query.user if everybodys else caller.user_id))


def _stuck(call: Call) -> StuckOrders:
    query: StuckQuery = call.query
    with call.context.transaction() as tx:
        return StuckOrders(*views.stuck(tx, query.older_than_s, query.limit))


def _cancel(call: Call) -> Reply:
    wanted: Cancellation = call.body
    by = "its customer" if not call.caller.may(MANAGE) else call.caller.user_id
    reason = wanted.reason.strip() or f"Cancelled by {by}."
    return _change(call, "cancel.requested", CancelRequested(reason), reason)


def _move(call: Call) -> Reply:
    """Staff set the order's state, as far as the saga allows the transition."""
    wanted: StateChange = call.body
    reason = wanted.reason.strip() or f"Set by {call.caller.user_id}."
    return _change(call, "state.requested", StateRequested(wanted.state, reason), f"{wanted.state}: {reason}")


def _change(call: Call, name: str, request: OrderEvent, detail: str) -> Reply:
    order_id = call.path["order_id"]
    with call.context.transaction() as tx:
        found = ledger.lock(tx, order_id) if views.is_identifier(order_id) else None
        row = views.visible(found, call.caller, MANAGE)
        try:
            ledger.apply_event(tx, row, name, request, actor=call.caller.user_id, detail=detail)
        except IllegalTransition as illegal:
            raise Problem(409, str(illegal), state=row["state"]) from illegal
        return tx.answer(views.read(tx, ledger.lock(tx, order_id) or row))


def _on_event(event: Event, tx: Transaction) -> None:
    """Apply another service's event to the order that it concerns."""
    payload = event.payload
    order_id = payload.reference if isinstance(payload, NotificationSent) else payload.order_id
    row = ledger.lock(tx, order_id) if views.is_identifier(order_id) else None
    if row is None:
        # Expected for notifications, whose reference may be a ticket, but not for other events.
        event.context.log("debug", "event of no order here", event=event.name, order_id=order_id)
        return
    detail = getattr(payload, "reason", "") or getattr(payload, "state", "")
    outcome = ledger.apply_event(tx, row, event.name, payload, actor=event.publisher, detail=detail)
    if outcome.saga.state != row["state"]:
        event.context.log("info", f"order {outcome.saga.state}", order_id=order_id, because=event.name)


def _watch_stuck(context: Context) -> None:
    """Log and count the orders that have waited too long for an answer. They continue when it arrives."""
    with context.transaction() as tx:
        oldest, count = views.stuck(tx, STUCK_AFTER_S, _MOST_LOGGED)
    context.measure("stuck_orders", count)
    if count:
        context.log(
            "warning",
            "orders stuck",
            stuck_orders=count,
            oldest=[{"order_id": each.order_id, "waits_for": each.waits_for, "since": each.since} for each in oldest],
        )


SERVICE: Final = Service(
    key="orders",
    routes=ROUTES,
    handlers={
        "orders.checkout": checkout,
        "orders.list": _list,
        "orders.stuck": _stuck,
        "orders.show": views.show,
        "orders.history": views.history,
        "orders.cancel": _cancel,
        "orders.move": _move,
    },
    events=dict.fromkeys(SUBSCRIBED_EVENTS, _on_event),
    migrations="sim.services.orders.migrations",
    uses_cache=True,
    periodic_tasks=(PeriodicTask("stuck orders", 15.0, _watch_stuck),),
)
