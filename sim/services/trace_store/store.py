"""Keeps spans in memory, up to a number of bytes. Beyond that the oldest traces are dropped whole."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable
from typing import Final, NamedTuple

MOST_BYTES: Final = 32 * 2**20
_OWN_BYTES: Final = 400
"""The measured memory overhead of a span beyond its encoded form."""


class StoredSpan(NamedTuple):
    """``encoded`` is the span as OTLP's protobuf message, ``resource`` that of its process. Unix nanoseconds."""

    trace_id: str
    service: str
    name: str
    began_ns: int
    ended_ns: int
    failed: bool
    encoded: bytes
    resource: bytes

    @property
    def size_bytes(self) -> int:
        return _OWN_BYTES + len(self.encoded)


class Search(NamedTuple):
    """Finds traces with a span that matches all conditions."""

    service: str
    operation: str = ""
    failed: bool = False
    shortest_ns: int = 0
    longest_ns: int = 2**63
    since_ns: int = 0
    until_ns: int = 2**63
    most: int = 100

    def matches(self, span: StoredSpan) -> bool:
        return (
            span.service == self.service
            and self.operation in {"", span.name}
            and (span.failed or not self.failed)
            and self.shortest_ns <= span.ended_ns - span.began_ns <= self.longest_ns
            and self.since_ns <= span.began_ns <= self.until_ns
        )


class TraceStore:
    """Used from one thread."""

    def __init__(self, most_bytes: int = MOST_BYTES) -> None:
        self._most_bytes = most_bytes
        self._traces: OrderedDict[str, list[StoredSpan]] = OrderedDict()
        self._bytes = 0

    def add(self, spans: Iterable[StoredSpan]) -> None:
        for span in spans:
            self._traces.setdefault(span.trace_id, []).append(span)
            self._bytes += span.size_bytes
        while self._bytes > self._most_bytes:
            _, dropped = self._traces.popitem(last=False)
            self._bytes -= sum(span.size_bytes for span in dropped)

    def trace(self, trace_id: str) -> tuple[StoredSpan, ...]:
        """Its spans in order of arrival; none when it is not known."""
        return tuple(self._traces.get(trace_id, ()))

    def services(self) -> list[str]:
        return sorted({span.service for spans in self._traces.values() for span in spans})

    def find(self, search: Search) -> list[tuple[StoredSpan, ...]]:
        """The newest first."""
        found = [spans for spans in self._traces.values() if any(map(search.matches, spans))]
        found.sort(key=lambda spans: min(span.began_ns for span in spans), reverse=True)
        return [tuple(spans) for spans in found[: search.most]]
