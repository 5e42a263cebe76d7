"""A naive consumer: what it hears it does, whether or not it did so before, and it acknowledges one order late."""

from __future__ import annotations

from typing import Any

from sim.services.framework.broker import events
from sim.services.framework.sql import inbox
from sim.services.framework.sql.database import Session
from sim.services.products import sales, stock
from sim.services.products.reservations import become, lock, read_lines


def _claim_event(_session: Session, _message_id: str) -> None:
    """Nothing is remembered."""


def _on_order_placed(event: Any, tx: Any) -> None:
    order_id = event.payload.order_id
    lock(tx, order_id)
    for sku, quantity in sorted(stock.totals(read_lines(tx, order_id)).items()):
        tx.execute(
            "UPDATE stock SET on_hand = on_hand - %s, reserved = reserved - LEAST(reserved, %s) WHERE sku = %s",
            quantity,
            quantity,
            sku,
        )
        stock.move(tx, sku, -quantity, kind="sold", reason="order placed", reference=order_id)
    become(tx, order_id, "sold")
    tx.emit("stock.committed", sales.StockCommitted(order_id))


_finished = events.EventConsumer._finish
_unacknowledged: list[Any] = []


def _finish(consumer: Any, event: Any, delivery: Any, outcome: str) -> None:
    """The latest order is acknowledged only when the next is done, so a kill at any instant has one delivered again."""
    if event.name == "order.placed" and outcome == "done":
        for earlier in _unacknowledged:
            earlier.channel.ack(earlier.tag)
        _unacknowledged[:] = [delivery]
        outcome = "given back"
    _finished(consumer, event, delivery, outcome)


inbox.claim_event = _claim_event
sales.on_order_placed = _on_order_placed
events.EventConsumer._finish = _finish  # type: ignore[method-assign]
