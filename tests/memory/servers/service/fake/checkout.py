"""Orders in memory: checkout turns a basket into an order, which the saga's steps confirm or cancel."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

import msgspec

from sim.services.contract.events import (
    DeliveryCreated,
    DeliveryMoved,
    Line,
    NotificationRequested,
    OrderCancelled,
    OrderPlaced,
    PostalAddress,
    PricedLine,
)
from sim.services.contract.problem import Problem, not_found
from sim.services.orders import api as orders
from sim.services.orders.saga import (
    CANCELLATION_TEMPLATE,
    CONFIRMATION_TEMPLATE,
    STEPS,
    CancelRequested,
    IllegalTransition,
    OrderEvent,
    Saga,
    StateRequested,
    advance,
    awaiting,
)
from tests.memory.servers.service.fake import baskets, catalogue
from tests.memory.servers.service.fake.model import Call, EventHandler, Handler, PlatformData, page
from tests.memory.servers.service.fake.shipping import show_address

ORDERS = "orders"
_READ_ANY = "orders.read-any"


@dataclass(slots=True)
class _Order:
    order_id: str
    number: int
    user_id: str
    email: str
    lines: tuple[PricedLine, ...]
    address: PostalAddress
    placed_at: str
    saga: Saga = field(default_factory=Saga)
    delivery: orders.OrderDelivery | None = None
    version: int = 1

    @property
    def total_cents(self) -> int:
        return baskets.sum_cents(self.lines)


def handlers() -> Mapping[str, Handler]:
    return {
        "orders.checkout": _checkout,
        "orders.list": _list,
        "orders.show": lambda call: _view(_visible(call), call.shop),
        "orders.history": _history,
        "orders.cancel": _cancel,
        "orders.move": _move,
    }


def event_handlers() -> Mapping[tuple[str, str], EventHandler]:
    outcomes = ("stock.committed", "stock.refused", "delivery.refused", "basket.cleared")
    return {
        **{(ORDERS, event): _on_event for event in outcomes},
        (ORDERS, "delivery.created"): _on_delivery,
        (ORDERS, "delivery.moved"): _on_delivery,
        (ORDERS, "notification.sent"): _on_mail_sent,
    }


def _checkout(call: Call) -> orders.Order:
    for asked in (baskets.SERVICE, "addresses", catalogue.SERVICE):
        call.shop.ask(asked, call.trace_id)
    basket = baskets.show_basket(call)
    if not basket.lines:
        raise Problem(409, "The basket is empty.")
    if call.body.expected_total_cents not in {None, basket.total_cents}:
        raise Problem(409, "The price has changed.")
    asking = Call(call.route, {"address_id": call.body.address_id}, None, None, call.identity, call.shop, call.trace_id)
    try:
        address = show_address(asking).address
    except Problem:
        raise Problem(422, "There is no such address.") from None
    order_id = call.shop.new_id()
    lines = catalogue.reserve(call.shop, order_id, tuple(Line(line.sku, line.quantity) for line in basket.lines))
    table: dict[str, _Order] = call.rows("orders")
    caller = call.caller
    order = _Order(order_id, len(table) + 1, caller.user_id, caller.email, lines, address, call.shop.stamp())
    order.saga = awaiting(order.saga, call.shop.has_service)
    table[order_id] = order
    call.emit(
        "order.placed",
        OrderPlaced(
            order_id=order_id,
            user_id=order.user_id,
            email=order.email,
            basket_id=basket.basket_id,
            basket_version=basket.version,
            lines=lines,
            address=address,
            total_cents=order.total_cents,
            currency=baskets.CURRENCY,
        ),
    )
    return _view(order, call.shop)


def _view(order: _Order, data: PlatformData) -> orders.Order:
    now = data.stamp()
    steps = tuple(
        orders.SagaStep(step, order.saga.steps[step], order.placed_at, now)
        for step in STEPS
        if step in order.saga.steps
    )
    return orders.Order(
        order_id=order.order_id,
        number=order.number,
        user_id=order.user_id,
        state=order.saga.state,
        lines=order.lines,
        total_cents=order.total_cents,
        currency=baskets.CURRENCY,
        address=order.address,
        steps=steps,
        settled=order.saga.is_settled,
        delivery=order.delivery,
        cancel_reason=order.saga.reason,
        placed_at=order.placed_at,
        updated_at=now,
        version=order.version,
    )


def _visible(call: Call) -> _Order:
    """An order of another user is reported as not found."""
    order: _Order | None = call.rows("orders").get(call.path["order_id"])
    own = order is not None and order.user_id == call.caller.user_id
    may = own or call.caller.may(_READ_ANY) or call.shop.switches.exposes_others_orders
    if order is None or not may:
        raise not_found("This order")
    return order


def _history(call: Call) -> orders.History:
    """Only the first entry: later changes are in the saga's steps."""
    order = _visible(call)
    return orders.History((orders.HistoryEntry("placed", None, "placed", order.user_id, "", order.placed_at),))


