"""A trace as a waterfall for a terminal of 80 columns: nested spans with their start, duration and errors."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from sim.report.labels import duration_text
from sim.servers.protocols.trace_protocol import Trace, in_tree_order, operation, orphans

WIDTH: Final = 80
_SERVICE: Final = 24
_OPERATION: Final = 27
_DURATION: Final = 8
_BAR: Final = WIDTH - _SERVICE - _OPERATION - _DURATION - 3
_MOST_INDENT: Final = 8


def waterfall(trace: Trace) -> Iterator[tuple[str, bool]]:
    """Yields each span's line, and whether it failed."""
    began_s = trace.began_s
    length_s = max(span.ended_s for span in trace.spans) - trace.began_s
    for span, depth in in_tree_order(trace.spans):
        service = _cut(" " * min(depth, _MOST_INDENT) + span.service, _SERVICE)
        text = f"{operation(span)}: {span.error}" if span.error else operation(span)
        bar = _bar((span.began_s - began_s) / (length_s or 1), span.duration_s / (length_s or 1))
        took = duration_text(span.duration_s)
        line = f"{service:<{_SERVICE}} {_cut(text, _OPERATION):<{_OPERATION}} {took:>{_DURATION}}"
        yield f"{line} {bar}".rstrip(), bool(span.error)


def summary(trace: Trace) -> str:
    """One line of a list: id, duration, operation, error."""
    entry = trace.entry
    text = f"{operation(entry)}: {entry.error}" if entry.error else operation(entry)
    return f"  {trace.trace_id}  {duration_text(entry.duration_s):>{_DURATION}}  {_cut(text, WIDTH - 46)}"


def trace_document(trace: Trace) -> dict[str, Any]:
    """Returns the trace for ``--json``. Times in milliseconds, counted from the trace's first span."""
    return {
        **summary_document(trace),
        "spans": [
            {
                "span_id": span.span_id,
                "parent_id": span.parent_id,
                "service": span.service,
                "operation": span.operation,
                "began_ms": round((span.began_s - trace.began_s) * 1000, 3),
                "duration_ms": round(span.duration_s * 1000, 3),
                "error": span.error,
                "attributes": dict(span.attributes),
            }
            for span in trace.spans
        ],
    }


def summary_document(trace: Trace) -> dict[str, Any]:
    entry = trace.entry
    return {
        "trace_id": trace.trace_id,
        "began_at_s": round(trace.began_s, 6),
        "operation": operation(entry),
        "duration_ms": round(entry.duration_s * 1000, 3),
        "error": entry.error,
        "services": list(trace.services),
        "without_parent": [span.span_id for span in orphans(trace.spans)],
    }


def _bar(start: float, length: float) -> str:
    """The span's position within the trace; at least one character long."""
    left = min(_BAR - 1, round(start * _BAR))
    return " " * left + "━" * max(1, min(_BAR - left, round(length * _BAR)))


def _cut(text: str, width: int) -> str:
    return text if len(text) <= width else f"{text[: width - 1]}…"
