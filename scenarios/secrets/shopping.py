"""Customers who buy while credentials are rotated or the secrets store is down."""

from __future__ import annotations

import base64
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.errors import Refused, Unreachable
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply

from ..platform.buying import Crowd, buying
from ..platform.selling import Sale, done, until
from ..platform.shoppers import Shopper, enrol
from .checks.purchases import BASKET, ENOUGH_ORDERS, IMAGE

_SHOPPERS = 3
_STOCK = 20_000
_PAUSE_S = 0.1
_EMPTIED_S = 20.0
_ORDERS_S = 60.0
_SETTLED_S = 90.0
_PNG_SIGNATURE = b"\x89PNG\r\n\x1a\n"


class _RecordedSale(Sale):
    """Also records a basket that cannot be filled: that customer never reaches the checkout."""

    def fill(self, shopper: Shopper) -> None:
        try:
            super().fill(shopper)
        except (Refused, Unreachable) as error:
            status = int(error.code) if isinstance(error, Refused) else 0
            self.context.record(ops.SHOP_REQUEST, BASKET, Outcome.FAILED, actor=shopper.user_id, status=status)
            raise

    def check_out(self, shopper: Shopper, address_id: str, call: str, *, settles: bool = False) -> HttpReply:
        """After an order the customer waits until the basket is emptied.

        Ordering it again would reserve stock before being refused. The orders service gives that back only if it can
        within a second, so a slow moment would leave a reservation that no failed checkout explains.
        """
        reply = super().check_out(shopper, address_id, call, settles=settles)
        if reply.accepted:
            until(self.context, lambda: _has_empty_basket(shopper), _EMPTIED_S, _PAUSE_S)
        return reply


def _has_empty_basket(shopper: Shopper) -> bool:
    reply = shopper.ask("GET", "/api/baskets/current")
    return reply.accepted and not done(reply)["lines"]


@dataclass(frozen=True, slots=True)
class Shop:
    """A sale in progress."""

    sale: Sale
    crowd: Crowd

    def wait_for_orders(self) -> None:
        """Wait for some more accepted orders. If they do not come, the check finds too few."""
        wanted = self.crowd.accepted + ENOUGH_ORDERS + _SHOPPERS  # each customer may have one under way
        until(self.sale.context, lambda: self.crowd.accepted >= wanted, _ORDERS_S)

    def upload_image(self) -> None:
        """Replace the product's image. The content is random, because an unchanged image is not written."""
        context = self.sale.context
        content = base64.b64encode(_PNG_SIGNATURE + context.rng.randbytes(16)).decode()
        path = f"/api/products/{self.sale.sku}/images/front"
        reply = self.sale.staff.ask("PUT", path, {"content_type": "image/png", "content": content})
        context.record(ops.SHOP_REQUEST, IMAGE, reply.outcome, status=reply.status)


@contextmanager
def shopping(context: ScenarioContext) -> Iterator[Shop]:
    """Customers buy until the block ends; then the resulting orders, deliveries and stock are recorded."""
    sale = _RecordedSale.of(context, _STOCK)
    shoppers = [enrol(context) for _ in range(_SHOPPERS)]
    people = [(shopper, sale.equip(shopper)) for shopper in shoppers]
    with buying(sale, people, _PAUSE_S) as crowd:
        yield Shop(sale, crowd)
    sale.see_ledger(shoppers, _SETTLED_S)
    sale.withdraw()
