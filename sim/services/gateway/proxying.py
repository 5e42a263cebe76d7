"""Passes requests on to the services that are called over HTTP, as a reverse proxy does.

The gateway knows neither their routes nor their tokens, so they check both themselves.
"""

from __future__ import annotations

import asyncio
import http.client
from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Final
from urllib.parse import unquote, urlsplit

from sim.services.gateway.answers import Answer
from sim.services.gateway.exchange import Exchange
from sim.services.gateway.refusals import Header, Refusal

LARGEST_ANSWER_BYTES: Final = 16 * 1024 * 1024
_RETRY_S: Final = 1.0
_HOP_BY_HOP: Final = frozenset(
    b"connection keep-alive proxy-authenticate proxy-authorization te trailer transfer-encoding upgrade".split()
)
_TRACING: Final = frozenset({b"traceparent", b"tracestate", b"x-request-id"})
_SET_ON_REQUESTS: Final = _TRACING | {b"content-length", b"expect", b"x-forwarded-for"}
_SET_ON_ANSWERS: Final = _TRACING | {b"content-length", b"date", b"x-trace-id"}


@dataclass(slots=True)
class _Upstream:
    host: str
    port: int
    base_path: str
    threads: ThreadPoolExecutor
    in_flight: int = 0


class Proxy:
    """``urls`` maps service keys to what replaces ``/api/<key>``. ``max_in_flight`` applies to each service."""

    def __init__(self, urls: Mapping[str, str], *, timeout_s: float, max_in_flight: int) -> None:
        self._timeout_s = timeout_s
        self._max_in_flight = max_in_flight
        self._upstreams = {
            key: _Upstream(url.hostname or "", url.port or 80, url.path, ThreadPoolExecutor(max_in_flight, key))
            for key, url in zip(urls, map(urlsplit, urls.values()), strict=True)
        }

    def __contains__(self, service: str) -> bool:
        return service in self._upstreams

    async def ask(self, exchange: Exchange, below: str, query: str, body: bytes) -> Answer:
        """``below`` is the path after ``/api/<key>``. Never sends a request twice. Raises Refusal."""
        service = exchange.service
        upstream = self._upstreams[service]
        if {".", ".."} & set(unquote(below).split("/")):  # the service would resolve them, out of its base path
            raise Refusal(400, "malformed-path", "The path holds a dot segment.")
        if upstream.in_flight >= self._max_in_flight:
            detail = f"{service} has {self._max_in_flight} requests under way already."
            raise Refusal(503, "overloaded", detail, retry_after_s=_RETRY_S, service=service)
        target = (upstream.base_path + below or "/") + (f"?{query}" if query else "")
        upstream.in_flight += 1
        try:
            # In a thread: http.client is the only HTTP client that needs no further library in the image.
            sent = upstream.threads.submit(self._send, upstream, exchange, target, body)
            return await asyncio.wait_for(asyncio.wrap_future(sent), self._timeout_s)
        except TimeoutError:
            detail = f"{service} did not answer within {self._timeout_s:g} s; it may have done it."
            raise Refusal(504, "timeout", detail, service=service) from None
        except (OSError, http.client.HTTPException):
            raise Refusal(
                502, "bad-answer", f"{service} gave no answer; it may have done it.", service=service
            ) from None
        finally:
            upstream.in_flight -= 1

    def _send(self, upstream: _Upstream, exchange: Exchange, target: str, body: bytes) -> Answer:
        service = exchange.service
        connection = http.client.HTTPConnection(upstream.host, upstream.port, timeout=self._timeout_s)
        try:
            try:
                connection.connect()
            except OSError:
                detail = f"{service} accepts no connection."
                raise Refusal(503, "unreachable", detail, retry_after_s=_RETRY_S, service=service) from None
            headers = _request_headers(exchange, body)
            has_host = any(name == b"host" for name, _ in headers)
            connection.putrequest(exchange.method, target, skip_host=has_host, skip_accept_encoding=True)
            for name, value in headers:
                connection.putheader(name, value)
            connection.endheaders(body)
            response = connection.getresponse()
            content = response.read(LARGEST_ANSWER_BYTES + 1)
        finally:
            connection.close()
        if len(content) > LARGEST_ANSWER_BYTES:
            raise Refusal(502, "bad-answer", f"{service} answered more than {LARGEST_ANSWER_BYTES} bytes.")
        if response.length or response.status < 200:  # a read with a limit does not notice a body that ends early
            raise http.client.IncompleteRead(content)
        received = [(name.lower().encode("latin-1"), value.encode("latin-1")) for name, value in response.getheaders()]
        return Answer(response.status, content, headers=_passed_on(received, _SET_ON_ANSWERS))


def _request_headers(exchange: Exchange, body: bytes) -> list[Header]:
    trace = exchange.trace
    return [
        *_passed_on(exchange.scope["headers"], _SET_ON_REQUESTS),
        (b"connection", b"close"),
        (b"content-length", str(len(body)).encode()),
        (b"x-forwarded-for", exchange.client.encode()),
        (b"x-request-id", exchange.request_id.encode()),
        (b"traceparent", trace.traceparent.encode()),
        *([(b"tracestate", trace.state.encode())] if trace.state else []),
    ]


def _passed_on(headers: Iterable[Header], replaced: frozenset[bytes]) -> list[Header]:
    """Without those that are meant for one connection only (RFC 9110, 7.6.1), and those that the gateway sets."""
    given = list(headers)
    named = {word.strip().lower() for name, value in given if name == b"connection" for word in value.split(b",")}
    left_out = _HOP_BY_HOP | replaced | named
    return [(name, value) for name, value in given if name not in left_out]
