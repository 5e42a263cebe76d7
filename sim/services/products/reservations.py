"""Stock reservations for orders: all lines or none, once per order, for a limited time.

A reservation is ``held``, then ``sold`` by its order, ``released`` by the caller, or ``expired``. ``refused`` and
``cancelled`` mark orders that will never take stock; they may be recorded before or after the reservation itself. Locks
are always taken in the same order: the reservation, its lines, then the stock rows by SKU.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Final

from sim.services.contract.events import PricedLine
from sim.services.contract.problem import Problem
from sim.services.contract.shop import Reservation, ReserveStock
from sim.services.framework.service import Call, Context, Reply, Row, Transaction
from sim.services.products import stock
from sim.services.products.api import is_sku
from sim.services.products.stock import Shortage

_EXPIRED_AT_ONCE: Final = 200


def reserve(call: Call) -> Reply:
    wanted: ReserveStock = call.body
    _validate_lines(wanted)
    quantities = stock.totals(wanted.lines)
    with call.context.transaction() as tx:
        goods = _goods(tx, quantities)
        # When many customers want the last items, most are refused here, without a lock.
        if not tx.row("SELECT state FROM reservations WHERE reservation_id = %s", wanted.reservation_id):
            _refuse_shortages(_seen_shortages(goods, quantities))
        match lock(tx, wanted.reservation_id)["state"]:
            case "held" | "sold" as state:
                reservation = _again(tx, wanted, quantities, prolong=state == "held")
            case "refused" | "cancelled" as state:
                raise Problem(409, f"The order of this reservation is {state}.")
            case _:
                reservation = _hold(tx, wanted, quantities, goods)
                stock.outdate(tx, call.context, {sku: -quantity for sku, quantity in quantities.items()})
        return tx.answer(reservation, 201)


def release(call: Call) -> Reply:
    reservation_id = call.path["reservation_id"]
    with call.context.transaction() as tx:
        row = tx.row("SELECT state FROM reservations WHERE reservation_id = %s FOR UPDATE", reservation_id)
        if row and row["state"] == "held":
            _let_go(tx, call.context, reservation_id, "released")
        return tx.answer(None, 204)


def expire(context: Context) -> None:
    """Release expired reservations, each in its own transaction, so that two replicas can share the work."""
    with context.transaction() as tx:
        lapsed = tx.rows(
            "SELECT reservation_id FROM reservations WHERE state = 'held' AND expires_at <= UTC_TIMESTAMP(6)"
            " ORDER BY expires_at LIMIT %s",
            _EXPIRED_AT_ONCE,
        )
    for row in lapsed:
        with context.transaction() as tx:
            still = tx.row(
                "SELECT reservation_id FROM reservations WHERE reservation_id = %s AND state = 'held'"
                " AND expires_at <= UTC_TIMESTAMP(6) FOR UPDATE SKIP LOCKED",
                row["reservation_id"],
            )
            if still:
                _let_go(tx, context, row["reservation_id"], "expired")


def lock(tx: Transaction, reservation_id: str) -> Row:
    """Lock the reservation's row until the transaction ends, creating it (state ``new``) if necessary."""
    tx.execute(
        "INSERT INTO reservations (reservation_id, state, expires_at, updated_at)"
        " VALUES (%s, 'new', UTC_TIMESTAMP(6), UTC_TIMESTAMP(6))"
        " ON DUPLICATE KEY UPDATE updated_at = UTC_TIMESTAMP(6)",
        reservation_id,
    )
    return _row(tx, reservation_id)


def become(tx: Transaction, reservation_id: str, state: str) -> None:
    tx.execute(
        "UPDATE reservations SET state = %s, updated_at = UTC_TIMESTAMP(6) WHERE reservation_id = %s",
        state,
        reservation_id,
    )


def write_lines(tx: Transaction, reservation_id: str, lines: Sequence[PricedLine]) -> None:
    """Replace the reservation's lines."""
    tx.execute("DELETE FROM reservation_lines WHERE reservation_id = %s", reservation_id)
    for line in lines:
        tx.execute(
            "INSERT INTO reservation_lines (reservation_id, sku, quantity, name, unit_price_cents)"
            " VALUES (%s, %s, %s, %s, %s)",
            reservation_id,
            line.sku,
            line.quantity,
            line.name,
            line.unit_price_cents,
        )


