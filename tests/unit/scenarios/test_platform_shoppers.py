"""Shoppers whose token expires sign in again, unless the scenario tests that they are refused."""

from __future__ import annotations

import json
from typing import Any, cast

from sim.scenarios.platform.shoppers import LOGIN, ShopLogin, Shopper

from sim.servers.protocols.http_protocol import HttpGateway, HttpReply


class _Gateway:
    """Accepts one token, which a sign-in returns unless the gateway is ``closed``."""

    def __init__(self, *, closed: bool = False) -> None:
        self.accepted = "second"
        self.closed = closed
        self.requests: list[tuple[str, str]] = []

    def request(self, _method: str, path: str, *, token: str = "", **_options: Any) -> HttpReply:
        self.requests.append((path, token))
        if path == LOGIN:
            return HttpReply(503 if self.closed else 201, 0.0, body=json.dumps({"access_token": "second"}).encode())
        return HttpReply(200 if token == self.accepted else 401, 0.0)


def _shopper(gateway: _Gateway, *, stays: bool) -> Shopper:
    login = ShopLogin("shopper@example.com", "a password")
    return Shopper(cast("HttpGateway", gateway), login, "198.18.0.1", "u-1", "first", stays)


def test_staying_shopper_signs_in_again_after_a_401_and_repeats_the_request() -> None:
    gateway = _Gateway()
    shopper = _shopper(gateway, stays=True)
    assert shopper.ask("GET", "/api/orders").status == 200
    assert shopper.ask("GET", "/api/orders").status == 200
    assert gateway.requests == [
        ("/api/orders", "first"),
        (LOGIN, ""),
        ("/api/orders", "second"),
        ("/api/orders", "second"),
    ]


def test_staying_shopper_who_cannot_sign_in_again_gets_the_first_401() -> None:
    assert _shopper(_Gateway(closed=True), stays=True).ask("GET", "/api/orders").status == 401


def test_shopper_who_does_not_stay_gets_the_401() -> None:
    """Isolation scenarios prove in this way that expired tokens are refused."""
    gateway = _Gateway()
    assert _shopper(gateway, stays=False).ask("GET", "/api/orders").status == 401
    assert gateway.requests == [("/api/orders", "first")]
