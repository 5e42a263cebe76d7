"""Prepares a load test through the gateway: registers customers, logs them in, and reads the catalogue."""

from __future__ import annotations

import random
import secrets
from collections.abc import Callable, Mapping
from typing import Any

from sim.clock import Clock
from sim.documented.load.journeys import JOURNEYS, Journey, sources_of
from sim.documented.load.people import Catalogue, Customer, People, client_address
from sim.documented.servers.gateway.shop_answers import (
    KEPT_ADDRESS,
    PRODUCTS,
    SIGNED_IN,
    SLUGS,
    Answer,
    Expected,
    read_answer,
)
from sim.errors import Refused, Unreachable
from sim.servers.protocols.http_protocol import HttpGateway, HttpReply
from sim.support.waiting import poll

_RETRY_FOR_S = 30.0
_PAUSE_S = 0.25
_TEMPORARY = frozenset({0, 429, 502, 503, 504})
_PAGE = 100
_WORDS = 40
_ADDRESS = {"line1": "12 rue de la Paix", "postal_code": "75002", "city": "Paris", "country": "FR"}
_OFFSET = 97  # Keeps these client addresses distinct from those of any worker.


def enrol(
    gateway: HttpGateway,
    clock: Clock,
    rng: random.Random,
    customers: int,
    progress: Callable[[int, int], None] = lambda _done, _of: None,
    *,
    journeys: Mapping[str, Journey] = JOURNEYS,
) -> People:
    """Asks only for what the ``journeys`` use.

    Raises Refused or Unreachable when the platform does not accept customers, or has nothing to buy.
    """
    client = _SetupClient(gateway, clock, rng)
    sources = {key for journey in journeys.values() for request in journey.asks for key in sources_of(request)}
    catalogue = _read_catalogue(client) if "products" in sources else Catalogue((), (), ())
    people: list[Customer] = []
    for number in range(customers):
        progress(number, customers)
        people.append(_customer(client, with_address="addresses" in sources))
    return People(catalogue, tuple(people))


class _SetupClient:
    """Sends requests one at a time, each from another client address, and retries temporary errors."""

    def __init__(self, gateway: HttpGateway, clock: Clock, rng: random.Random) -> None:
        self._gateway = gateway
        self._clock = clock
        self._rng = rng

    def new_email(self) -> str:
        return f"load-{self._rng.getrandbits(64):016x}@example.com"

    def read(
        self,
        method: str,
        path: str,
        expected: Expected[Answer],
        body: Mapping[str, Any] | None = None,
        token: str = "",
    ) -> Answer:
        """Raises Refused for a response that does not follow the contract."""
        return read_answer(self._gateway.name, f"{method} {path}", self.ask(method, path, body, token), expected)

    def ask(self, method: str, path: str, body: Mapping[str, Any] | None = None, token: str = "") -> HttpReply:
        def send() -> HttpReply:
            address = client_address(self._rng.randrange(2**16), _OFFSET)
            return self._gateway.request(method, path, json=body, token=token, headers={"X-Forwarded-For": address})

        reply = poll(
            send, self._clock, deadline_s=_RETRY_FOR_S, satisfied=lambda r: r.status not in _TEMPORARY, poll_s=_PAUSE_S
        )
        if not reply.accepted:
            raise _error_of(method, path, reply)
        return reply


def _error_of(method: str, path: str, reply: HttpReply) -> Exception:
    if not reply.answered:
        return Unreachable(f"{method} {path} got no answer from the gateway.", evidence=reply.message)
    return Refused(
        f"The gateway answered {reply.status} to {method} {path}.",
        str(reply.status),
        evidence=reply.body[:200].decode(errors="replace"),
    )


def _read_catalogue(client: _SetupClient) -> Catalogue:
    """Products with the largest stock come first, because the first ones sell most."""
    products = client.read("GET", f"/api/products?limit={_PAGE}", PRODUCTS).items
    categories = client.read("GET", "/api/products/categories", SLUGS).items
    stocked = sorted(products, key=lambda p: -p.available)
    if not stocked:
        raise Refused("The catalogue is empty.", "empty", next_step="sim seed")
    for_sale = [p for p in stocked if p.available > 0] or stocked
    words = dict.fromkeys(word for p in stocked for word in p.name.split() if word.isalpha() and len(word) > 3)
    return Catalogue(tuple(p.sku for p in for_sale), tuple(c.slug for c in categories), tuple(words)[:_WORDS])


def _customer(client: _SetupClient, *, with_address: bool) -> Customer:
    email, password = client.new_email(), secrets.token_urlsafe(18)
    client.ask("POST", "/api/auth/register", {"email": email, "password": password, "name": "Load Shopper"})
    token = client.read("POST", "/api/auth/login", SIGNED_IN, {"email": email, "password": password}).access_token
    if not with_address:
        return Customer(email, password, token)
    address = client.read("POST", "/api/addresses", KEPT_ADDRESS, {"recipient": "Load Shopper", **_ADDRESS}, token)
    return Customer(email, password, token, address.address_id)