def _list(call: Call) -> orders.Orders:
    query: orders.OrdersQuery = call.query
    if query.user not in {None, call.caller.user_id} and not call.caller.may(_READ_ANY):
        raise Problem(403, f"This takes the permission {_READ_ANY}.")
    wanted = query.user if call.caller.may(_READ_ANY) else call.caller.user_id
    kept = [
        order
        for order in reversed(call.rows("orders").values())
        if (wanted is None or wanted == order.user_id) and (query.state is None or query.state == order.saga.state)
    ]
    shown, following = page(kept, query.limit, query.after)
    summaries = tuple(
        orders.OrderSummary(
            order.order_id,
            order.number,
            order.user_id,
            order.saga.state,
            order.total_cents,
            baskets.CURRENCY,
            order.saga.is_settled,
            order.placed_at,
            order.placed_at,
        )
        for order in shown
    )
    return orders.Orders(summaries, following)


def _cancel(call: Call) -> orders.Order:
    return _asked(call, CancelRequested(call.body.reason))


def _move(call: Call) -> orders.Order:
    return _asked(call, StateRequested(call.body.state, call.body.reason))


def _asked(call: Call, happening: OrderEvent) -> orders.Order:
    order = _visible(call)
    try:
        _happen(call.shop, order, happening, call.trace_id)
    except IllegalTransition as error:
        raise Problem(409, str(error)) from error
    return _view(order, call.shop)


def _happen(data: PlatformData, order: _Order, happening: OrderEvent, trace_id: str) -> None:
    outcome = advance(order.saga, happening)
    order.saga = awaiting(outcome.saga, data.has_service)
    order.version += 1
    for emission in outcome.emits:
        if emission == "order.cancelled":
            cancelled = OrderCancelled(order.order_id, order.user_id, order.saga.reason or "")
            data.emit(ORDERS, "order.cancelled", cancelled, trace_id)
        else:
            template = CONFIRMATION_TEMPLATE if emission == "confirmation" else CANCELLATION_TEMPLATE
            wanted = NotificationRequested(order.email, template, order.order_id, {})
            data.emit(ORDERS, "notification.order", wanted, trace_id)


def _of(data: PlatformData, order_id: str) -> _Order | None:
    order: _Order | None = data.books[ORDERS].table("orders").get(order_id)
    return order


def _on_event(data: PlatformData, event: OrderEvent, trace_id: str) -> None:
    order = _of(data, getattr(event, "order_id", ""))
    if order is not None:
        _happen(data, order, event, trace_id)


def _on_delivery(data: PlatformData, event: DeliveryCreated | DeliveryMoved, trace_id: str) -> None:
    order = _of(data, event.order_id)
    if order is None:
        return
    if isinstance(event, DeliveryCreated):
        order.delivery = orders.OrderDelivery(event.delivery_id, event.tracking_code, "created")
    elif order.delivery is not None:
        order.delivery = msgspec.structs.replace(order.delivery, state=event.state)
    _happen(data, order, event, trace_id)


def _on_mail_sent(data: PlatformData, event: OrderEvent, trace_id: str) -> None:
    order = _of(data, getattr(event, "reference", ""))
    if order is not None:
        _happen(data, order, event, trace_id)
