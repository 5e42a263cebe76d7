"""Handlers for order events: a placed order sells its reserved stock, a cancelled one returns it, in any order."""

from __future__ import annotations

from sim.services.contract.events import OrderCancelled, OrderPlaced, PricedLine, StockCommitted, StockRefused
from sim.services.framework.service import Event, Transaction
from sim.services.products import stock
from sim.services.products.reservations import become, lock, read_lines, write_lines


def on_order_placed(event: Event, tx: Transaction) -> None:
    """Sell the reserved stock. If the reservation has expired, use free stock, or refuse the order if there is none."""
    order: OrderPlaced = event.payload
    match lock(tx, order.order_id)["state"]:
        case "held":
            stock.sell_held(tx, stock.totals(read_lines(tx, order.order_id)), order.order_id)
            become(tx, order.order_id, "sold")
            tx.emit("stock.committed", StockCommitted(order.order_id))
        case "new" | "released" | "expired":
            _sell_late(event, tx, order)
        case _:  # already sold, or the order was refused or cancelled
            pass


def on_order_cancelled(event: Event, tx: Transaction) -> None:
    """Return the order's stock. An order that has not arrived yet is recorded as cancelled."""
    order: OrderCancelled = event.payload
    state = lock(tx, order.order_id)["state"]
    if state in {"held", "sold"}:
        quantities = stock.totals(read_lines(tx, order.order_id))
        if state == "held":
            stock.give_back(tx, quantities)
        else:
            stock.restock(tx, quantities, order.order_id, f"order cancelled: {order.reason}")
        stock.outdate(tx, event.context, quantities)
    become(tx, order.order_id, "cancelled")


def _sell_late(event: Event, tx: Transaction, order: OrderPlaced) -> None:
    quantities = stock.totals(order.lines)
    unknown = [sku for sku in quantities if not tx.row("SELECT sku FROM products WHERE sku = %s", sku)]
    if unknown:
        _refuse(tx, order.order_id, f"no such product: {', '.join(unknown)}")
        return
    priced = {line.sku: line for line in order.lines}
    write_lines(
        tx,
        order.order_id,
        [
            PricedLine(sku, priced[sku].name, quantity, priced[sku].unit_price_cents)
            for sku, quantity in quantities.items()
        ],
    )
    shortages = stock.sell_free(tx, quantities, order.order_id)
    if shortages:
        _refuse(tx, order.order_id, f"sold out meanwhile: {', '.join(shortage.sku for shortage in shortages)}")
        return
    become(tx, order.order_id, "sold")
    stock.outdate(tx, event.context, {sku: -quantity for sku, quantity in quantities.items()})
    tx.emit("stock.committed", StockCommitted(order.order_id))


def _refuse(tx: Transaction, order_id: str, reason: str) -> None:
    become(tx, order_id, "refused")
    tx.emit("stock.refused", StockRefused(order_id, reason))
