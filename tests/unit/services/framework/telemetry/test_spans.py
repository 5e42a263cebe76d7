"""Which requests are traced, what a span records, and that an unreachable collector never blocks a service."""

from __future__ import annotations

import time
from collections.abc import Callable
from types import SimpleNamespace

import pytest
import requests

from sim.services.framework.telemetry import span_conventions as conventions
from sim.services.framework.telemetry.sampling import limited, sampler_of
from sim.services.framework.telemetry.span_export import MOST_WAITING, SpanExport, exporting_spans
from sim.services.framework.telemetry.spans import (
    Span,
    SpanKind,
    entering,
    is_recorded,
    operation,
    record,
    recording_to,
)
from sim.services.framework.telemetry.tracing import background_trace, continue_trace, tracing
from tests.unit.samples.reserved_ports import reserved_port
from tests.unit.services.spans_sample import trace_store

TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"
SAMPLED = f"00-{TRACE}-00f067aa0ba902b7-01"
UNSAMPLED = f"{SAMPLED[:-2]}00"
DATABASE = SimpleNamespace(db="orders_db", host="mysql", port=3306)


def _sql(statement: str) -> tuple[str, dict[str, object]]:
    name, attributes = conventions.sql(statement, DATABASE)
    return name, dict(attributes)


def test_operation_becomes_child_span_with_duration_and_exception_type() -> None:
    """Only the exception's type is recorded: its message can contain personal data."""
    found: list[Span] = []
    with recording_to(found.append, lambda trace: trace.sampled), tracing(continue_trace(SAMPLED)) as trace:
        with operation(SpanKind.CLIENT, conventions.redis_command, "GET", "redis", 6379) as own:
            assert own is not None
            assert own.traceparent.split("-")[1] == TRACE
        with pytest.raises(LookupError), operation(SpanKind.CLIENT, _sql, "SELECT 1"):
            raise LookupError("somebody@example.com")
        record(trace, SpanKind.SERVER, conventions.http_request("GET", "/api/orders/{order_id}", 200), 0.5)
    get, select, entry = found
    assert (get.name, get.trace.parent_id, get.error) == ("GET", trace.span_id, "")
    assert (select.name, select.error) == ("SELECT", "LookupError")
    assert "example.com" not in repr(found)
    assert (entry.trace, entry.name) == (trace, "GET /api/orders/{order_id}")
    assert entry.ended_ns - entry.began_ns == 500_000_000
    assert all(span.began_ns <= span.ended_ns for span in found)


def test_no_span_is_created_without_exporter_or_for_unsampled_trace() -> None:
    """Not even the span's name and attributes are computed, because that is the expensive part."""

    def describe() -> tuple[str, dict[str, str]]:
        raise AssertionError

    found: list[Span] = []
    with tracing(continue_trace(SAMPLED)) as trace, operation(SpanKind.CLIENT, describe) as own:
        assert own is None
        assert not is_recorded(trace)
    with recording_to(found.append, lambda trace: trace.sampled):
        for unwanted in (continue_trace(UNSAMPLED), background_trace()):
            with tracing(unwanted), operation(SpanKind.CLIENT, describe) as own:
                assert own is None
        with operation(SpanKind.CLIENT, describe) as own:
            assert own is None
    assert found == []


@pytest.mark.parametrize(
    ("variables", "traceparent", "sampled"),
    [
        ({}, SAMPLED, True),
        ({}, UNSAMPLED, False),
        ({}, None, True),
        ({"OTEL_TRACES_SAMPLER": "always_on"}, UNSAMPLED, True),
        ({"OTEL_TRACES_SAMPLER": "always_off"}, SAMPLED, False),
        ({"OTEL_TRACES_SAMPLER": "parentbased_always_off"}, SAMPLED, True),
        ({"OTEL_TRACES_SAMPLER": "parentbased_always_off"}, None, False),
        ({"OTEL_TRACES_SAMPLER": "parentbased_traceidratio", "OTEL_TRACES_SAMPLER_ARG": "0"}, None, False),
        # The sampler compares the last 8 bytes of the trace id with the ratio: here they are 0.64 of their maximum.
        ({"OTEL_TRACES_SAMPLER": "traceidratio", "OTEL_TRACES_SAMPLER_ARG": "0.63"}, SAMPLED, False),
        ({"OTEL_TRACES_SAMPLER": "traceidratio", "OTEL_TRACES_SAMPLER_ARG": "0.65"}, SAMPLED, True),
    ],
)
def test_otel_sampler_variables_decide_which_traces_are_recorded(
    variables: dict[str, str], traceparent: str | None, *, sampled: bool
) -> None:
    """Parent-based samplers follow the caller's sampled flag, the others ignore it."""
    with recording_to(lambda _span: None, sampler_of(variables)):
        assert entering(continue_trace(traceparent)).sampled is sampled


