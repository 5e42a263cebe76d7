"""The client of Jaeger's query API, which the stand-in has as well."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, Final

from sim.errors import Refused
from sim.servers.endpoint import Endpoint
from sim.servers.protocols.trace_protocol import Trace, TraceSpan
from sim.servers.web import http_get

_TRACE_ID: Final = re.compile(r"[0-9a-f]{1,32}")
_NOT_FOUND: Final = 404
_FAILED: Final = '{"error":"true"}'
_ERROR_STATUS: Final = '{"span.status":"error"}'


class JaegerServer:
    """Implements :class:`sim.servers.protocols.trace_protocol.TraceServer`."""

    def __init__(self, name: str, endpoint: Callable[[], Endpoint]) -> None:
        self.name = name
        self._endpoint = endpoint

    def services(self) -> tuple[str, ...]:
        return tuple(sorted(http_get(self._endpoint(), "/api/services").json()["data"] or ()))

    def trace(self, trace_id: str) -> Trace | None:
        if not _TRACE_ID.fullmatch(trace_id):
            raise Refused("A trace id has up to 32 hexadecimal digits.", "400", evidence=trace_id[:64])
        answer = http_get(self._endpoint(), f"/api/traces/{trace_id}")
        if answer.status == _NOT_FOUND:
            return None
        found = read_traces(answer.json())
        return found[0] if found else None

    def find(self, service: str, *, failed: bool = False, most: int = 20) -> tuple[Trace, ...]:
        asked = {"service": service, "limit": str(most)}
        found = self._failed(asked) if failed else self._search(asked)
        return tuple(sorted(found, key=lambda trace: trace.began_s, reverse=True))

    def _failed(self, asked: Mapping[str, str]) -> tuple[Trace, ...]:
        """Before 2.17, Jaeger's memory store reads ``error=true`` as false, and answers with spans that succeeded."""
        found = self._search({**asked, "tags": _FAILED})
        failed = tuple(trace for trace in found if any(span.error for span in trace.spans))
        if failed and failed == found:
            return failed
        with suppress(Refused):  # the stand-in knows only the first query
            return self._search({**asked, "tags": _ERROR_STATUS})
        return failed

    def _search(self, asked: Mapping[str, str]) -> tuple[Trace, ...]:
        return read_traces(http_get(self._endpoint(), "/api/traces", parameters=asked).json())


def read_traces(document: Mapping[str, Any]) -> tuple[Trace, ...]:
    """Traces of an answer of ``/api/traces``."""
    return tuple(_trace(found) for found in document["data"] or () if found["spans"])


def _trace(found: Mapping[str, Any]) -> Trace:
    services = {name: str(process["serviceName"]) for name, process in found["processes"].items()}
    spans = [_span(span, services[span["processID"]]) for span in found["spans"]]
    return Trace(str(found["traceID"]).zfill(32), tuple(sorted(spans, key=lambda span: span.began_s)))


def _span(span: Mapping[str, Any], service: str) -> TraceSpan:
    attributes = {str(tag["key"]): tag["value"] for tag in span["tags"] or ()}
    parents = [reference["spanID"] for reference in span["references"] or () if reference["refType"] == "CHILD_OF"]
    failed = str(attributes.get("error", "")).lower() == "true"
    return TraceSpan(
        span_id=str(span["spanID"]),
        parent_id=str(parents[0]) if parents else "",
        service=service,
        operation=str(span["operationName"]),
        began_s=span["startTime"] / 1e6,
        duration_s=span["duration"] / 1e6,
        error=str(attributes.get("error.type") or "error") if failed else "",
        attributes=attributes,
    )
