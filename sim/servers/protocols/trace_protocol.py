"""The protocol for a trace store, and helpers that arrange a trace's spans as a tree."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, Protocol

_MESSAGE: Final = "messaging.operation.name"


@dataclass(frozen=True, slots=True)
class TraceSpan:
    """One operation of one service. ``parent_id`` is empty at a root, ``error`` where none was reported.

    ``began_s`` is Unix seconds.
    """

    span_id: str
    parent_id: str
    service: str
    operation: str
    began_s: float
    duration_s: float
    error: str = ""
    attributes: Mapping[str, Any] = field(default_factory=dict)

    @property
    def ended_s(self) -> float:
        return self.began_s + self.duration_s


@dataclass(frozen=True, slots=True)
class Trace:
    """``spans`` are in the order in which they began."""

    trace_id: str
    spans: tuple[TraceSpan, ...]

    @property
    def began_s(self) -> float:
        return min(span.began_s for span in self.spans)

    @property
    def entry(self) -> TraceSpan:
        """The first root span, which a client waited for; else the earliest span."""
        return next(iter(roots(self.spans)), self.spans[0])

    @property
    def services(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(span.service for span in self.spans))


class TraceServer(Protocol):
    """A store of traces. Methods raise Unreachable without an answer, Refused for an invalid one."""

    name: str

    def services(self) -> tuple[str, ...]:
        """The services of which it has spans."""
        ...

    def trace(self, trace_id: str) -> Trace | None:
        """None when it has no span of that trace."""
        ...

    def find(self, service: str, *, failed: bool = False, most: int = 20) -> tuple[Trace, ...]:
        """The newest traces in which ``service`` has a span, or a failed one."""
        ...


def roots(spans: Iterable[TraceSpan]) -> tuple[TraceSpan, ...]:
    """Spans without a parent."""
    return tuple(span for span in spans if not span.parent_id)


def orphans(spans: Sequence[TraceSpan]) -> tuple[TraceSpan, ...]:
    """Spans whose parent is missing: a service propagated a trace context without recording its own span."""
    known = {span.span_id for span in spans}
    return tuple(span for span in spans if span.parent_id and span.parent_id not in known)


def in_tree_order(spans: Sequence[TraceSpan]) -> list[tuple[TraceSpan, int]]:
    """Each span after its parent, with its depth. Spans whose parent is missing have depth 0."""
    below: dict[str, list[TraceSpan]] = {}
    for span in spans:
        below.setdefault(span.parent_id, []).append(span)
    left = {span.span_id for span in orphans(spans)}
    waiting = [(span, 0) for span in reversed(spans) if not span.parent_id or span.span_id in left]
    found: list[tuple[TraceSpan, int]] = []
    while waiting:
        span, depth = waiting.pop()
        found.append((span, depth))
        waiting += [(child, depth + 1) for child in reversed(below.pop(span.span_id, []))]
    return found


def operation(span: TraceSpan) -> str:
    """The span's display name: a service's route rather than its queue, a routing key rather than its exchange."""
    attributes = span.attributes
    if "http.route" in attributes:
        return f"{attributes.get('http.request.method', '')} {attributes['http.route']}".strip()
    if _MESSAGE in attributes:
        return f"{attributes[_MESSAGE]} {attributes.get('messaging.rabbitmq.destination.routing_key', '')}".strip()
    if attributes.get("db.system.name") == "redis":
        return f"redis {span.operation}"
    return span.operation