def test_number_of_new_traces_per_second_is_limited() -> None:
    """The limit keeps the cost of tracing out of load-test results."""
    now_s = [0.0]
    sample = limited(2, lambda: now_s[0])
    trace = continue_trace(None)
    assert [sample(trace) for _ in range(4)] == [True, True, False, False]
    now_s[0] = 0.5
    assert [sample(trace) for _ in range(2)] == [True, False]


@pytest.mark.parametrize(
    "variables",
    [
        {"OTEL_TRACES_SAMPLER": "sometimes"},
        {"OTEL_TRACES_SAMPLER": "traceidratio", "OTEL_TRACES_SAMPLER_ARG": "2"},
    ],
)
def test_invalid_sampler_variable_logs_one_warning_and_disables_tracing(variables: dict[str, str]) -> None:
    logged: list[str] = []
    environment = {"OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:1", **variables}
    with exporting_spans(environment, "orders-service", "orders-0", lambda level, *_, **__: logged.append(level)):
        assert not is_recorded(continue_trace(None))
    assert logged == ["warning"]


def test_span_names_contain_operation_and_table_but_no_values() -> None:
    name, attributes = _sql("SELECT id FROM outbox\n ORDER BY id LIMIT %s FOR UPDATE SKIP LOCKED")
    assert name == "SELECT outbox"
    assert attributes["db.query.text"] == "SELECT id FROM outbox ORDER BY id LIMIT %s FOR UPDATE SKIP LOCKED"
    assert _sql("INSERT INTO orders (id) VALUES (%s) ON DUPLICATE KEY UPDATE id = id")[0] == "INSERT orders"
    assert _sql("COMMIT")[0] == "COMMIT"
    assert conventions.processed("ecommerce.direct", "orders", "orders", "1")[0] == "process ecommerce.direct:orders"
    assert conventions.http_request("BREW", "", 405)[0] == "BREW"


def test_exported_spans_reach_trace_store_with_ids_parents_and_error_tags(monkeypatch: pytest.MonkeyPatch) -> None:
    with trace_store() as site:
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", site.collector)
        environment = {"OTEL_EXPORTER_OTLP_ENDPOINT": site.collector}
        with exporting_spans(environment, "orders-service", "orders-0", _append_message_to(logged := [])):
            trace = entering(continue_trace(None))
            with (
                tracing(trace),
                pytest.raises(OSError, match="lost"),
                operation(SpanKind.CLIENT, _sql, "COMMIT") as own,
            ):
                raise OSError("lost")
            record(trace, SpanKind.SERVER, conventions.http_request("POST", "/api/orders", 503), 0.01, "503")
            found = _wait_for_two_spans(lambda: _fetch_spans(f"{site.query}/api/traces/{trace.trace_id}"))
    assert own is not None
    commit, entry = sorted(found, key=lambda span: str(span["operationName"]))
    assert (entry["spanID"], entry["references"]) == (trace.span_id, [])
    assert (commit["spanID"], commit["references"][0]["spanID"]) == (own.span_id, trace.span_id)
    tags = {tag["key"]: tag["value"] for tag in commit["tags"]}
    assert (tags["error.type"], tags["error"], tags["span.kind"]) == ("OSError", True, "client")
    assert (tags["db.system.name"], tags["db.namespace"]) == ("mysql", "orders_db")
    assert logged == []


def test_unreachable_collector_blocks_neither_recording_nor_shutdown(monkeypatch: pytest.MonkeyPatch) -> None:
    """Ten times more spans are recorded than the queue holds."""
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "0.5")
    export = SpanExport("orders-service", "orders-0", _append_message_to([]))
    span = Span("GET", SpanKind.CLIENT, continue_trace(None), 0, 1, {})
    with reserved_port() as port:
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", f"http://127.0.0.1:{port}")
        began_s = time.process_time()
        for _ in range(10 * MOST_WAITING):
            export.record(span)
        assert len(export._waiting) <= MOST_WAITING
        export.close(0.1)
        assert time.process_time() - began_s < 5
        # The thread must not outlive the test: it would send to a port that another test may be given.
        export.close(60)


def _append_message_to(lines: list[str]) -> Callable[..., None]:
    return lambda _level, message, **_fields: lines.append(message)


def _fetch_spans(url: str) -> list[dict[str, object]]:
    answer = requests.get(url, timeout=60)
    return list(answer.json()["data"][0]["spans"]) if answer.status_code == 200 else []


def _wait_for_two_spans(ask: Callable[[], list[dict[str, object]]]) -> list[dict[str, object]]:
    deadline_s = time.monotonic() + 60
    while len(found := ask()) < 2:
        assert time.monotonic() < deadline_s, found
        time.sleep(0.05)
    return found
