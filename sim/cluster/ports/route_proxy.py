"""The stand-in for an ingress controller: a reverse proxy on loopback for one public host. aiohttp speaks the HTTP.

It connects only to the endpoints that it is given, and follows no redirect.
"""

from __future__ import annotations

import asyncio
import itertools
import random
import socket
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from http import HTTPStatus

import aiohttp
from aiohttp import web
from multidict import CIMultiDict
from yarl import URL

from sim.cluster.ports.endpoints import Endpoint
from sim.cluster.ports.route_headers import Translation, is_local
from sim.cluster.ports.route_table import RouteTable
from sim.manifests.discover.connections.route_rules import Backend, Redirect, RouteRule, Visit, rule_for
from sim.topology.plan.model import LOOPBACK

_TIMEOUT = aiohttp.ClientTimeout(total=None, sock_connect=5.0)
"""An answer may be an endless stream, or wait at a breakpoint."""
_LONGEST_HEADER_BYTES = 64 * 1024
_ADDED_BY_AIOHTTP = ("User-Agent", "Accept", "Accept-Encoding", "Content-Type")
_OF_A_HANDSHAKE = tuple(f"Sec-WebSocket-{name}" for name in ("Key", "Accept", "Version", "Extensions", "Protocol"))
_NEVER_SENT = frozenset({0, 1005, 1006, 1015})
"""Close codes that say that there was none."""

_WebSocket = web.WebSocketResponse | aiohttp.ClientWebSocketResponse


@dataclass(frozen=True, slots=True)
class Routing:
    """``tables``: those of all public hosts, by their ports on loopback."""

    table: RouteTable
    endpoints: Mapping[Backend, Sequence[Endpoint]]
    tables: Mapping[int, RouteTable] = field(default_factory=dict)


class RouteProxy:
    """``loop`` runs on another thread than the callers', who may replace ``routing`` at any time."""

    def __init__(self, loop: asyncio.AbstractEventLoop, routing: Routing) -> None:
        self.routing = routing
        self.port = 0
        self._loop = loop
        self._requests = itertools.count()
        application = web.Application()
        application.router.add_route("*", r"/{path:[\s\S]*}", self._answer)
        application.on_response_prepare.append(_drop_guessed_type)
        self._runner = web.AppRunner(
            application,
            access_log=None,
            auto_decompress=False,
            handler_cancellation=True,
            shutdown_timeout=0.1,
            max_line_size=_LONGEST_HEADER_BYTES,
            max_field_size=_LONGEST_HEADER_BYTES,
        )

    def listen(self) -> None:
        listening = socket.create_server((LOOPBACK, 0))
        self.port = listening.getsockname()[1]
        asyncio.run_coroutine_threadsafe(self._serve(listening), self._loop).result()

    async def _serve(self, listening: socket.socket) -> None:
        await self._runner.setup()
        await web.SockSite(self._runner, listening).start()

    def close(self) -> None:
        asyncio.run_coroutine_threadsafe(self._runner.cleanup(), self._loop).result()

    async def _answer(self, request: web.Request) -> web.StreamResponse:
        routing, dialled = self.routing, request.headers.get("Host", LOOPBACK)
        host = _public_host(routing.table, dialled)
        if host is None:  # or any page could read this one, by a name of its own that resolves to loopback
            return _own_answer(HTTPStatus.MISDIRECTED_REQUEST, f"this is the address of {routing.table.host}")
        path, query = request.rel_url.raw_path, request.rel_url.raw_query_string
        visit = Visit(host=host, path=path, method=request.method, query=query, headers=request.headers)
        rule = rule_for(visit, routing.table.rules)
        if rule is None:
            return _own_answer(HTTPStatus.NOT_FOUND, f"no rule of {host} takes this request")
        translation = Translation(rule=rule, dialled=dialled, host=host, tables=routing.tables)
        target = (rule.rewritten(path) or path) + (f"?{query}" if query else "")
        if rule.app_root and path == "/":
            return _redirection(Redirect(status=HTTPStatus.FOUND), rule.app_root, translation)
        if rule.redirect:
            return _redirection(rule.redirect, target, translation)
        return await self._pass_on(request, rule, target, translation)

    async def _pass_on(
        self, request: web.Request, rule: RouteRule, target: str, translation: Translation
    ) -> web.StreamResponse:
        if not rule.backends:
            return _own_answer(HTTPStatus.INTERNAL_SERVER_ERROR, f"this rule of {rule.source} names no Service")
        (backend,) = random.choices(rule.backends, [each.weight for each in rule.backends])  # noqa: S311 - no secret
        service = f"port {backend.port} of Service {backend.namespace}/{backend.service}"
        endpoints = self.routing.endpoints.get(backend)
        if not endpoints:
            return _own_answer(HTTPStatus.SERVICE_UNAVAILABLE, f"{service} has no Ready pod. Try: sim status")
        # All visitors have one address, so a sticky rule keeps them with one pod.
        endpoint = endpoints[0 if rule.is_sticky else next(self._requests) % len(endpoints)]
        path, _, query = target.partition("?")
        scheme = "https" if backend.speaks_tls else "http"
        url = URL.build(
            scheme=scheme, host=endpoint.address, port=endpoint.port, path=path, query_string=query, encoded=True
        )
        is_websocket = request.headers.get("Upgrade", "").lower() == "websocket"
        try:
            return await (_pass_websocket if is_websocket else _pass_request)(request, url, translation)
        except (aiohttp.ClientError, OSError) as error:
            return _own_answer(HTTPStatus.BAD_GATEWAY, f"{service} has not answered ({type(error).__name__})")


