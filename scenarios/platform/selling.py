"""Sells a test product, then records all resulting orders, deliveries and stock movements."""

from __future__ import annotations

import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks.sales import AFTER, BEFORE
from sim.errors import Refused, Unreachable
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from sim.support.waiting import poll

from .shoppers import Shopper, administrator, patiently, sign_in

_POLL_S = 0.25
_PAGE = 100
_MAIL_STEPS = frozenset({"notify", "notify-cancellation"})
_OUR_FAULT = frozenset({"401", "429"})
"""An expired token and the rate limit say nothing about the data."""


@dataclass(slots=True)
class Sale:
    """``staff`` is the administrator, ``sku`` the product. Raises Refused or Unreachable if the set-up fails."""

    context: ScenarioContext
    staff: Shopper
    sku: str

    @classmethod
    def of(cls, context: ScenarioContext, items: int) -> Sale:
        """Create a product with ``items`` in stock, and record the stock."""
        staff = sign_in(context, administrator(context), stays=True)
        mark = f"{context.rng.getrandbits(48):012x}"
        sale = cls(context, staff, f"SIM-{mark.upper()}")
        slug = {"slug": f"sim-{mark}", "name": f"Sim {mark}"}
        sale.set_up(staff, "POST", "/api/products/categories", slug)
        draft = {"sku": sale.sku, "name": f"Sim {mark}", "category": f"sim-{mark}", "unit_price_cents": 1250}
        sale.set_up(staff, "POST", "/api/products", draft)
        sale.set_up(staff, "POST", f"/api/products/{sale.sku}/stock", {"change": items, "reason": "received"})
        sale.see_stock(BEFORE)
        return sale

    def set_up(self, shopper: Shopper, method: str, path: str, body: Any) -> Mapping[str, Any]:
        """A request that only prepares the sale. Its key lets it take effect once, however often it is sent."""
        key = uuid.uuid4().hex
        return done(patiently(self.context, f"{method} {path}", lambda: shopper.ask(method, path, body, key=key)))

    def equip(self, shopper: Shopper) -> str:
        """Put one item into the customer's basket and store a delivery address. Returns the address ID."""
        self.set_up(shopper, "PUT", f"/api/baskets/current/items/{self.sku}", {"quantity": 1})
        where = {"line1": "12 rue de la Paix", "postal_code": "75002", "city": "Paris", "country": "FR"}
        kept = self.set_up(shopper, "POST", "/api/addresses", {"recipient": "Sim Shopper", **where})
        return str(kept["address_id"])

    def fill(self, shopper: Shopper) -> None:
        done(shopper.ask("PUT", f"/api/baskets/current/items/{self.sku}", {"quantity": 1}))

    def check_out(self, shopper: Shopper, address_id: str, call: str, *, settles: bool = False) -> HttpReply:
        """Try one checkout and record its result. ``settles``: it asks again for one that had no clear answer."""
        reply = shopper.ask("POST", "/api/orders/checkout", {"address_id": address_id}, key=call, timeout_s=20.0)
        document = reply.document()
        self.context.record(
            ops.CHECKOUT,
            shopper.gateway.name,
            reply.outcome if reply.answered else Outcome.INDETERMINATE,
            actor=shopper.user_id,
            call=call,
            status=reply.status,
            order_id=str(document.get("order_id", "")) if isinstance(document, Mapping) else "",
            latency_s=round(reply.latency_s, 4),
            message=reply.message,
            settles=settles,
        )
        return reply

    def settle(self, shopper: Shopper, address_id: str, call: str) -> None:
        """Find out what became of a checkout without a clear answer: its key gives the first one's result."""
        self.context.record(ops.REPEAT, "a checkout", Outcome.OK, why="no clear answer")
        patiently(self.context, "a checkout", lambda: self.check_out(shopper, address_id, call, settles=True))

    def on_hand(self) -> int:
        return int(done(self.staff.ask("GET", f"/api/products/{self.sku}/stock?limit=1"))["on_hand"])

    def see_stock(self, phase: str) -> None:
        """Record the available and reserved stock, with all movements."""
        movements: list[Mapping[str, Any]] = []
        card: Mapping[str, Any] = {}
        after: str | None = ""
        while after is not None:
            path = f"/api/products/{self.sku}/stock?limit={_PAGE}" + (f"&after={after}" if after else "")
            card = done(self._get(self.staff, path))
            movements += [{k: m[k] for k in ("quantity", "kind", "reference")} for m in card["movements"]]
            after = card["next"]
        self.context.record(
            ops.STOCK,
            self.sku,
            Outcome.OK,
            phase=phase,
            on_hand=card["on_hand"],
            reserved=card["reserved"],
            movements=movements,
        )

    def see_ledger(self, shoppers: Sequence[Shopper], deadline_s: float) -> None:
        """Wait until all orders are settled or the deadline; then record orders, deliveries and the stock."""
        with self._reading(ops.ORDERS):
            kept = ("order_id", "state", "settled")
            items = [{name: item[name] for name in kept} for item in self._settled(shoppers, deadline_s)]
            self.context.record(ops.ORDERS, "orders", Outcome.OK, items=items)
        with self._reading(ops.DELIVERIES):
            deliveries = [item for s in shoppers for item in self._all(s, "/api/deliveries")]
            items = [{name: item[name] for name in ("order_id", "delivery_id", "state")} for item in deliveries]
            self.context.record(ops.DELIVERIES, "deliveries", Outcome.OK, items=items)
        with self._reading(ops.STOCK):
            self.see_stock(AFTER)

    @contextmanager
    def _reading(self, op: str) -> Iterator[None]:
        """Record that the platform does not give its data, which is its failure and not the rig's."""
        try:
            yield
        except (Refused, Unreachable) as error:
            if isinstance(error, Refused) and error.code in _OUR_FAULT:
                raise
            self.context.record(op, op, Outcome.FAILED, message=f"{error.what} {error.evidence}".strip())

    def withdraw(self) -> None:
        self.staff.ask("DELETE", f"/api/products/{self.sku}")

    def _settled(self, shoppers: Sequence[Shopper], deadline_s: float) -> list[Mapping[str, Any]]:
        started = {server.facts["service"] for server in self.context.plan.of_kind("service")}
        if "newsletters" in self.context.topology.services.keys() - started:
            return self._settled_but_for_mail(shoppers, deadline_s)
        return poll(
            lambda: [item for s in shoppers for item in self._all(s, "/api/orders")],
            self.context.clock,
            deadline_s=deadline_s,
            satisfied=lambda orders: all(item["settled"] for item in orders),
            poll_s=_POLL_S * 4,
        )

    def _settled_but_for_mail(self, shoppers: Sequence[Shopper], deadline_s: float) -> list[Mapping[str, Any]]:
        """An order waits for its e-mail for ever on a stack that has not started the service which sends it."""
        ends_s = self.context.clock.now_s() + deadline_s

        def is_finished(shopper: Shopper, order_id: str) -> bool:
            order = done(self._get(shopper, f"/api/orders/{order_id}"))
            pending = {step["step"] for step in order["steps"] if step["status"] == "pending"}
            return order["state"] != "placed" and pending <= _MAIL_STEPS

        for shopper in shoppers:
            for item in list(self._all(shopper, "/api/orders")):
                left_s = max(0.0, ends_s - self.context.clock.now_s())
                until(self.context, partial(is_finished, shopper, item["order_id"]), left_s, _POLL_S)
        return [item for shopper in shoppers for item in self._all(shopper, "/api/orders")]

    def _all(self, shopper: Shopper, path: str) -> Iterator[Mapping[str, Any]]:
        after: str | None = ""
        while after is not None:
            where = f"{path}?limit={_PAGE}" + (f"&after={after}" if after else "")
            page = done(self._get(shopper, where))
            yield from page["items"]
            after = page["next"]

    def _get(self, shopper: Shopper, path: str) -> HttpReply:
        return patiently(self.context, f"GET {path.partition('?')[0]}", lambda: shopper.ask("GET", path))


def done(reply: HttpReply) -> Mapping[str, Any]:
    """The JSON document of a response that must be 2xx. Raises Unreachable or Refused."""
    if not reply.answered:
        raise Unreachable("The gateway did not answer.", evidence=reply.message)
    document = reply.document()
    if not reply.accepted or not isinstance(document, Mapping):
        said = reply.body[:300].decode("utf-8", "replace")
        raise Refused(f"The gateway answered {reply.status}.", str(reply.status), evidence=said)
    return document


def until(context: ScenarioContext, condition: Callable[[], bool], deadline_s: float, poll_s: float = 0.05) -> bool:
    """Wait until the condition holds; False if the deadline passes first."""
    return poll(condition, context.clock, deadline_s=deadline_s, poll_s=poll_s)
