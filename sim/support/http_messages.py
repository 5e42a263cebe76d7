"""One HTTP request and its answer, whichever way it is sent."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpRequest:
    """One request.

    ``address`` is a Service's or a pod's, ``target`` the path with its query, and ``headers`` include the Host.
    """

    address: str
    port: int
    method: str
    target: str
    headers: Mapping[str, str]
    body: bytes = b""
    timeout_s: float = 10.0
    max_bytes: int = 4 * 2**20


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpResponse:
    """The answer to one request.

    ``failure``: refused, cut, timeout, unreachable, not HTTP or too long. With one, there is no ``body``.
    """

    status: int = 0
    headers: Sequence[tuple[str, str]] = ()
    body: bytes = b""
    failure: str = ""
    was_sent: bool = True

    @property
    def text(self) -> str:
        return self.body.decode(errors="replace")

    def header_values(self, name: str) -> list[str]:
        return [value for key, value in self.headers if key.lower() == name.lower()]
