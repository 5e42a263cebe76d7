"""All changes of stock. Rows are locked in the order of their SKUs, which prevents deadlocks.

Each change is one conditional UPDATE, which locks, checks and changes the row at once; the table's constraints are a
second safeguard.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from sim.services.contract.events import Line, PricedLine
from sim.services.framework.service import Context, Transaction
from sim.services.products import catalogue_cache

MOST_ON_HAND: Final = 1_000_000_000
_AVAILABLE: Final = "SELECT on_hand - reserved AS available FROM stock WHERE sku = %s"
_AVAILABLE_LOCKED: Final = f"{_AVAILABLE} FOR UPDATE"


@dataclass(frozen=True, slots=True)
class Shortage:
    """``reason`` is ``unknown``, ``off-sale`` or ``short``."""

    sku: str
    requested: int
    available: int
    reason: str = "short"

    def document(self) -> dict[str, Any]:
        return {"sku": self.sku, "requested": self.requested, "available": self.available, "reason": self.reason}


def totals(lines: Iterable[Line | PricedLine]) -> dict[str, int]:
    """SKU → quantity, in locking order; several lines with the same product are added up."""
    found: dict[str, int] = {}
    for line in lines:
        found[line.sku] = found.get(line.sku, 0) + line.quantity
    return dict(sorted(found.items()))


def hold(tx: Transaction, wanted: Mapping[str, int]) -> tuple[Shortage, ...]:
    """Reserve stock. The caller must roll back if any shortage is returned."""
    held = "UPDATE stock SET reserved = reserved + %s WHERE sku = %s AND on_hand - reserved >= %s"
    missing = [sku for sku, quantity in sorted(wanted.items()) if not tx.execute(held, quantity, sku, quantity)]
    return tuple(Shortage(sku, wanted[sku], available(tx, sku)) for sku in missing)


def give_back(tx: Transaction, held: Mapping[str, int]) -> None:
    """Release reserved stock."""
    for sku, quantity in sorted(held.items()):
        tx.execute("UPDATE stock SET reserved = reserved - %s WHERE sku = %s", quantity, sku)


def sell_held(tx: Transaction, held: Mapping[str, int], order_id: str) -> None:
    """Sell reserved stock."""
    for sku, quantity in sorted(held.items()):
        tx.execute(
            "UPDATE stock SET on_hand = on_hand - %s, reserved = reserved - %s WHERE sku = %s", quantity, quantity, sku
        )
        move(tx, sku, -quantity, kind="sold", reason="order placed", reference=order_id)


def sell_free(tx: Transaction, wanted: Mapping[str, int], order_id: str) -> tuple[Shortage, ...]:
    """Sell unreserved stock: everything, or nothing if there is a shortage."""
    free = {sku: available(tx, sku, lock=True) for sku in sorted(wanted)}
    shortages = tuple(Shortage(sku, quantity, free[sku]) for sku, quantity in wanted.items() if free[sku] < quantity)
    if not shortages:
        for sku, quantity in sorted(wanted.items()):
            tx.execute("UPDATE stock SET on_hand = on_hand - %s WHERE sku = %s", quantity, sku)
            move(tx, sku, -quantity, kind="sold", reason="order placed, reservation lapsed", reference=order_id)
    return shortages


def restock(tx: Transaction, sold: Mapping[str, int], order_id: str, reason: str) -> None:
    """Return sold stock."""
    for sku, quantity in sorted(sold.items()):
        tx.execute("UPDATE stock SET on_hand = on_hand + %s WHERE sku = %s", quantity, sku)
        move(tx, sku, quantity, kind="returned", reason=reason, reference=order_id)


def adjust(tx: Transaction, sku: str, change: int, reason: str, user_id: str) -> bool:
    """Add or remove stock. False when less than the reserved quantity would remain, or the maximum be exceeded."""
    changed = tx.execute(
        "UPDATE stock SET on_hand = on_hand + %s WHERE sku = %s AND on_hand + %s BETWEEN reserved AND %s",
        change,
        sku,
        change,
        MOST_ON_HAND,
    )
    if changed:
        move(tx, sku, change, kind="adjusted", reason=reason, reference=user_id)
    return bool(changed)


def move(tx: Transaction, sku: str, quantity: int, *, kind: str, reason: str, reference: str) -> None:
    """Record a stock movement; the sum of all movements is the quantity on hand."""
    tx.execute(
        "INSERT INTO stock_movements (sku, quantity, kind, reason, reference, moved_at)"
        " VALUES (%s, %s, %s, %s, %s, UTC_TIMESTAMP(6))",
        sku,
        quantity,
        kind,
        reason[:200],
        reference[:64],
    )


def available(tx: Transaction, sku: str, *, lock: bool = False) -> int:
    """The quantity that can be reserved; ``lock`` keeps it unchanged until the transaction ends."""
    row = tx.row(_AVAILABLE_LOCKED if lock else _AVAILABLE, sku)
    return int(row["available"]) if row else 0


def outdate(tx: Transaction, context: Context, changes: Mapping[str, int]) -> None:
    """Invalidate cached products; cached lists only if availability changed, as they show nothing else of stock."""
    after = {sku: available(tx, sku) for sku in changes}
    crossed = any((after[sku] > 0) is not (after[sku] - change > 0) for sku, change in changes.items())
    catalogue_cache.outdate(context.cache, changes, lists=crossed)
