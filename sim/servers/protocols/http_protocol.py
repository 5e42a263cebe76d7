"""Protocols for scenarios over HTTP: the gateway as a shopper uses it, and each service's health and metrics.

A missing answer raises nothing. It is a reply with status 0, because during a fault it is an observation.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, Protocol

from sim.history import Outcome

HealthKind = Literal["", "live", "ready"]
"""Empty for the documented health path itself; ``live`` and ``ready`` are the paths below it."""

SILENCE = 0
"""The status of a reply that never came."""

# The gateway answers 501 before it forwards anything, so the request certainly had no effect.
_PLANNED = 501


@dataclass(frozen=True, slots=True)
class HttpReply:
    """One reply. ``status`` 0: none came, and ``message`` says why. Header names are lower case."""

    status: int
    latency_s: float
    headers: Mapping[str, str] = field(default_factory=dict)
    body: bytes = b""
    message: str = ""

    @property
    def accepted(self) -> bool:
        return 200 <= self.status < 300

    @property
    def answered(self) -> bool:
        return self.status != SILENCE

    @property
    def outcome(self) -> Outcome:
        """OK for 2xx, FAILED when the request certainly had no effect, INDETERMINATE for no answer and for 5xx.

        A 503 or 504 may come after the work was done: the client cannot tell.
        """
        if self.accepted:
            return Outcome.OK
        if 300 <= self.status < 500 or self.status == _PLANNED:
            return Outcome.FAILED
        return Outcome.INDETERMINATE

    @property
    def content_type(self) -> str:
        return self.headers.get("content-type", "").partition(";")[0].strip().lower()

    def document(self) -> Any:
        """The body parsed as JSON, None if it is not JSON."""
        try:
            return json.loads(self.body)
        except ValueError:
            return None


class HttpGateway(Protocol):
    """The API gateway. Thread-safe."""

    name: str

    def request(
        self,
        method: str,
        path: str,
        *,
        json: Any = None,
        body: bytes | None = None,
        token: str = "",
        headers: Mapping[str, str] | None = None,
        timeout_s: float = 10.0,
    ) -> HttpReply:
        """``path`` includes the query and starts at the root (``/api/products?limit=5``).

        ``token`` is sent as a bearer token.
        """
        ...

    def follow(
        self, method: str, url: str, *, body: bytes | None = None, content_type: str = "", timeout_s: float = 10.0
    ) -> HttpReply:
        """Request a URL that the platform returned (a pre-signed one), which names a server of the pod network.

        It is dialled at the address where that server is published, but sent unchanged, because the signature covers
        the host.
        """
        ...

    def url(self) -> str:
        """``http://host:port`` for a load generator in another process; empty when the gateway runs in this process."""
        ...


class ServiceEndpoint(Protocol):
    """The health and metrics endpoints of one pod of a service or of the gateway."""

    name: str

    def health(self, kind: HealthKind = "") -> HttpReply: ...
    def metrics(self) -> HttpReply: ...
