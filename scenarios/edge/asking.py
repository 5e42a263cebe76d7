"""Helpers of the ingress scenarios: record TLS handshakes, requests, and the log lines that they cause."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Mapping
from typing import Any

from sim.checks import operations as ops
from sim.documented.servers.traefik.answers import NOBODY, answered_by
from sim.errors import Unreachable
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from sim.servers.protocols.ingress_protocol import Handshake, IngressServer, Visitor
from sim.support.waiting import poll

from ..platform.shoppers import new_trace

_LOGGED_S = 30.0


def shake_hands(
    context: ScenarioContext, ingress: IngressServer, phase: str, host: str = "", *, trusts_authority: bool = True
) -> Handshake:
    """Try one TLS handshake for ``host``, by default the ingress' own, and record it. Empty without a response."""
    target = host or ingress.host
    try:
        found = ingress.handshake(host, trusts_authority=trusts_authority)
    except Unreachable as error:
        context.record(ops.TLS, target, Outcome.INDETERMINATE, phase=phase, message=str(error))
        return Handshake()
    context.record(
        ops.TLS,
        target,
        Outcome.FAILED if found.refused_by else Outcome.OK,
        phase=phase,
        refused_by=found.refused_by,
        reason=found.reason,
        names=list(found.names),
        valid_for_s=round(found.valid_for_s),
        serial=found.serial,
    )
    return found


def visit(
    context: ScenarioContext,
    visitor: Visitor,
    path: str,
    phase: str,
    *,
    headers: Mapping[str, str] | None = None,
    timeout_s: float = 30.0,
    **detail: Any,
) -> str:
    """Send one request and record it, with the time at which it was sent. Returns who answered."""
    began_s = context.clock.now_s()
    reply = visitor.request("GET", path, headers=headers, timeout_s=timeout_s)
    return record_reply(context, began_s, path, reply, phase=phase, **detail)


def record_reply(context: ScenarioContext, began_s: float, path: str, reply: HttpReply, **detail: Any) -> str:
    """Record the response to a request that was sent at ``began_s``. Returns who answered."""
    by = answered_by(reply)
    outcome = Outcome.INDETERMINATE if by == NOBODY else Outcome.OK
    context.record_at(began_s, ops.INGRESS_REQUEST, path, outcome, by=by, **_seen(reply), **detail)
    return by


def _seen(reply: HttpReply) -> dict[str, Any]:
    found: dict[str, Any] = {"status": reply.status, "took_s": round(reply.latency_s, 4)}
    if "location" in reply.headers:
        found["location"] = reply.headers["location"]
    return found | ({"message": reply.message} if reply.message else {})


def health(context: ScenarioContext) -> str:
    """A path that the gateway answers itself and does not rate-limit."""
    return context.topology.gateway.health_path


def logged_path(context: ScenarioContext) -> str:
    """A path below ``/api`` without a route: the gateway answers 404 and logs the request."""
    return f"/api/sim-edge-{context.rng.getrandbits(48):012x}"


def traced(context: ScenarioContext) -> tuple[str, dict[str, str]]:
    """A trace id, and the header with which a client starts that trace."""
    trace_id, caller = new_trace(context)
    return trace_id, {"traceparent": f"00-{trace_id}-{caller}-01"}


def record_gateway_log(context: ScenarioContext, since_s: float, traces: Collection[str], last: str) -> None:
    """Record which of ``traces`` the gateway logged, and for which clients; waits for the one that was sent last."""

    def read() -> dict[str, list[str]]:
        found: dict[str, list[str]] = {}
        for spec in context.plan.of_kind("gateway"):
            for line in json_lines(context, spec.name, since_s):
                if line.get("trace_id") in traces:
                    found.setdefault(str(line["trace_id"]), []).append(str(line.get("client", "")))
        return found

    clients = poll(read, context.clock, deadline_s=_LOGGED_S, satisfied=lambda found: last in found)
    context.record(ops.GATEWAY_LOG, "", Outcome.OK, clients=clients)


def json_lines(context: ScenarioContext, server: str, since_s: float) -> Iterator[Mapping[str, Any]]:
    """The server's log lines that are JSON objects."""
    for _, text in context.control.log_lines_since(server, since_s):
        try:
            line = json.loads(text)
        except ValueError:
            continue
        if isinstance(line, dict):
            yield line
