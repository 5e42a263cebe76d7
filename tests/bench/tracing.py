"""What traces and collected logs cost: the gateway's throughput with both against neither, memory, and delay.

Both sides use the same processes in short alternating turns, so that changes in machine load affect both alike. With
both: the gateway samples traces as usual and the log agent runs. With neither: a header of the same length says that
the caller does not trace, and the agent is frozen. The services write their log lines on both sides. A turn with both
includes the collectors' CPU time until the agent has caught up.
"""

from __future__ import annotations

import secrets
import time
from collections.abc import Callable, Container, Iterable, Mapping
from pathlib import Path
from typing import Final

import docker

from sim.documented.containers.stack import DocumentedStack, open_stack
from sim.documented.servers.kinds import KINDS
from sim.support.waiting import wait_until
from tests.bench.http_load import Target, http_rate
from tests.bench.measuring import STACK, Figure, keep, sim

_PATH: Final = "/api/products?limit=1"
"""Both the gateway and the service log it, unlike a ping."""
_TRACED_KINDS: Final = ("gateway", "service")
_COLLECTING_KINDS: Final = ("jaeger", "log-agent", "redis")
_UNTRACED: Final = f"traceparent: 00-{'1' * 32}-{'1' * 16}-00\r\n"
_AS_USUAL: Final = f"traceparent: 00-{'0' * 32}-{'0' * 16}-01\r\n"
"""Invalid, so the gateway decides by itself."""
_IN_FLIGHT: Final = 32
_TURN_S: Final = 3.0
_TURNS: Final = 6
"""Of each side, for each of ``rounds``."""
_DELAYS: Final = 10
_FOUND_S: Final = 60.0
_POLL_S: Final = 0.05
_MIB: Final = 2**20


def measure(client: docker.DockerClient, rounds: int, reports: Path) -> None:
    """One stack, both sides in turns."""
    try:
        sim("up", "--stack", STACK, "--limits", "none", "--only", "gateway,products,jaeger,log-agent")
        stack = open_stack(client, STACK)
        _without(stack)
        untraced_mib = _memory_mib(stack, _TRACED_KINDS)
        _with(stack)
        exporters_mib = _memory_mib(stack, _TRACED_KINDS) - untraced_mib
        pairs = []
        for number in range(rounds * _TURNS):
            turn = {side: side(stack) for side in ((_without, _with) if number % 2 == 0 else (_with, _without))}
            pairs.append((turn[_without], turn[_with]))
        memory_mib = {
            "trace store": _memory_mib(stack, ("jaeger",)),
            "log agent": _memory_mib(stack, ("log-agent",)),
            "log streams": sum(s.size_bytes for s in stack.servers.client(_agent(stack)).sizes().values()) / _MIB,
            "span exporters": exporters_mib,
        }
        span_delays_s = [_delay_s(stack, _has_spans) for _ in range(_DELAYS)]
        line_delays_s = [_delay_s(stack, _has_lines) for _ in range(_DELAYS)]
    finally:
        sim("down", "--stack", STACK)
    figures = (
        Figure("requests with traces and logs ÷ without", "≥", 0.95, [on["rate"] / off["rate"] for off, on in pairs]),
        Figure(
            "requests for a CPU second, with ÷ without", "≥", 0.95, [off["cpu_s"] / on["cpu_s"] for off, on in pairs]
        ),
        Figure("requests a second with traces and logs", "≥", 0, [on["rate"] for _, on in pairs]),
        Figure("answers that were not 200", "≤", 0, [side["refused"] for pair in pairs for side in pair]),
        Figure(f"MiB for {', '.join(memory_mib)}", "≤", 200, [sum(memory_mib.values())]),
        Figure("seconds until a request's spans are found", "≤", 2, span_delays_s),
        Figure("seconds until a request's log lines are found", "≤", 2, line_delays_s),
    )
    raw = {"pairs": pairs, "memory_mib": memory_mib, "span_delays_s": span_delays_s, "line_delays_s": line_delays_s}
    keep("Tracing", figures, raw, reports)


def _with(stack: DocumentedStack) -> Mapping[str, float]:
    return _turn(stack, _AS_USUAL, finish=lambda: _delay_s(stack, _has_lines, sampled=False))


def _without(stack: DocumentedStack) -> Mapping[str, float]:
    stack.control.pause(_agent(stack))
    try:
        turn = _turn(stack, _UNTRACED, finish=lambda: None)
    finally:
        stack.control.unpause(_agent(stack))
    _delay_s(stack, _has_lines, sampled=False)  # the agent's backlog must not burden the next turn
    return turn


def _turn(stack: DocumentedStack, header: str, finish: Callable[[], object]) -> Mapping[str, float]:
    gateway = stack.plan.of_kind("gateway")[0]
    target = Target(gateway.address, gateway.port("http").number, _PATH, header)
    before_s, began_s = _cpu_s(stack), time.monotonic()
    rate, refused = http_rate(target, _IN_FLIGHT, _TURN_S)
    requests = rate * (time.monotonic() - began_s)
    cpu_s, collected_s = _cpu_s(stack) - before_s, _cpu_s(stack, _COLLECTING_KINDS)
    finish()
    cpu_s += _cpu_s(stack, _COLLECTING_KINDS) - collected_s  # the others only idle meanwhile
    return {"rate": rate, "refused": refused, "cpu_s": cpu_s / requests}


def _delay_s(
    stack: DocumentedStack, found: Callable[[DocumentedStack, str, float], bool], *, sampled: bool = True
) -> float:
    """Send one request; returns the time from its response until ``found(stack, trace id, Unix time of sending)``."""
    trace_id, sent_s = secrets.token_hex(16), time.time()
    headers = {"traceparent": f"00-{trace_id}-{'1' * 16}-{int(sampled):02}"}
    stack.servers.gateway().request("GET", _PATH, headers=headers)
    return wait_until(
        lambda: None if found(stack, trace_id, sent_s) else "not found",
        f"trace {trace_id} arrives",
        stack.clock,
        deadline_s=_FOUND_S,
        poll_s=_POLL_S,
    )


def _has_spans(stack: DocumentedStack, trace_id: str, _sent_s: float) -> bool:
    trace = stack.servers.client(stack.plan.of_kind("jaeger")[0].name).trace(trace_id)
    return trace is not None and len(trace.services) > 1


def _has_lines(stack: DocumentedStack, trace_id: str, sent_s: float) -> bool:
    apps = (stack.plan.of_kind("gateway")[0].app, "products-service")
    entries = stack.servers.client(_agent(stack)).entries(apps, since_s=sent_s)
    return {entry.app for entry in entries if entry.trace_id == trace_id} == set(apps)


def _agent(stack: DocumentedStack) -> str:
    return stack.plan.of_kind("log-agent")[0].name


def _memory_mib(stack: DocumentedStack, kinds: Iterable[str]) -> float:
    servers = (server for kind in kinds for server in stack.plan.of_kind(kind))
    return sum(stack.control.usage(server.name).memory_bytes for server in servers) / _MIB


def _cpu_s(stack: DocumentedStack, kinds: Container[str] = KINDS) -> float:
    return sum(stack.control.usage(server.name).cpu_s for server in stack.plan.servers if server.kind in kinds)
