"""A gateway client for seeding: it retries temporary failures and reports permanent ones clearly."""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final, TypeVar
from urllib.parse import urlsplit

import requests

from sim.clock import Clock
from sim.documented.servers.gateway.shop_answers import PRODUCTS, SIGNED_IN, Expected, read_answer, understood
from sim.errors import BadInput, Refused, Unreachable
from sim.servers.protocols.http_protocol import HttpReply

Form = TypeVar("Form")
_CONNECT_TIMEOUT_S: Final = 3.0
_ANSWER_TIMEOUT_S: Final = 15.0
_RETRY_FOR_S: Final = 30.0
_PAUSE_S: Final = 0.5
_LONGEST_PAUSE_S: Final = 5.0
# Temporary failures: too many requests, or a service that is unavailable or too slow.
_PASSING: Final = frozenset({429, 502, 503, 504})
_CATALOGUE: Final = "/api/products?limit=1"


@dataclass(frozen=True, slots=True)
class ShopResponse:
    """``document`` is the body parsed as JSON, None if it is not JSON."""

    status: int
    document: Any

    @property
    def detail(self) -> str:
        """The ``detail`` field of a problem document."""
        body = self.document
        return str(body.get("detail", body)) if isinstance(body, dict) else ""


class ShopClient:
    """Sends requests to one gateway, one at a time. ``token`` authenticates them after a login."""

    def __init__(self, url: str, session: requests.Session, clock: Clock, token: str = "") -> None:
        self.url = url
        self._session = session
        self._clock = clock
        self._token = token

    def signed_in(self, email: str, password: str) -> ShopClient | None:
        """A client of the same gateway, logged in as this user. None when the password is wrong."""
        answer = self.call("POST", "/api/auth/login", body={"email": email, "password": password}, allowed=(401, 422))
        if answer.status != requests.codes.ok:
            return None
        return self.as_bearer(self.read("POST /api/auth/login", answer, SIGNED_IN).access_token)

    def read(self, request: str, answer: ShopResponse, expected: Expected[Form]) -> Form:
        """Parse the answer. Raises Refused when it does not have the shop's format."""
        return understood(self.url, request, answer.document, expected)

    def as_bearer(self, token: str) -> ShopClient:
        """A client of the same gateway that sends this bearer token."""
        return ShopClient(self.url, self._session, self._clock, token)

    def call(
        self,
        method: str,
        path: str,
        *,
        body: Mapping[str, Any] | None = None,
        query: Mapping[str, str | int] | None = None,
        allowed: tuple[int, ...] = (),
    ) -> ShopResponse:
        """The answer, if its status is 2xx or in ``allowed``.

        Temporary failures are retried with the same idempotency key. Raises Refused for any other answer, Unreachable
        when none came in time.
        """
        headers = {"Idempotency-Key": str(uuid.uuid4())} if method in {"POST", "PUT", "PATCH", "DELETE"} else {}
        if self._token:
            headers["Authorization"] = f"Bearer {self._token}"
        deadline_s = self._clock.now_s() + _RETRY_FOR_S
        while True:
            pause_s = _PAUSE_S
            try:
                answer, retry_after_s = self._once(method, path, body, query, headers)
            except requests.RequestException as error:
                evidence = str(error)[:300]
            else:
                if answer.status < requests.codes.bad or answer.status in allowed:
                    return answer
                if answer.status not in _PASSING:
                    raise Refused(
                        f"{method} {path} was answered {answer.status}.",
                        str(answer.status),
                        evidence=answer.detail[:300],
                    )
                evidence = f"{answer.status} {answer.detail}"[:300]
                pause_s = max(pause_s, min(retry_after_s, _LONGEST_PAUSE_S))
            if self._clock.now_s() + pause_s > deadline_s:
                raise Unreachable(
                    f"{method} {path} got no successful response from {self.url} for {_RETRY_FOR_S:.0f} s.",
                    evidence=evidence,
                    next_step="sim status, then sim seed again: it resumes where it stopped",
                )
            self._clock.sleep_s(pause_s)

    def _once(
        self,
        method: str,
        path: str,
        body: Mapping[str, Any] | None,
        query: Mapping[str, str | int] | None,
        headers: Mapping[str, str],
    ) -> tuple[ShopResponse, float]:
        """The answer, and its ``Retry-After`` in seconds."""
        received = self._session.request(
            method,
            f"{self.url}{path}",
            json=body,
            params=query,
            headers=dict(headers),
            timeout=(_CONNECT_TIMEOUT_S, _ANSWER_TIMEOUT_S),
            allow_redirects=False,
        )
        document = None
        with suppress(requests.JSONDecodeError):
            document = received.json()
        pause_s = 0.0
        with suppress(ValueError):
            pause_s = float(received.headers.get("Retry-After", "0"))
        return ShopResponse(received.status_code, document), pause_s


