"""Rebuilds a request's trace from its log lines, for requests that were not sampled or have no store of traces."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime

from sim.documented.failed_requests.evidence import FailedRequest, Line, NestedSpan, spans_of
from sim.servers.protocols.trace_protocol import Trace, TraceSpan

_SERVER_ERROR = 499


def logged_spans(request: FailedRequest) -> tuple[NestedSpan, ...]:
    """One span for each server that logged the end of its part. Calls to databases are not logged, so they lack."""
    spans = sorted(_spans(request.lines), key=lambda span: span.began_s)
    known = {span.span_id for span in spans}
    root = next((span.span_id for span in spans if not span.parent_id), "")
    # A caller's own span for a call has no log line.
    linked = [s if not s.parent_id or s.parent_id in known else replace(s, parent_id=root) for s in spans]
    return spans_of(Trace(request.trace_id, tuple(linked))) if linked else ()


def _spans(lines: Sequence[Line]) -> Iterator[TraceSpan]:
    for line in lines:
        try:
            fields = json.loads(line.text)
            duration_s, status = float(fields["duration_ms"]) / 1000, int(fields.get("status", 0))
            path = f"{fields['method']} {fields['path']}" if "path" in fields else ""
            yield TraceSpan(
                span_id=str(fields["span_id"]),
                parent_id=str(fields.get("parent_span_id", "")),
                service=str(fields.get("service", line.server)),
                operation=path or str(fields.get("route") or fields.get("event") or fields["message"]),
                began_s=datetime.fromisoformat(fields["ts"]).timestamp() - duration_s,
                duration_s=duration_s,
                error=str(fields.get("reason") or status) if status >= _SERVER_ERROR else "",
            )
        except (ValueError, KeyError, TypeError, AttributeError):
            continue  # not the line that ends a span
