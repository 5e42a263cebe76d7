"""W3C trace context: valid headers are continued, invalid ones start a new trace; log lines have the trace id."""

from __future__ import annotations

import io
import json

import pytest

from sim.services.framework.telemetry.logs import Logs
from sim.services.framework.telemetry.tracing import continue_trace, current_trace, tracing

TRACE, SPAN = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"


def test_valid_traceparent_is_continued_with_new_span_id() -> None:
    trace = continue_trace(f"00-{TRACE}-{SPAN}-01")
    assert (trace.trace_id, trace.parent_id, trace.sampled) == (TRACE, SPAN, True)
    assert trace.span_id != SPAN
    assert trace.traceparent == f"00-{TRACE}-{trace.span_id}-01"
    assert continue_trace(f"00-{TRACE}-{SPAN}-00").traceparent.endswith("-00")


def test_extra_traceparent_fields_are_accepted_only_from_later_versions() -> None:
    """Version 00 has exactly four fields; later versions may append more."""
    assert continue_trace(f"01-{TRACE}-{SPAN}-01-more").trace_id == TRACE
    assert continue_trace(f"00-{TRACE}-{SPAN}-01-more").trace_id != TRACE


@pytest.mark.parametrize(
    "header",
    [
        None,
        7,
        "",
        "00",
        f"ff-{TRACE}-{SPAN}-01",
        f"00-{'0' * 32}-{SPAN}-01",
        f"00-{TRACE}-{'0' * 16}-01",
        f"00-{TRACE.upper()}-{SPAN}-01",
        f"00-{TRACE}-{SPAN}-01\n",
        f"01-{TRACE}-{SPAN}-01-{'x' * 600}",
    ],
)
def test_invalid_traceparent_starts_new_trace_without_parent(header: object) -> None:
    trace = continue_trace(header)
    assert (len(trace.trace_id), trace.parent_id, trace.trace_id == TRACE) == (32, "", False)


def _state(tracestate: object, traceparent: str = f"00-{TRACE}-{SPAN}-01") -> str:
    return continue_trace(traceparent, tracestate).state


def test_tracestate_is_forwarded_in_order_without_blanks_and_empty_members() -> None:
    """One invalid member, here a value that contains ``=``, invalidates the whole header."""
    assert _state("rojo=00f067aa0ba902b7 ,\t,congo=t61 rcW*=,, 1t@sys_-*/=~!") == ""
    assert (
        _state("rojo=00f067aa0ba902b7 ,\t,congo=t61 rcW*,, 1t@sys_-*/=~!")
        == "rojo=00f067aa0ba902b7,congo=t61 rcW*,1t@sys_-*/=~!"
    )


@pytest.mark.parametrize(
    "tracestate",
    [
        None,
        7,
        "",
        " , ",
        "foo",
        "FOO=1",
        "foo=",
        "foo =1",
        "foo=1=2",
        "foo=é",
        "foo=1\n",
        ",".join(f"k{n}=1" for n in range(33)),
    ],
)
def test_invalid_tracestate_is_dropped_but_trace_continues(tracestate: object) -> None:
    trace = continue_trace(f"00-{TRACE}-{SPAN}-01", tracestate)
    assert (trace.trace_id, trace.state) == (TRACE, "")


def test_tracestate_is_dropped_when_traceparent_is_invalid() -> None:
    assert _state("foo=1", f"00-{'0' * 32}-{SPAN}-01") == ""


def test_tracestate_over_512_characters_loses_longest_then_last_members() -> None:
    """Each system puts its own member first, so the last members are the oldest."""
    fits = ",".join(f"k{n:02}=" + "x" * 28 for n in range(15)) + ",z=" + "y" * 15
    assert len(fits) == 512
    assert _state(fits) == fits
    assert _state(f"long={'x' * 200},{fits}") == fits
    assert _state(f"a=1,{fits}") == f"a=1,{fits.rpartition(',')[0]}"
    assert len(_state(",".join(f"k{n:02}={'x' * 100}" for n in range(32)))) <= 512


def test_log_line_has_trace_id_only_inside_tracing_block() -> None:
    stream = io.BytesIO()
    logs = Logs("orders-service", "orders-1", "info", stream)
    with tracing(continue_trace(f"00-{TRACE}-{SPAN}-01")):
        logs.log("info", "inside é\nstill one line", status=201)
    logs.log("info", "outside")
    logs.log("debug", "too quiet")
    inside, outside = (json.loads(line) for line in stream.getvalue().splitlines())
    assert (inside["trace_id"], inside["parent_span_id"], inside["status"]) == (TRACE, SPAN, 201)
    assert (inside["service"], inside["pod"], inside["level"]) == ("orders-service", "orders-1", "info")
    assert "trace_id" not in outside
    assert current_trace() is None


def test_logged_exception_has_type_reason_and_traceback_in_one_line() -> None:
    stream = io.BytesIO()
    with pytest.raises(ZeroDivisionError) as raised:
        1 // int("0")
    Logs("s", "p", "error", stream).failure("handler failed", raised.value, route="orders.show")
    (line,) = (json.loads(line) for line in stream.getvalue().splitlines())
    assert (line["error"], line["reason"], line["route"]) == ("ZeroDivisionError", str(raised.value), "orders.show")
    assert "test_tracing.py" in line["trace"]
