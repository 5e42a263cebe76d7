"""Baskets in the database. Each has one row, which is the lock for its lines, and a version that counts changes.

The basket's id is derived from the user's. It is therefore known before the basket exists, and any call can create the
row without waiting for a lock on an index.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final
from uuid import UUID, uuid5

from sim.services.contract.events import PricedLine
from sim.services.contract.shop import Basket, Product
from sim.services.framework.service import Row, Transaction

_BASKETS: Final = UUID("5f0c4d2e-6c0d-5b0a-9a53-0d3c1f6f7b11")
_CONTENTS: Final = (
    "SELECT b.version, b.updated_at, l.sku, l.name, l.quantity, l.unit_price_cents"
    " FROM baskets b LEFT JOIN basket_lines l ON l.basket_id = b.basket_id WHERE b.basket_id = %s"
    " ORDER BY l.added_at, l.sku"
)
_CONTENTS_LOCKED: Final = f"{_CONTENTS} FOR UPDATE"


def basket_id_of(user_id: str) -> str:
    return str(uuid5(_BASKETS, user_id))


@dataclass(frozen=True, slots=True)
class State:
    """A basket and the time of its last change. Time and version together identify these contents."""

    basket: Basket
    changed_at: datetime | None


def head(tx: Transaction, basket_id: str) -> Row | None:
    """Version and time of the last change; None for a basket that was never used."""
    return tx.row("SELECT version, updated_at FROM baskets WHERE basket_id = %s", basket_id)


def read(tx: Transaction, basket_id: str, *, current: bool = False) -> State:
    """Read basket and lines in one statement, so that they are consistent at any isolation level.

    ``current`` is for a caller that holds the lock: it reads the latest committed state instead of the transaction's
    snapshot.
    """
    rows = tx.rows(_CONTENTS_LOCKED if current else _CONTENTS, basket_id)
    if not rows:
        return State(empty(basket_id), None)
    lines = tuple(
        PricedLine(row["sku"], row["name"], row["quantity"], row["unit_price_cents"])
        for row in rows
        if row["sku"] is not None
    )
    return State(priced(basket_id, rows[0]["version"], lines), rows[0]["updated_at"])


def empty(basket_id: str) -> Basket:
    return priced(basket_id, 0, ())


def priced(basket_id: str, version: int, lines: tuple[PricedLine, ...]) -> Basket:
    total_cents = sum(line.quantity * line.unit_price_cents for line in lines)
    return Basket(basket_id, version, lines, total_cents, "EUR")


def lock(tx: Transaction, user_id: str) -> str:
    """Lock the user's basket until the transaction ends, creating it if necessary; returns its id."""
    basket_id = basket_id_of(user_id)
    tx.execute(
        "INSERT INTO baskets (basket_id, user_id, created_at, updated_at)"
        " VALUES (%s, %s, UTC_TIMESTAMP(6), UTC_TIMESTAMP(6)) ON DUPLICATE KEY UPDATE version = version",
        basket_id,
        user_id,
    )
    tx.row("SELECT version FROM baskets WHERE basket_id = %s FOR UPDATE", basket_id)
    return basket_id


def lock_existing(tx: Transaction, basket_id: str) -> int | None:
    """Lock a basket and return its version; None when there is no such basket."""
    row = tx.row("SELECT version FROM baskets WHERE basket_id = %s FOR UPDATE", basket_id)
    return int(row["version"]) if row else None


def quantities(tx: Transaction, basket_id: str) -> dict[str, int]:
    """SKU → quantity, latest committed state."""
    rows = tx.rows("SELECT sku, quantity FROM basket_lines WHERE basket_id = %s FOR UPDATE", basket_id)
    return {row["sku"]: row["quantity"] for row in rows}


def put(tx: Transaction, basket_id: str, product: Product, quantity: int) -> bool:
    """Set a line's quantity, and its price unless a newer one is known. Returns whether anything changed."""
    before = tx.row("SELECT * FROM basket_lines WHERE basket_id = %s AND sku = %s FOR UPDATE", basket_id, product.sku)
    if before is None:
        tx.execute(
            "INSERT INTO basket_lines (basket_id, sku, quantity, name, unit_price_cents, product_version, added_at)"
            " VALUES (%s, %s, %s, %s, %s, %s, UTC_TIMESTAMP(6))",
            basket_id,
            product.sku,
            quantity,
            product.name,
            product.unit_price_cents,
            product.version,
        )
        return True
    news = product.version > before["product_version"]
    if before["quantity"] == quantity and not news:
        return False
    tx.execute(
        "UPDATE basket_lines SET quantity = %s, name = %s, unit_price_cents = %s, product_version = %s"
        " WHERE basket_id = %s AND sku = %s",
        quantity,
        product.name if news else before["name"],
        product.unit_price_cents if news else before["unit_price_cents"],
        product.version if news else before["product_version"],
        basket_id,
        product.sku,
    )
    return True


def remove(tx: Transaction, basket_id: str, skus: Iterable[str]) -> bool:
    """Remove lines; returns whether there were any."""
    deleted = [
        tx.execute("DELETE FROM basket_lines WHERE basket_id = %s AND sku = %s", basket_id, sku) for sku in sorted(skus)
    ]
    return any(deleted)


def subtract(tx: Transaction, basket_id: str, bought: Mapping[str, int]) -> bool:
    """Subtract these quantities; returns whether anything changed."""
    there = quantities(tx, basket_id)
    gone = [sku for sku in there if bought.get(sku, 0) >= there[sku]]
    fewer = {sku: there[sku] - bought[sku] for sku in there if 0 < bought.get(sku, 0) < there[sku]}
    remove(tx, basket_id, gone)
    for sku, left in sorted(fewer.items()):
        tx.execute("UPDATE basket_lines SET quantity = %s WHERE basket_id = %s AND sku = %s", left, basket_id, sku)
    return bool(gone or fewer)


def count_change(tx: Transaction, basket_ids: Sequence[str]) -> None:
    """Increment the version of these baskets."""
    for basket_id in basket_ids:
        tx.execute(
            "UPDATE baskets SET version = version + 1, updated_at = UTC_TIMESTAMP(6) WHERE basket_id = %s", basket_id
        )
