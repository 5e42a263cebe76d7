"""Two ASGI applications over one store: the OTLP collector and Jaeger's query API."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final
from urllib.parse import parse_qs

import msgspec

from sim.services.framework.http import Answer, App
from sim.services.trace_store.jaeger import trace_document
from sim.services.trace_store.otlp import LARGEST_BYTES, Malformed, read_spans, unpacked
from sim.services.trace_store.store import Search, TraceStore

_JSON: Final = "application/json"
_PROTOBUF: Final = "application/x-protobuf"
_TEXT: Final = "text/plain; charset=utf-8"
_TRACE_ID: Final = re.compile(r"[0-9a-f]{1,32}")
_DURATION: Final = re.compile(r"([0-9]+(?:\.[0-9]+)?)(us|µs|ms|s|m)")
_UNITS_NS: Final = {"us": 1e3, "µs": 1e3, "ms": 1e6, "s": 1e9, "m": 60e9}
_MOST_TRACES: Final = 1500
"""The highest limit that Jaeger's UI requests."""


def collector(store: TraceStore) -> App:
    """``POST /v1/traces``."""

    async def answer(scope: Any, receive: Any) -> Answer:
        headers = {name.decode("latin-1"): value.decode("latin-1").strip().lower() for name, value in scope["headers"]}
        if scope["path"] != "/v1/traces":
            return 404, _TEXT, b"Spans go to /v1/traces.\n"
        if scope["method"] != "POST":
            return 405, _TEXT, b"POST it.\n"
        if headers.get("content-type", "").partition(";")[0] != _PROTOBUF:
            return 415, _TEXT, b"This stand-in for Jaeger takes application/x-protobuf: OTEL_EXPORTER_OTLP_PROTOCOL.\n"
        body = await _body(receive)
        if body is None:
            return 413, _TEXT, f"More than {LARGEST_BYTES} bytes.\n".encode()
        try:
            store.add(read_spans(unpacked(body, headers.get("content-encoding", ""))))
        except Malformed as error:
            return 400, _TEXT, f"{error}\n".encode()
        return 200, _PROTOBUF, b""  # an ExportTraceServiceResponse without anything to report

    return _app(answer)


def query(store: TraceStore) -> App:
    """``GET /api/services``, ``/api/traces`` and ``/api/traces/<id>``."""

    async def answer(scope: Any, _receive: Any) -> Answer:
        path, asked = scope["path"].rstrip("/"), parse_qs(scope["query_string"].decode("latin-1"))
        if scope["method"] not in {"GET", "HEAD"}:
            return 405, _TEXT, b"GET it.\n"
        if path == "/api/services":
            return _found(store.services())
        if path == "/api/traces":
            return _searched(store, {name: values[0] for name, values in asked.items()})
        if path.startswith("/api/traces/"):
            return _one(store, path.removeprefix("/api/traces/").lower())
        if not path:
            return 200, _TEXT, b"A stand-in for Jaeger, which has no pages: sim trace shows what is here.\n"
        return _refused(404, "not found")

    return _app(answer)


def read_search(asked: Mapping[str, str]) -> Search:
    """Jaeger's parameters: times in Unix microseconds, durations with their unit. Raises ValueError."""
    if not asked.get("service"):
        raise ValueError("parameter 'service' is required")
    tags = asked.get("tags", "")
    if tags.replace(" ", "") not in {"", '{"error":"true"}'}:
        raise ValueError('parameter \'tags\': this stand-in for Jaeger finds {"error":"true"} alone')
    return Search(
        asked["service"],
        operation=asked.get("operation", ""),
        failed=bool(tags),
        shortest_ns=_duration_ns(asked, "minDuration", 0),
        longest_ns=_duration_ns(asked, "maxDuration", 2**63),
        since_ns=_whole(asked, "start", 0) * 1000,
        until_ns=_whole(asked, "end", 2**53) * 1000,
        most=min(_MOST_TRACES, _whole(asked, "limit", 100)),
    )


def _whole(asked: Mapping[str, str], name: str, usual: int) -> int:
    text = asked.get(name) or str(usual)
    if not (text.isascii() and text.isdigit() and len(text) < 20):
        raise ValueError(f"parameter '{name}' is no whole number")
    return int(text)


def _duration_ns(asked: Mapping[str, str], name: str, usual: int) -> int:
    text = asked.get(name)
    if not text:
        return usual
    match = _DURATION.fullmatch(text)
    if match is None:
        raise ValueError(f"parameter '{name}' is no duration such as 1.2s, 100ms or 500us")
    return round(float(match[1]) * _UNITS_NS[match[2]])


def _searched(store: TraceStore, asked: Mapping[str, str]) -> Answer:
    try:
        search = read_search(asked)
    except ValueError as error:
        return _refused(400, str(error))
    return _found([trace_document(spans) for spans in store.find(search)])


def _one(store: TraceStore, trace_id: str) -> Answer:
    if not _TRACE_ID.fullmatch(trace_id):
        return _refused(400, "a trace id has up to 32 hexadecimal digits")
    spans = store.trace(trace_id.zfill(32))
    return _found([trace_document(spans)]) if spans else _refused(404, "trace not found")


def _found(data: list[Any]) -> Answer:
    document = {"data": data, "total": len(data), "limit": 0, "offset": 0, "errors": None}
    return 200, _JSON, msgspec.json.encode(document)


def _refused(status: int, message: str) -> Answer:
    errors = [{"code": status, "msg": message}]
    return status, _JSON, msgspec.json.encode({"data": None, "total": 0, "limit": 0, "offset": 0, "errors": errors})


async def _body(receive: Any) -> bytes | None:
    """None when it is too large, or the client left."""
    parts: list[bytes] = []
    size_bytes, more = 0, True
    while more:
        message = await receive()
        if message["type"] != "http.request":
            return None
        parts.append(message.get("body", b""))
        size_bytes += len(parts[-1])
        if size_bytes > LARGEST_BYTES:
            return None
        more = message.get("more_body", False)
    return b"".join(parts)


def _app(answer: Any) -> App:
    async def app(scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] != "http":
            return
        status, content_type, body = await answer(scope, receive)
        headers = [(b"content-type", content_type.encode()), (b"content-length", str(len(body)).encode())]
        await send({"type": "http.response.start", "status": status, "headers": headers})
        await send({"type": "http.response.body", "body": b"" if scope["method"] == "HEAD" else body})

    return app
