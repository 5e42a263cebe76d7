"""Baskets in memory: one for each user, priced from the catalogue. An order takes its lines out."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.services.baskets import api
from sim.services.contract.events import BasketCleared, OrderPlaced, PricedLine
from sim.services.contract.problem import Problem, not_found
from sim.services.contract.shop import SHOW_BASKET, Basket, Product
from tests.memory.servers.service.fake import catalogue
from tests.memory.servers.service.fake.model import Call, EventHandler, Handler, PlatformData

SERVICE = "baskets"
CURRENCY = "EUR"


@dataclass(slots=True)
class _Basket:
    basket_id: str
    version: int = 0
    lines: dict[str, int] = field(default_factory=dict)


def handlers() -> Mapping[str, Handler]:
    return {
        SHOW_BASKET.name: show_basket,
        api.PUT_ITEM.name: _put_item,
        api.DELETE_ITEM.name: _delete_item,
        api.EMPTY.name: _empty,
    }


def event_handlers() -> Mapping[tuple[str, str], EventHandler]:
    return {(SERVICE, "order.placed"): _clear}


def sum_cents(lines: tuple[PricedLine, ...]) -> int:
    return sum(line.quantity * line.unit_price_cents for line in lines)


def _own(call: Call) -> _Basket:
    held: dict[str, _Basket] = call.shop.books[SERVICE].table("baskets")
    if call.caller.user_id not in held:
        held[call.caller.user_id] = _Basket(call.shop.new_id())
    return held[call.caller.user_id]


def show_basket(call: Call) -> Basket:
    own, products = _own(call), call.shop.books[catalogue.SERVICE].table("products")
    lines = tuple(
        PricedLine(sku, products[sku].name, quantity, products[sku].unit_price_cents)
        for sku, quantity in sorted(own.lines.items())
    )
    return Basket(own.basket_id, own.version, lines, sum_cents(lines), CURRENCY)


def _put_item(call: Call) -> Basket:
    call.shop.ask(catalogue.SERVICE, call.trace_id)
    sku = call.path["sku"]
    products: dict[str, Product] = call.shop.books[catalogue.SERVICE].table("products")
    stock: dict[str, catalogue.Stock] = call.shop.books[catalogue.SERVICE].table("stock")
    if sku not in products:
        raise not_found("This product")
    if not products[sku].on_sale or stock[sku].available < call.body.quantity:
        raise Problem(409, "It is not sold, or there are not as many.")
    own = _own(call)
    own.lines[sku] = call.body.quantity
    own.version += 1
    return show_basket(call)


def _delete_item(call: Call) -> Basket:
    own = _own(call)
    if own.lines.pop(call.path["sku"], None) is not None:
        own.version += 1
    return show_basket(call)


def _empty(call: Call) -> None:
    own = _own(call)
    own.lines.clear()
    own.version += 1


def _clear(data: PlatformData, placed: OrderPlaced, trace_id: str) -> None:
    own: _Basket = data.books[SERVICE].table("baskets")[placed.user_id]
    for line in placed.lines:
        left = own.lines.get(line.sku, 0) - line.quantity
        if left > 0:
            own.lines[line.sku] = left
        else:
            own.lines.pop(line.sku, None)
    own.version += 1
    data.emit(SERVICE, "basket.cleared", BasketCleared(placed.order_id, placed.basket_id), trace_id)
