"""``sim trace``: the waterfall of a request's spans, and the JSON document."""

from __future__ import annotations

import pytest
from click.testing import CliRunner

from sim.cli.app import cli
from sim.cli.stack.trace_view import WIDTH, summary, trace_document, waterfall
from sim.errors import BadInput
from sim.report.labels import duration_text
from sim.servers.protocols.trace_protocol import Trace, TraceSpan, in_tree_order

_TRACE = Trace(
    "4bf92f3577b34da6a3ce929d0e0e4736",
    (
        TraceSpan(
            "1",
            "",
            "api-gateway",
            "POST",
            100.0,
            0.2,
            "504",
            {"http.request.method": "POST", "http.route": "/api/orders/checkout"},
        ),
        TraceSpan("2", "1", "api-gateway", "publish ecommerce.direct:orders-service", 100.01, 0.18),
        TraceSpan("5", "9", "newsletters-service", "process a-queue-with-a-very-long-name", 100.15, 0.3),
        TraceSpan("3", "2", "orders-service", "process ecommerce.direct:orders-service", 100.05, 0.1),
        TraceSpan("4", "3", "orders-service", "COMMIT", 100.1, 0.0, "OperationalError"),
    ),
)


def test_spans_are_listed_below_their_parents_and_orphans_at_the_left() -> None:
    assert [(span.span_id, depth) for span, depth in in_tree_order(_TRACE.spans)] == [
        ("1", 0),
        ("2", 1),
        ("3", 2),
        ("4", 3),
        ("5", 0),
    ]


def test_waterfall_fits_the_terminal_and_marks_failed_spans() -> None:
    """Even the shortest span has a visible bar."""
    lines = list(waterfall(_TRACE))
    assert all(len(line) <= WIDTH for line, _ in lines)
    assert [failed for _, failed in lines] == [True, False, False, True, False]
    assert "POST /api/orders/checkout" in lines[0][0]
    assert "COMMIT: OperationalError" in lines[3][0]
    starts = [line.index("━") for line, _ in lines]
    assert starts == sorted(starts)
    assert len(summary(_TRACE)) <= WIDTH


def test_json_document_lists_spans_whose_parent_is_missing() -> None:
    document = trace_document(_TRACE)
    assert document["without_parent"] == ["5"]
    assert (document["duration_ms"], document["error"]) == (200.0, "504")
    assert document["spans"][1]["began_ms"] == 10.0


@pytest.mark.parametrize(("seconds", "text"), [(0.00042, "0.42 ms"), (0.038, "38 ms"), (1.2, "1.20 s")])
def test_duration_is_formatted_with_a_suitable_unit(seconds: float, text: str) -> None:
    assert duration_text(seconds) == text


def test_invalid_trace_id_is_bad_input() -> None:
    result = CliRunner().invoke(cli, ["trace", "orders"])
    assert isinstance(result.exception, BadInput)
