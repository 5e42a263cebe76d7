"""Simulated customers of the gateway; each has an account, a token and a client address (``X-Forwarded-For``)."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any

from sim.documented.repeating import repeat
from sim.errors import Refused, Unreachable
from sim.scenario import ScenarioContext
from sim.servers.protocols.http_protocol import HttpGateway, HttpReply

ADMIN = "admin"
REGISTER, LOGIN = "/api/auth/register", "/api/auth/login"
_PATIENCE_S, _PAUSE_S = 60.0, 1.0
_TEMPORARY = frozenset({429, 502, 503, 504})


@dataclass(frozen=True, slots=True)
class ShopLogin:
    """An e-mail address and a password: random for a customer, from the stack's settings for the administrator."""

    email: str
    password: str = field(repr=False)


@dataclass(slots=True)
class Shopper:
    """``address`` is the reported client address; ``user_id`` is the platform's identifier.

    With ``stays``, the customer signs in again when the token has expired (401), for runs that last longer than it.
    """

    gateway: HttpGateway
    login: ShopLogin
    address: str
    user_id: str = ""
    token: str = field(default="", repr=False)
    stays: bool = False

    def ask(
        self, method: str, path: str, body: Any = None, *, key: str = "", timeout_s: float = 10.0, **headers: str
    ) -> HttpReply:
        """Send one request; repeated requests with the same ``key`` count as one."""
        sent = {"X-Forwarded-For": self.address, **({"Idempotency-Key": key} if key else {}), **headers}
        reply = self.gateway.request(method, path, json=body, token=self.token, headers=sent, timeout_s=timeout_s)
        if self.stays and reply.status == HTTPStatus.UNAUTHORIZED and self._sign_in_again():
            reply = self.gateway.request(method, path, json=body, token=self.token, headers=sent, timeout_s=timeout_s)
        return reply

    def _sign_in_again(self) -> bool:
        """Get a new token; False if that fails."""
        sent = {"X-Forwarded-For": self.address}
        login = {"email": self.login.email, "password": self.login.password}
        reply = self.gateway.request("POST", LOGIN, json=login, headers=sent)
        document = reply.document()
        if not reply.accepted or not isinstance(document, Mapping):
            return False
        self.token = str(document["access_token"])
        return True


def patiently(context: ScenarioContext, what: str, send: Callable[[], HttpReply]) -> HttpReply:
    """Send a request that may be sent twice, until it gets neither a time-out nor a temporary error.

    For what prepares a claim or reads its result, never for what it is about: a busy machine then only costs time.
    """
    until_s = context.clock.now_s() + _PATIENCE_S

    def why_again(reply: HttpReply) -> str:
        if context.clock.now_s() >= until_s or (reply.answered and reply.status not in _TEMPORARY):
            return ""
        return f"answered {reply.status}" if reply.answered else "no answer"

    return repeat(context, what, send, why_again, most=int(_PATIENCE_S / _PAUSE_S), pause_s=_PAUSE_S)


def new_login(context: ScenarioContext) -> ShopLogin:
    return ShopLogin(f"shopper-{context.rng.getrandbits(48):012x}@example.com", secrets.token_urlsafe(18))


def address(context: ScenarioContext) -> str:
    """A random client address from the range reserved for benchmarks (RFC 2544)."""
    return f"198.18.{context.rng.randrange(256)}.{context.rng.randrange(1, 255)}"


def new_trace(context: ScenarioContext) -> tuple[str, str]:
    """The id of a new trace, and the id of the caller's span in it."""
    return f"{context.rng.getrandbits(128) | 1:032x}", f"{context.rng.getrandbits(64) | 1:016x}"


def administrator(context: ScenarioContext) -> ShopLogin:
    return ShopLogin(*context.administrator())


def enrol(context: ScenarioContext, gateway: HttpGateway | None = None, *, stays: bool = False) -> Shopper:
    """Register a new customer and sign in. Raises Refused or Unreachable when the platform does not let them in."""
    shopper = Shopper(gateway or context.servers.gateway(), new_login(context), address(context))
    body = {"email": shopper.login.email, "password": shopper.login.password, "name": "Sim Shopper"}
    key = shopper.login.email
    document = _document(patiently(context, f"POST {REGISTER}", lambda: shopper.ask("POST", REGISTER, body, key=key)))
    return sign_in(context, shopper.login, shopper.gateway, user_id=str(document["user_id"]), stays=stays)


def sign_in(
    context: ScenarioContext,
    login: ShopLogin,
    gateway: HttpGateway | None = None,
    *,
    user_id: str = "",
    stays: bool = False,
) -> Shopper:
    shopper = Shopper(gateway or context.servers.gateway(), login, address(context))
    body = {"email": login.email, "password": login.password}
    document = _document(patiently(context, f"POST {LOGIN}", lambda: shopper.ask("POST", LOGIN, body)))
    return Shopper(shopper.gateway, login, shopper.address, user_id, str(document["access_token"]), stays)


def _document(reply: HttpReply) -> Mapping[str, Any]:
    if not reply.answered:
        raise Unreachable("The gateway did not answer.", evidence=reply.message)
    document = reply.document()
    if not reply.accepted or not isinstance(document, Mapping):
        raise Refused(
            f"The gateway answered {reply.status}.",
            str(reply.status),
            evidence=reply.body[:200].decode(errors="replace"),
        )
    return document
