"""Spans: what a process did for a trace, with names and attributes by OpenTelemetry's semantic conventions.

Nothing is recorded until an export is set up (:func:`recording_to`), and then for sampled traces only. A span holds no
secret and nothing about a person: SQL without its values, commands without their keys, paths as their templates.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from enum import Enum
from types import TracebackType
from typing import Final, NamedTuple, TypeAlias

from sim.services.framework.telemetry.tracing import Trace, current_trace

Attributes: TypeAlias = Mapping[str, str | int]
Description: TypeAlias = tuple[str, Attributes]
"""A span's name and attributes."""


class SpanKind(Enum):
    """The names of OpenTelemetry's span kinds."""

    SERVER = "SERVER"
    CLIENT = "CLIENT"
    PRODUCER = "PRODUCER"
    CONSUMER = "CONSUMER"


class Span(NamedTuple):
    """A finished operation. ``error`` is the error's type, empty for success. Times are Unix nanoseconds."""

    name: str
    kind: SpanKind
    trace: Trace
    began_ns: int
    ended_ns: int
    attributes: Attributes
    error: str = ""


Record: TypeAlias = Callable[[Span], None]
"""Takes a finished span from any thread, and returns at once."""
Sampler: TypeAlias = Callable[[Trace], bool]
"""Whether a trace that enters this process, or begins in it, is recorded."""


class _Export(NamedTuple):
    record: Record
    sampler: Sampler


_export: _Export | None = None


@contextmanager
def recording_to(record: Record, sampler: Sampler) -> Iterator[None]:
    """Record this process's spans during the ``with`` block."""
    global _export  # noqa: PLW0603 - one for each process, as OpenTelemetry's own
    _export = _Export(record, sampler)
    try:
        yield
    finally:
        _export = None


def entering(trace: Trace) -> Trace:
    """The trace of a request or message that has just arrived, after the sampler's decision."""
    if _export is None:
        return trace
    sampled = _export.sampler(trace)
    return trace if sampled is trace.sampled else trace._replace(sampled=sampled)


def is_recorded(trace: Trace) -> bool:
    return trace.sampled and _export is not None


def record(trace: Trace, kind: SpanKind, description: Description, duration_s: float, error: str = "") -> None:
    """Record ``trace``'s own span, which ends now. Does nothing unless :func:`is_recorded`."""
    if trace.sampled and _export is not None:
        ended_ns = time.time_ns()
        name, attributes = description
        began_ns = ended_ns - round(duration_s * 1e9)
        _export.record(Span(name, kind, trace, began_ns, ended_ns, attributes, error))


def operation(
    kind: SpanKind, describe: Callable[..., Description], *arguments: object, of: Trace | None = None
) -> AbstractContextManager[Trace | None]:
    """Record the ``with`` block as a span below the current trace's, or as ``of``'s own; an exception is its error.

    Gives the span's trace, whose ``traceparent`` belongs into the message that is sent; None when nothing is recorded.
    ``describe(*arguments)`` is called only when it is.
    """
    trace = of or current_trace()
    if trace is None or not trace.sampled or _export is None:
        return _NOT_RECORDED
    return _Operation(_export.record, of or trace.child(), kind, describe, arguments)


_NOT_RECORDED: Final = nullcontext(None)


class _Operation(AbstractContextManager[Trace]):
    __slots__ = ("_arguments", "_began_ns", "_describe", "_kind", "_record", "_trace")

    def __init__(
        self,
        record: Record,
        trace: Trace,
        kind: SpanKind,
        describe: Callable[..., Description],
        arguments: tuple[object, ...],
    ) -> None:
        self._record = record
        self._trace = trace
        self._kind = kind
        self._describe = describe
        self._arguments = arguments
        self._began_ns = 0

    def __enter__(self) -> Trace:
        self._began_ns = time.time_ns()
        return self._trace

    def __exit__(
        self, kind: type[BaseException] | None, _error: BaseException | None, _traceback: TracebackType | None
    ) -> None:
        name, attributes = self._describe(*self._arguments)
        error = "" if kind is None else kind.__name__
        self._record(Span(name, self._kind, self._trace, self._began_ns, time.time_ns(), attributes, error))
