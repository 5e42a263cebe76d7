"""Sends requests with known trace ids, and reads their spans back from the trace store."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final

from sim.checks import operations as ops
from sim.documented.checks.blast_radius import KINDS
from sim.errors import SimError
from sim.faults.kill import Kill
from sim.faults.pause import Pause
from sim.history import Outcome
from sim.scenario import Capability, Scenario, ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from sim.servers.protocols.trace_protocol import Trace, TraceServer, orphans
from sim.support.waiting import poll

from ..platform.selling import Sale, done, until
from ..platform.shoppers import address, enrol, new_trace
from ..platform.shopping_journey import INVOLVED
from .checks.delay import FOUND_WITHIN_S
from .checks.tracing import (
    ANSWERING,
    SILENT,
    WholeTrace,
    judge_broken_context,
    judge_delay,
    judge_failure,
    judge_silent_collector,
)

_ARRIVAL_S: Final = 20.0
_SETTLED_S: Final = 30.0
_POLL_S: Final = 0.1
_TIMED: Final = 5
_PAIRS: Final = 20
"""One window of six that is a third faster than its twin would leave the result open."""
_REQUESTS: Final = 60
_ACCEPTED: Final = 200
_FAILED: Final = 500
_FAILING: Final = "questions"
"""A service on which no other depends."""


def _order(context: ScenarioContext) -> None:
    """One checkout. Its events reach the other services after the reply, so the trace grows for a while."""
    sale, shopper = Sale.of(context, 1), enrol(context)
    address_id = sale.equip(shopper)
    trace_id, caller = new_trace(context)
    body = {"address_id": address_id}
    reply = shopper.ask("POST", "/api/orders/checkout", body, traceparent=f"00-{trace_id}-{caller}-01")
    context.record(ops.CHECKOUT, shopper.gateway.name, reply.outcome, status=reply.status, message=reply.message)
    document = reply.document()
    if reply.accepted and isinstance(document, Mapping):
        path = f"/api/orders/{document['order_id']}"
        until(context, lambda: bool(done(shopper.ask("GET", path))["settled"]), _SETTLED_S)
    services = {context.topology.gateway.name, *(context.topology.services[key].name for key in INVOLVED)}

    def whole(trace: Trace) -> bool:
        """Each service exports its spans in batches of its own, so a span may arrive before its parent."""
        return services <= set(trace.services) and all(span.parent_id == caller for span in orphans(trace.spans))

    _record_trace(context, trace_id, caller, whole)
    sale.withdraw()


def _broken_context(context: ScenarioContext) -> None:
    """Two requests of one trace. The second has an unrecorded parent span, as if a service lost the context."""
    trace_id, caller = new_trace(context)
    _, lost = new_trace(context)
    for parent in (caller, lost):
        _ping(context, trace_id, parent)
    _record_trace(
        context, trace_id, caller, lambda trace: {caller, lost} <= {span.parent_id for span in trace.spans}, lost=lost
    )


def _delay(context: ScenarioContext) -> None:
    """The first request is not counted: it makes each service load its exporter."""
    for number in range(1 + _TIMED):
        trace_id, caller = new_trace(context)
        _ping(context, trace_id, caller)
        _record_trace(
            context, trace_id, caller, lambda trace: len(trace.services) > 1, counted=number > 0, limit_s=FOUND_WITHIN_S
        )


def _silent_collector(context: ScenarioContext) -> None:
    """Windows of requests in pairs, all traced: one while the collector answers, one while it is frozen."""
    _window(context, "warm-up", 0)
    for pair in range(_PAIRS):
        # Each goes first in half of the pairs, so that a drift in machine speed affects both alike.
        for phase in (ANSWERING, SILENT) if pair % 2 == 0 else (SILENT, ANSWERING):
            if phase == ANSWERING:
                _window(context, phase, pair)
                continue
            with Pause(_store(context).name).inject(context) as effective:
                if effective:
                    _window(context, phase, pair)


def _failure(context: ScenarioContext) -> None:
    """Kill a service's database and send requests until one fails; then look for the request's trace and log lines."""
    service, gateway = context.topology.services[_FAILING], context.topology.gateway.name
    database = context.topology.databases[str(service.database)].deployment
    server, began_s = context.servers.sql(database), context.clock.now_s()

    def ask() -> tuple[str, str, HttpReply]:
        trace_id, caller = new_trace(context)
        headers = {"traceparent": f"00-{trace_id}-{caller}-01", "X-Forwarded-For": address(context)}
        return trace_id, caller, context.servers.gateway().request("GET", KINDS[_FAILING], headers=headers)

    def failed(asked: tuple[str, str, HttpReply]) -> bool:
        return asked[2].status >= _FAILED

    with Kill(database, ready=lambda: bool(server.version())).inject(context) as effective:
        if not effective:
            return
        trace_id, caller, reply = poll(ask, context.clock, deadline_s=_ARRIVAL_S, satisfied=failed, poll_s=_POLL_S)
    context.record(ops.CALL, _FAILING, reply.outcome, status=reply.status)
    _record_trace(
        context,
        trace_id,
        caller,
        lambda trace: {span.service for span in trace.spans if span.error} >= {gateway, service.name},
        expected=[gateway, service.name],
    )
    for app in (gateway, service.name):
        pods = [pod.name for pod in context.plan.servers if pod.app == app]
        lines = [text for pod in pods for _, text in context.control.log_lines_since(pod, began_s) if trace_id in text]
        context.record(ops.TRACE, app, Outcome.OK, lines=len(lines))


def _window(context: ScenarioContext, phase: str, pair: int) -> None:
    trace_id, caller = new_trace(context)
    replies = [_ping(context, trace_id, caller) for _ in range(_REQUESTS)]
    taken_s = [round(latency_s, 6) for latency_s, answered in replies if answered]
    refused = len(replies) - len(taken_s)
    context.record(ops.LATENCIES, phase, Outcome.OK, pair=pair, taken_s=taken_s, refused=refused)


def _ping(context: ScenarioContext, trace_id: str, parent: str) -> tuple[float, bool]:
    """The lightest request that passes the gateway, the broker and a service."""
    running = {server.app for server in context.plan.of_kind("service") if server.keeps_contract}
    service = next(key for key, documented in context.topology.services.items() if documented.name in running)
    headers = {"traceparent": f"00-{trace_id}-{parent}-01", "X-Forwarded-For": address(context)}
    reply = context.servers.gateway().request("GET", f"/api/{service}/ping", headers=headers)
    return reply.latency_s, reply.status == _ACCEPTED


def _store(context: ScenarioContext) -> TraceServer:
    found: TraceServer = context.servers.client(context.plan.of_kind("jaeger")[0].name)
    return found


def _record_trace(
    context: ScenarioContext, trace_id: str, caller: str, whole: Callable[[Trace], bool], **detail: Any
) -> None:
    """Wait until the trace is complete or the deadline passes, and record the spans that were seen last.

    It is not read once more: by then it may have grown by a span whose parent is still on its way.
    """
    store, began_s = _store(context), context.clock.now_s()

    def arrived(found: Trace | None) -> bool:
        return found is not None and whole(found)

    try:
        trace = poll(
            lambda: store.trace(trace_id), context.clock, deadline_s=_ARRIVAL_S, satisfied=arrived, poll_s=_POLL_S
        )
        waited_s = round(context.clock.now_s() - began_s, 3)
    except SimError as error:
        context.record(ops.SPANS, trace_id, Outcome.INDETERMINATE, caller=caller, message=str(error), **detail)
        return
    complete, spans = arrived(trace), _rows(trace) if trace else []
    context.record(
        ops.SPANS, trace_id, Outcome.OK, caller=caller, complete=complete, waited_s=waited_s, spans=spans, **detail
    )


def _rows(trace: Trace) -> list[dict[str, str]]:
    fields: Iterable[str] = ("span_id", "parent_id", "service", "operation", "error")
    return [{name: str(getattr(span, name)) for name in fields} for span in trace.spans]


SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="observability/tracing-order",
        claim="An order produces one trace, with a span for every service it passed, each a child of its caller's.",
        section="9",
        needs=("gateway", "service", "jaeger"),
        all_services=True,
        needs_reset_after=True,
        run=_order,
        judge=WholeTrace(INVOLVED),
        source="W3C Trace Context; OpenTelemetry semantic conventions",
    ),
    Scenario(
        name="observability/tracing-broken-context",
        claim="Where a service loses the context of a request, the trace shows the break.",
        section="9",
        needs=("gateway", "service", "jaeger"),
        run=_broken_context,
        judge=judge_broken_context,
        essential=False,
        source="W3C Trace Context",
    ),
    Scenario(
        name="observability/tracing-failure",
        claim="The trace and the log lines of a failed request identify the service that failed.",
        section="9",
        needs=("gateway", "service", "mysql", "jaeger"),
        run=_failure,
        judge=judge_failure,
        essential=False,
        source="W3C Trace Context; OpenTelemetry semantic conventions, Recording errors",
        capabilities=(Capability.FAULTS,),
    ),
    Scenario(
        name="observability/tracing-delay",
        claim=f"A request's spans are found within {FOUND_WITHIN_S:g} s.",
        section="9",
        needs=("gateway", "service", "jaeger"),
        run=_delay,
        judge=judge_delay,
        essential=False,
        source="sim's own limit: the document gives none",
    ),
    Scenario(
        name="observability/tracing-silent-collector",
        claim="A frozen trace collector slows no request.",
        section="9",
        needs=("gateway", "service", "jaeger"),
        run=_silent_collector,
        judge=judge_silent_collector,
        essential=False,
        exclusive=True,
        source="OpenTelemetry specification, Error handling",
        capabilities=(Capability.FAULTS,),
    ),
)
