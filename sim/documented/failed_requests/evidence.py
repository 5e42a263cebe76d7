"""The evidence about failed requests as plain values, as recorded in a history and read by the report.

Like resets, it is recorded under a scenario name of its own, so that no verdict depends on it.
"""

from __future__ import annotations

import functools
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from pydantic import TypeAdapter

from sim.checks.operations import FAILED_REQUESTS, SIGNALS
from sim.documented.boards.time_series import TimeSeries
from sim.documented.record import plain
from sim.history import Observation, Outcome
from sim.servers.protocols.trace_protocol import Trace, in_tree_order, operation


@dataclass(frozen=True, slots=True)
class NestedSpan:
    """``depth`` is the number of calls above it; ``after_s`` is counted from the beginning of the trace."""

    depth: int
    service: str
    operation: str
    after_s: float
    duration_s: float
    error: str = ""


@dataclass(frozen=True, slots=True)
class Line:
    """A log line; ``after_s`` is counted from the request's first."""

    after_s: float
    server: str
    text: str


@dataclass(frozen=True, slots=True)
class FailedRequest:
    """``untraced`` says why there are no spans. ``left_out``: how many more spans and lines there were."""

    at_s: float
    method: str
    path: str
    status: int
    duration_s: float
    trace_id: str
    spans: tuple[NestedSpan, ...] = ()
    untraced: str = ""
    lines: tuple[Line, ...] = ()
    left_out: int = 0


@dataclass(frozen=True, slots=True)
class FailedRequests:
    """The failed requests of one scenario, which began at ``began_s``: count, period, and a few in full.

    ``problem``: why none is included, although some failed.
    """

    scenario: str
    began_s: float
    first_s: float = 0.0
    last_s: float = 0.0
    count: int = 0
    kept: tuple[FailedRequest, ...] = ()
    problem: str = ""


@dataclass(frozen=True, slots=True)
class ActiveAlert:
    """``state`` is ``pending`` or ``firing``; ``at_s`` is when it entered that state."""

    name: str
    state: str
    at_s: float
    summary: str = ""
    runbook: str = ""


@dataclass(frozen=True, slots=True)
class SeenPanel:
    """``panel`` is the part of Grafana's JSON model that is drawn; ``red``: it turned red meanwhile."""

    board: str
    panel: Mapping[str, Any]
    courses: tuple[TimeSeries, ...]
    red: bool


@dataclass(frozen=True, slots=True)
class Signals:
    """What the monitoring showed between two Unix times around a scenario's failed requests.

    ``missing`` says why nothing is known.
    """

    scenario: str
    from_unix_s: float = 0.0
    to_unix_s: float = 0.0
    alerts: tuple[ActiveAlert, ...] = ()
    panels: tuple[SeenPanel, ...] = ()
    missing: str = ""


def spans_of(trace: Trace) -> tuple[NestedSpan, ...]:
    """The spans in tree order: each after its parent."""
    return tuple(
        NestedSpan(
            depth=depth,
            service=span.service,
            operation=operation(span),
            after_s=round(span.began_s - trace.began_s, 6),
            duration_s=round(span.duration_s, 6),
            error=span.error,
        )
        for span, depth in in_tree_order(trace.spans)
    )


def as_observation(t_s: float, found: FailedRequests | Signals) -> Observation:
    op = FAILED_REQUESTS if isinstance(found, FailedRequests) else SIGNALS
    return Observation(t_s, FAILED_REQUESTS, "rig", op, found.scenario, Outcome.OK, plain(found))


def read_failures(observations: Iterable[Observation]) -> Mapping[str, FailedRequests]:
    """By scenario."""
    return {o.target: _requests().validate_python(o.detail) for o in observations if o.op == FAILED_REQUESTS}


def read_signals(observations: Iterable[Observation]) -> Mapping[str, Signals]:
    """By scenario."""
    return {o.target: _signals().validate_python(o.detail) for o in observations if o.op == SIGNALS}


@functools.cache
def _requests() -> TypeAdapter[FailedRequests]:
    return TypeAdapter(FailedRequests)


@functools.cache
def _signals() -> TypeAdapter[Signals]:
    return TypeAdapter(Signals)
