"""W3C trace context: parsed, continued, and available to tasks, worker threads and log lines."""

from __future__ import annotations

import re
import secrets
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final, NamedTuple

_TRACEPARENT: Final = re.compile(r"([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?")
# A key, or ``tenant@system``, then a value that does not end in a space.
_MEMBER: Final = re.compile(r"[a-z0-9][a-z0-9_\-*/@]{0,255}=[ -+\--<>-~]{0,255}[!-+\--<>-~]")
_MOST_MEMBERS: Final = 32
_LONG_MEMBER: Final = 128
LONGEST_STATE: Final = 512
"""The length that every system must propagate; anything longer is cut."""
_NO_TRACE: Final = "0" * 32
_NO_SPAN: Final = "0" * 16


class Trace(NamedTuple):
    """A trace and its current span; ``parent_id`` is empty where the trace began here.

    ``state`` is the ``tracestate`` header, data of other tracing systems, to send with outgoing calls.
    """

    trace_id: str
    span_id: str
    parent_id: str
    sampled: bool
    state: str = ""

    @property
    def traceparent(self) -> str:
        """The ``traceparent`` header for outgoing calls."""
        return f"00-{self.trace_id}-{self.span_id}-{'01' if self.sampled else '00'}"

    def child(self) -> Trace:
        """A new span below this one."""
        return self._replace(span_id=secrets.token_hex(8), parent_id=self.span_id)


def continue_trace(traceparent: object, tracestate: object = None) -> Trace:
    """A new span in the caller's trace, or in a new trace when the header is absent or invalid.

    ``tracestate`` belongs to the caller's trace: without a valid ``traceparent`` it is dropped. An invalid
    ``tracestate`` does not affect the trace.
    """
    match = _TRACEPARENT.fullmatch(traceparent) if isinstance(traceparent, str) and len(traceparent) < 512 else None
    if match is not None:
        version, trace_id, parent_id, flags, more = match.groups()
        forbidden = version == "ff" or (version == "00" and more is not None)
        if not forbidden and trace_id != _NO_TRACE and parent_id != _NO_SPAN:
            sampled = bool(int(flags, 16) & 1)
            return Trace(trace_id, secrets.token_hex(8), parent_id, sampled, _passed_on(tracestate))
    return Trace(secrets.token_hex(16), secrets.token_hex(8), "", sampled=True)


def background_trace() -> Trace:
    """A new trace for work that no request caused: log lines carry it, and no spans are made for it."""
    return continue_trace(None)._replace(sampled=False)


def _passed_on(tracestate: object) -> str:
    """The list members in W3C format, or nothing if invalid. If too long, drop the longest members, then the last."""
    if not isinstance(tracestate, str):
        return ""
    members = [member for part in tracestate.split(",") if (member := part.strip(" \t"))]
    if len(members) > _MOST_MEMBERS or not all(map(_MEMBER.fullmatch, members)):
        return ""
    if len(",".join(members)) > LONGEST_STATE:
        members = [member for member in members if len(member) <= _LONG_MEMBER]
    while len(",".join(members)) > LONGEST_STATE:
        members.pop()
    return ",".join(members)


_current: ContextVar[Trace | None] = ContextVar("trace", default=None)


def current_trace() -> Trace | None:
    return _current.get()


@contextmanager
def tracing(trace: Trace) -> Iterator[Trace]:
    """Run the ``with`` block in ``trace``, for the current task or thread.

    A worker thread does not inherit it: pass the :class:`Trace` and enter it there.
    """
    token = _current.set(trace)
    try:
        yield trace
    finally:
        _current.reset(token)