def new_session() -> requests.Session:
    """A session for use with ``with``. It ignores this machine's proxy settings and .netrc."""
    session = requests.Session()
    session.trust_env = False
    return session


def checked_url(text: str) -> str:
    """``http(s)://host[:port][/path]`` without a trailing slash. Raises BadInput for anything else."""
    url = text.strip().rstrip("/")
    try:
        parts = urlsplit(url)
        valid = parts.scheme in {"http", "https"} and bool(parts.hostname) and parts.port != 0
    except ValueError:
        valid = False
    if not valid or parts.query or parts.fragment or parts.username:
        raise BadInput(f"{text!r} is not a gateway URL.", next_step="--url http://127.0.0.1:8100")
    return url


def check_gateway(url: str) -> None:
    """Check, before any other request, that the shop's gateway listens at ``url``. Raises BadInput when it does not."""
    try:
        with new_session() as session:
            received = session.get(
                f"{url}{_CATALOGUE}", timeout=(_CONNECT_TIMEOUT_S, _ANSWER_TIMEOUT_S), allow_redirects=False
            )
    except requests.RequestException as error:
        raise BadInput(
            f"No gateway answers at {url}.", evidence=_cause(error), next_step=_other_scheme(url, error)
        ) from None
    headers = {name.lower(): value for name, value in received.headers.items()}
    reply = HttpReply(received.status_code, received.elapsed.total_seconds(), headers, received.content)
    if reply.status in _PASSING and reply.content_type.endswith("json"):
        return  # a temporary failure: later calls retry
    if reply.status == requests.codes.not_found and b'"trace_id"' in reply.body:
        return  # a gateway without the products service: its 404 carries a trace id, as all its errors do
    try:
        read_answer(url, f"GET {_CATALOGUE}", reply, PRODUCTS)
    except Refused as error:
        raise BadInput(error.what, next_step=error.next_step) from None


def _cause(error: BaseException) -> str:
    """The innermost error, without the HTTP libraries' wrappers."""
    while error.__context__ is not None:
        error = error.__context__
    return f"{type(error).__name__}: {error}"[:300]


def _other_scheme(url: str, error: requests.RequestException) -> str:
    """The next step to suggest: the other URL scheme if something listens but does not speak this one."""
    scheme, _, rest = url.partition("://")
    if isinstance(error, requests.exceptions.SSLError):
        return f"--url http://{rest}, if it does not use TLS"
    refused = isinstance(error, requests.exceptions.ConnectTimeout) or "Connection aborted" not in str(error)
    return "sim status" if refused or scheme == "https" else f"--url https://{rest}, if it uses TLS"


def served(gateway: ShopClient, services: Iterable[str]) -> frozenset[str]:
    """The services that the gateway has a route for, whether or not they are healthy."""
    absent, any_refusal = requests.codes.not_found, tuple(range(400, 600))
    return frozenset(
        key for key in services if gateway.call("GET", f"/api/{key}/ping", allowed=any_refusal).status != absent
    )