def read_lines(tx: Transaction, reservation_id: str) -> tuple[PricedLine, ...]:
    """The latest committed lines, not the transaction's snapshot."""
    rows = tx.rows(
        "SELECT sku, name, quantity, unit_price_cents FROM reservation_lines WHERE reservation_id = %s"
        " ORDER BY sku FOR UPDATE",
        reservation_id,
    )
    return tuple(PricedLine(row["sku"], row["name"], row["quantity"], row["unit_price_cents"]) for row in rows)


def _let_go(tx: Transaction, context: Context, reservation_id: str, state: str) -> None:
    held = stock.totals(read_lines(tx, reservation_id))
    stock.give_back(tx, held)
    become(tx, reservation_id, state)
    stock.outdate(tx, context, held)


def _again(tx: Transaction, wanted: ReserveStock, quantities: Mapping[str, int], *, prolong: bool) -> Reservation:
    """Repeat the answer to a repeated request; extend the reservation if its time is over but it is still held."""
    lines = read_lines(tx, wanted.reservation_id)
    if stock.totals(lines) != quantities:
        raise Problem(409, "This reservation holds something else.")
    if prolong:
        tx.execute(
            "UPDATE reservations SET expires_at = UTC_TIMESTAMP(6) + INTERVAL %s SECOND"
            " WHERE reservation_id = %s AND expires_at <= UTC_TIMESTAMP(6)",
            wanted.keep_s,
            wanted.reservation_id,
        )
    return Reservation(wanted.reservation_id, lines, "EUR", _expiry(tx, wanted.reservation_id))


def _hold(
    tx: Transaction, wanted: ReserveStock, quantities: Mapping[str, int], goods: Mapping[str, Row]
) -> Reservation:
    """Writes the lines before it locks the stock rows, which other transactions wait for."""
    _refuse_shortages(_seen_shortages(goods, quantities, counted=False))
    tx.execute(
        "UPDATE reservations SET state = 'held', updated_at = UTC_TIMESTAMP(6),"
        " expires_at = UTC_TIMESTAMP(6) + INTERVAL %s SECOND WHERE reservation_id = %s",
        wanted.keep_s,
        wanted.reservation_id,
    )
    lines = tuple(
        PricedLine(sku, goods[sku]["name"], quantity, goods[sku]["unit_price_cents"])
        for sku, quantity in quantities.items()
    )
    write_lines(tx, wanted.reservation_id, lines)
    _refuse_shortages(stock.hold(tx, quantities))
    return Reservation(wanted.reservation_id, lines, "EUR", _expiry(tx, wanted.reservation_id))


def _expiry(tx: Transaction, reservation_id: str) -> str:
    expires_at: datetime = _row(tx, reservation_id)["expires_at"]
    return f"{expires_at.isoformat()}Z"


def _row(tx: Transaction, reservation_id: str) -> Row:
    row = tx.row("SELECT state, expires_at FROM reservations WHERE reservation_id = %s FOR UPDATE", reservation_id)
    if row is None:
        raise LookupError(f"reservation {reservation_id} vanished under its lock")
    return row


def _goods(tx: Transaction, quantities: Mapping[str, int]) -> dict[str, Row]:
    marks = ", ".join(["%s"] * len(quantities))
    rows = tx.rows(
        "SELECT p.sku, p.name, p.unit_price_cents, p.on_sale, s.on_hand - s.reserved AS available"  # noqa: S608 - placeholders only
        f" FROM products p JOIN stock s ON s.sku = p.sku WHERE p.sku IN ({marks})",
        *quantities,
    )
    return {row["sku"]: row for row in rows}


def _seen_shortages(
    goods: Mapping[str, Row], quantities: Mapping[str, int], *, counted: bool = True
) -> tuple[Shortage, ...]:
    found = []
    for sku, quantity in quantities.items():
        row = goods.get(sku)
        if row is None:
            found.append(Shortage(sku, quantity, 0, "unknown"))
        elif not row["on_sale"]:
            found.append(Shortage(sku, quantity, 0, "off-sale"))
        elif counted and row["available"] < quantity:
            found.append(Shortage(sku, quantity, row["available"]))
    return tuple(found)


def _refuse_shortages(shortages: Sequence[Shortage]) -> None:
    if shortages:
        raise Problem(
            409,
            "There is not enough of " + ", ".join(shortage.sku for shortage in shortages) + ".",
            shortages=[shortage.document() for shortage in shortages],
        )


def _validate_lines(wanted: ReserveStock) -> None:
    """Check what the contract's types do not, since any client with access to the queue can send a request."""
    for line in wanted.lines:
        if not is_sku(line.sku) or not 1 <= line.quantity <= 999:
            raise Problem(422, "A line names a SKU and 1 to 999 of it.")
