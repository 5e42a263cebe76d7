"""Read-only requests for a service, which can be repeated any number of times; from the routes in its contract."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from urllib.parse import quote

from sim.documented.load.people import client_address
from sim.documented.seeding.client import ShopClient
from sim.documented.seeding.fill import fill, password_of
from sim.documented.seeding.gateway_adapter import GatewayAdapter
from sim.documented.seeding.generate import generate
from sim.errors import Unreachable
from sim.scenario import ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from sim.services.contract.route import PUBLIC, SIGNED_IN, Route
from sim.services.gateway.published import own_routes

_PRODUCTS = 12
_SHOP_SEED = 1
_CUSTOMERS = 4
"""The gateway limits the request rate per customer. Four of them may send more than one connection can in sequence."""
_NAME = "Comparing Shopper"
_STOCKED = ("products", "questions", "websites")
_CONFLICT = 409
_OFFSET = 131  # keeps these client addresses apart from those of other load generators


@dataclass(frozen=True, slots=True)
class ProbeRequest:
    """A GET request. ``signed_in``: as a customer. ``neighbour``: sent to another service for comparison."""

    service: str
    route: str
    path: str
    signed_in: bool = False
    neighbour: bool = False


@dataclass(frozen=True, slots=True)
class RequestSender:
    """Sends requests through the gateway, each with another client address, to stay below the rate limits."""

    context: ScenarioContext
    tokens: tuple[str, ...]

    def send(self, ask: ProbeRequest, number: int) -> HttpReply:
        token = self.tokens[number % len(self.tokens)] if ask.signed_in else ""
        headers = {"X-Forwarded-For": client_address(number, _OFFSET)}
        return self.context.servers.gateway().request("GET", ask.path, token=token, headers=headers)


def read_requests_for(
    context: ScenarioContext, services: tuple[str, ...]
) -> tuple[tuple[ProbeRequest, ...], RequestSender]:
    """The list routes of these services and one detail page for each; test data and customers are created if missing.

    A service without such a route for customers gets ping requests. Without the auth service there are no customers,
    and no test data is created. Raises Refused or Unreachable if the preparation fails.
    """
    routes = {key: _routes(key) for key in services}
    signs_in = any(route.access == SIGNED_IN for each in routes.values() for route in each)
    sender = RequestSender(context, _prepare(context, services, signs_in=signs_in))
    found: list[ProbeRequest] = []
    for key in services:
        own = list(_requests_of(sender, key, routes[key]))
        found += own or [replace(ping_of(key), neighbour=False)]
    return tuple(found), sender


def _prepare(context: ScenarioContext, services: tuple[str, ...], *, signs_in: bool) -> tuple[str, ...]:
    """Create missing test data; returns customers' tokens if ``signs_in``."""
    try:
        email, password = context.administrator()
    except Unreachable:
        return ()
    shop_client = GatewayAdapter(context.servers.gateway(), context.clock, context.rng)
    _stock_up(shop_client, email, password, services)
    return _tokens(shop_client, password) if signs_in else ()


def ping_of(key: str) -> ProbeRequest:
    """A ping request to another service, which it answers without calling anything else."""
    return ProbeRequest(key, f"{key}.ping", f"/api/{key}/ping", neighbour=True)


def _routes(key: str) -> tuple[Route, ...]:
    return tuple(r for r in own_routes(key) if r.method == "GET" and r.access in {PUBLIC, SIGNED_IN})


def _requests_of(sender: RequestSender, key: str, routes: tuple[Route, ...]) -> Iterator[ProbeRequest]:
    """The list routes, and the detail page of each list's first entry: ``/{sku}`` with the entry's ``sku``."""
    for route in routes:
        signed_in = route.access == SIGNED_IN
        ask = ProbeRequest(key, route.name, f"/api/{key}{route.path}", signed_in)
        if signed_in and not sender.tokens:
            continue
        if not route.parameters:
            yield ask
        elif route.path == f"/{{{route.parameters[0]}}}":
            name = _first(sender, replace(ask, path=f"/api/{key}"), route.parameters[0])
            if name:
                yield replace(ask, path=f"/api/{key}/{quote(name, safe='')}")


def _first(sender: RequestSender, listed: ProbeRequest, parameter: str) -> str:
    document = sender.send(listed, 0).document()
    items = document.get("items") if isinstance(document, dict) else None
    return str(items[0].get(parameter, "")) if items and isinstance(items[0], dict) else ""


def _stock_up(shop_client: GatewayAdapter, email: str, password: str, services: tuple[str, ...]) -> None:
    """Create products, questions and websites for the given services, unless they already have some."""
    if all(_has_items(shop_client, key) for key in services if key in _STOCKED):
        return
    shop = generate(_SHOP_SEED, _PRODUCTS)
    wanted = replace(
        shop,
        categories=shop.categories if "products" in services else (),
        products=shop.products if "products" in services else (),
        questions=shop.questions if "questions" in services else (),
        sites=shop.sites if "websites" in services else (),
        templates=(),
        customers=(),
    )
    fill(shop_client, email, password, wanted, lambda *_: None)


def _has_items(shop_client: ShopClient, key: str) -> bool:
    return bool(shop_client.call("GET", f"/api/{key}", query={"limit": 1}).document["items"])


def _tokens(shop_client: GatewayAdapter, administrator_password: str) -> tuple[str, ...]:
    """Sign in this stack's test customers. They are the same in every run, because registration is slow."""
    tokens = []
    for number in range(_CUSTOMERS):
        email = f"compare-{number}@example.com"
        account = {"email": email, "password": password_of(administrator_password, email)}
        shop_client.call("POST", "/api/auth/register", body={**account, "name": _NAME}, allowed=(_CONFLICT,))
        tokens.append(str(shop_client.call("POST", "/api/auth/login", body=account).document["access_token"]))
    return tuple(tokens)
