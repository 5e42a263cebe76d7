"""Lays out a scenario's failed requests for the page: each with its trace and log lines, then alerts and boards."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from markupsafe import Markup

from sim.documented.failed_requests.access_log import tells_of_failure
from sim.documented.failed_requests.evidence import (
    ActiveAlert,
    FailedRequest,
    FailedRequests,
    Line,
    NestedSpan,
    SeenPanel,
    Signals,
    read_failures,
    read_signals,
    spans_of,
)
from sim.documented.report.charts.board_panel import DrawnPanel, drawn_panel
from sim.documented.report.logged_spans import logged_spans
from sim.history import Observation
from sim.report.charts.svg import element
from sim.report.labels import duration_text, number_text
from sim.servers.protocols.log_protocol import at_least, level_of
from sim.servers.protocols.trace_protocol import Trace, operation

_DEEPEST = 8
_REPEATED = frozenset(
    {"ts", "level", "service", "pod", "message", "trace_id", "span_id", "parent_span_id", "request_id"}
)
"""Log fields that the page leaves out: it shows them elsewhere, or they do not help there."""
_BAD = at_least("warning")
_NOTHING_RED = (
    "No dashboard panel turned red: Prometheus scrapes every 30 s, and a short failure is over by then. The"
    " panel for failed requests:"
)


@dataclass(frozen=True, slots=True)
class SpanRow:
    """``bar`` shows the span's position within its trace."""

    depth: int
    service: str
    operation: str
    took: str
    error: str
    bar: Markup


@dataclass(frozen=True, slots=True)
class LineRow:
    after: str
    server: str
    text: str
    bad: bool


@dataclass(frozen=True, slots=True)
class RequestView:
    """``lines`` is None if the log lines are loaded on demand.

    ``untraced`` says why the store has no trace; ``spans`` then come from the log lines.
    """

    asked: str
    status: int
    took: str
    trace_id: str
    spans: tuple[SpanRow, ...]
    untraced: str
    lines: tuple[LineRow, ...] | None
    left_out: int = 0


@dataclass(frozen=True, slots=True)
class FailuresView:
    """``panels``, below the sentence ``boards``: each with whether it turned red.

    ``missing`` says why nothing is known of alerts and boards.
    """

    summary: str
    requests: tuple[RequestView, ...]
    alerts: tuple[str, ...]
    boards: str
    panels: tuple[tuple[DrawnPanel, bool], ...]
    missing: str


def failure_views(observations: Iterable[Observation]) -> Mapping[str, FailuresView]:
    """By scenario."""
    observed = tuple(observations)
    signals = read_signals(observed)
    unknown = "the run ended before they were queried"
    return {
        scenario: _view(found, signals.get(scenario, Signals(scenario, missing=unknown)))
        for scenario, found in read_failures(observed).items()
    }


def traced_view(trace: Trace) -> RequestView:
    """A request for which only the trace is known."""
    status = int(trace.entry.attributes.get("http.response.status_code", 0))
    return RequestView(
        asked=operation(trace.entry),
        status=status,
        took=duration_text(trace.entry.duration_s),
        trace_id=trace.trace_id,
        spans=_spans(spans_of(trace)),
        untraced="",
        lines=None,
    )


def _view(found: FailedRequests, signals: Signals) -> FailuresView:
    turned_red = any(seen.red for seen in signals.panels)
    return FailuresView(
        summary=_summary(found),
        requests=tuple(map(_request, found.kept)),
        alerts=tuple(map(_alert, signals.alerts)),
        boards="Dashboard panels that turned red meanwhile:" if turned_red else _NOTHING_RED,
        panels=tuple((_panel(seen, signals), seen.red) for seen in signals.panels),
        missing=signals.missing,
    )


def _panel(seen: SeenPanel, signals: Signals) -> DrawnPanel:
    named = {**seen.panel, "title": f"{seen.board}: {seen.panel['title']}"}
    from_s, to_s = signals.from_unix_s, signals.to_unix_s
    return drawn_panel(named, seen.courses, from_s, to_s, live_since_s=from_s)


def _summary(found: FailedRequests) -> str:
    if found.problem:
        return f"Some requests failed, and their evidence could not be collected: {found.problem}"
    if found.count == 1:
        return f"One request, {number_text(found.first_s)} s into the run."
    between = f"between {number_text(found.first_s)} s and {number_text(found.last_s)} s of the run"
    return f"{number_text(found.count)} requests {between}. One of each of the most frequent kinds was kept."


def _alert(alert: ActiveAlert) -> str:
    sentence = f"{alert.name} {alert.state} from {number_text(round(alert.at_s))} s of the run on: {alert.summary}"
    return f"{sentence}. What to do: {alert.runbook}" if alert.runbook else sentence


def _request(found: FailedRequest) -> RequestView:
    return RequestView(
        asked=f"{found.method} {found.path}",
        status=found.status,
        took=duration_text(found.duration_s),
        trace_id=found.trace_id,
        spans=_spans(found.spans or logged_spans(found)),
        untraced=found.untraced,
        lines=tuple(map(_line, found.lines)),
        left_out=found.left_out,
    )


def _spans(spans: Sequence[NestedSpan]) -> tuple[SpanRow, ...]:
    length_s = max((span.after_s + span.duration_s for span in spans), default=0.0)
    return tuple(_span(span, length_s) for span in spans)


def _span(span: NestedSpan, length_s: float) -> SpanRow:
    left, width = (100 * seconds / (length_s or 1) for seconds in (span.after_s, span.duration_s))
    drawn = element("rect", x=min(left, 99.0), y=0, width=max(width, 1.0), height=1)
    bar = element("svg", drawn, viewBox="0 0 100 1", preserveAspectRatio="none", aria_hidden="true")
    return SpanRow(
        min(span.depth, _DEEPEST), span.service, span.operation, duration_text(span.duration_s), span.error, bar
    )


def _line(line: Line) -> LineRow:
    bad = level_of(line.text) in _BAD or tells_of_failure(line.text)
    return LineRow(f"+{duration_text(line.after_s)}", line.server, readable(line.text), bad)


def readable(text: str) -> str:
    """A line of JSON as its message and the fields that say something; any other line as it is."""
    try:
        fields = json.loads(text)
    except ValueError:
        return text
    if not isinstance(fields, dict):
        return text
    message = [str(fields["message"])] if "message" in fields else []
    return " ".join((*message, *(f"{name}={_plain(value)}" for name, value in fields.items() if name not in _REPEATED)))


def _plain(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