def _public_host(table: RouteTable, dialled: str) -> str | None:
    """Returns the host that a visitor means; None if the table has no rules for that one."""
    name = dialled.partition(":")[0].lower()
    if not table.host:
        return dialled
    if fnmatchcase(name, table.host):
        return name
    return table.usual_host if is_local(name) else None


def _own_answer(status: HTTPStatus, why: str) -> web.Response:
    return web.Response(status=status, text=f"sim: {why}\n")


def _redirection(redirect: Redirect, target: str, translation: Translation) -> web.Response:
    scheme = redirect.scheme or ("https" if translation.rule.is_https else "http")
    origin = f"{scheme}://{redirect.host}" if redirect.host else f"http://{translation.dialled}"
    headers = translation.of_response(CIMultiDict(Location=origin + target))
    return web.Response(status=redirect.status, headers=headers)


def _session(*middlewares: aiohttp.ClientMiddlewareType) -> aiohttp.ClientSession:
    """For one request, so that no connection outlives its pod. As ingress controllers do, it trusts any certificate."""
    return aiohttp.ClientSession(
        connector=aiohttp.TCPConnector(ssl=False),
        timeout=_TIMEOUT,
        cookie_jar=aiohttp.DummyCookieJar(),
        auto_decompress=False,
        skip_auto_headers=_ADDED_BY_AIOHTTP,
        requote_redirect_url=False,
        max_line_size=_LONGEST_HEADER_BYTES,
        max_field_size=_LONGEST_HEADER_BYTES,
        middlewares=middlewares,
    )


class _PassedResponse(web.StreamResponse):
    has_own_type = True


async def _drop_guessed_type(_request: web.Request, response: web.StreamResponse) -> None:
    """A browser would download a page that aiohttp has called a stream of octets."""
    if isinstance(response, _PassedResponse) and not response.has_own_type:
        response.headers.popall("Content-Type", None)


async def _pass_request(request: web.Request, url: URL, translation: Translation) -> web.StreamResponse:
    headers, body = translation.of_request(request.headers), request.content if request.body_exists else None
    async with (
        _session() as session,
        session.request(request.method, url, headers=headers, data=body, allow_redirects=False) as answer,
    ):
        response = _PassedResponse(status=answer.status, headers=translation.of_response(answer.headers))
        response.has_own_type = "Content-Type" in response.headers
        try:
            await response.prepare(request)
            async for chunk in answer.content.iter_any():
                await response.write(chunk)
            await response.write_eof()
        except (aiohttp.ClientError, OSError):
            if request.transport:  # or half an answer would look like a whole one
                request.transport.abort()
        return response


class _NoUpgradeError(Exception):
    """Has the application's answer to a handshake. aiohttp would follow it if it is a redirect."""

    def __init__(self, response: web.Response) -> None:
        self.response = response


async def _pass_websocket(request: web.Request, url: URL, translation: Translation) -> web.StreamResponse:
    answered: CIMultiDict[str] = CIMultiDict()

    async def require_upgrade(sent: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType) -> aiohttp.ClientResponse:
        answer = await send(sent)
        answered.extend(_without_handshake(translation.of_response(answer.headers)))
        if answer.status != HTTPStatus.SWITCHING_PROTOCOLS:
            raise _NoUpgradeError(web.Response(status=answer.status, headers=answered, body=await answer.read()))
        return answer

    offered = ",".join(request.headers.getall("Sec-WebSocket-Protocol", ()))
    protocols = [name.strip() for name in offered.split(",") if name.strip()]
    headers = _without_handshake(translation.of_request(request.headers))
    async with _session(require_upgrade) as session:
        try:
            pod = await session.ws_connect(url, headers=headers, protocols=protocols, autoping=False, max_msg_size=0)
        except _NoUpgradeError as refusal:
            return refusal.response
        chosen = [pod.protocol] if pod.protocol else []
        visitor = web.WebSocketResponse(protocols=chosen, autoping=False, max_msg_size=0, compress=False)
        visitor.headers.extend(answered)
        await visitor.prepare(request)
        await asyncio.gather(_pass_messages(visitor, pod), _pass_messages(pod, visitor))
        return visitor


def _without_handshake(headers: CIMultiDict[str]) -> CIMultiDict[str]:
    """Each of the two connections has a handshake of its own."""
    for name in _OF_A_HANDSHAKE:
        headers.popall(name, None)
    return headers


async def _pass_messages(source: _WebSocket, destination: _WebSocket) -> None:
    """Returns when either has ended, and closes the destination as the source was closed."""
    code, reason = int(aiohttp.WSCloseCode.GOING_AWAY), b""
    with suppress(aiohttp.ClientError, OSError):
        while (message := await source.receive()).type is not aiohttp.WSMsgType.CLOSE:
            if message.type in {aiohttp.WSMsgType.CLOSING, aiohttp.WSMsgType.CLOSED, aiohttp.WSMsgType.ERROR}:
                break
            data = message.data.encode() if message.type is aiohttp.WSMsgType.TEXT else bytes(message.data)
            await destination.send_frame(data, message.type)
        else:
            code = aiohttp.WSCloseCode.OK if message.data in _NEVER_SENT else message.data
            reason = (message.extra or "").encode()
    await destination.close(code=code, message=reason)
