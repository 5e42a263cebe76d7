"""The ingress under faults and load: an unhealthy or dead gateway, a flood of requests, a killed controller."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import ExitStack, closing
from functools import partial
from typing import Any

from sim.checks import operations as ops
from sim.documented.repeating import repeat
from sim.documented.servers.traefik.answers import BREAKER, GATEWAY, NOBODY, RATE_LIMIT, UNHEALTHY, answered_by
from sim.faults.kill import Kill
from sim.faults.pause import Pause
from sim.faults.together import Together
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.support.waiting import poll
from sim.topology.plan.model import ServerSpec

from ..failover.serving import ready, serves
from ..platform.shoppers import address
from .asking import health, record_reply, visit
from .checks.outages import AFTER, BEFORE, CLOSED_S, DURING, NEIGHBOUR, is_doubtful

_MARKED_DOWN_S = 30.0
_RECOVERY_S = 45.0
# Long enough for an answer on a busy machine: only a frozen pod takes longer.
_HUNG_S = 20.0
_WHILE_UNHEALTHY = 10
# The health check may be quicker than the circuit breaker: then there is no failing gateway left to open it.
_KILLS = 3
_OPENS_S = 8.0
_PACE_S = 0.05
_FAILING_PACE_S = 0.01
"""Failures must outnumber the successes of the last ten seconds before the next health check."""
_OPEN_S = 0.5
_FLOODS = 4
_NEIGHBOUR_EVERY = 20
_CONNECTIONS = 80
"""With more, the last burst could bring the 100 refusals after which Fail2Ban bans the client."""


def unhealthy_gateway(context: ScenarioContext) -> None:
    """Freeze a gateway pod: it accepts connections and answers nothing, not even its health check."""
    victim = context.rng.choice(context.plan.of_kind("gateway"))
    ingress = context.servers.ingress()
    with closing(ingress.visitor()) as visitor:
        visit(context, visitor, health(context), BEFORE)
        with Pause(victim.name).inject(context):
            _await_backend(context, victim, up=False, deadline_s=_MARKED_DOWN_S)
            for _ in range(_WHILE_UNHEALTHY):
                if visit(context, visitor, health(context), DURING, timeout_s=_HUNG_S) == NOBODY:
                    break
        _await_backend(context, victim, up=True, deadline_s=_RECOVERY_S)
        visit(context, visitor, health(context), AFTER)


def _await_backend(context: ScenarioContext, victim: ServerSpec, *, up: bool, deadline_s: float) -> None:
    """Wait until the ingress marks the pod as up or down."""
    began_s, ingress = context.clock.now_s(), context.servers.ingress()

    def gets_requests() -> bool:
        return any(found for host, found in ingress.backends().items() if host in victim.aliases)

    found = poll(gets_requests, context.clock, deadline_s=deadline_s, satisfied=lambda seen: seen is up)
    after_s = round(context.clock.now_s() - began_s, 3)
    context.record(ops.BACKENDS, victim.name, Outcome.OK, up=found, wanted=up, after_s=after_s)


def circuit_breaker(context: ScenarioContext) -> None:
    """Kill every gateway pod and keep sending requests until the circuit breaker answers; then start them and wait."""
    gateways = [spec.name for spec in context.plan.of_kind("gateway")]
    with closing(context.servers.ingress().visitor()) as visitor:
        visit(context, visitor, health(context), BEFORE)
        for attempt in range(1, _KILLS + 1):
            with Together(tuple(Kill(name, partial(ready(context), name)) for name in gateways)).inject(context):
                last = poll(
                    lambda: visit(context, visitor, health(context), DURING),
                    context.clock,
                    deadline_s=_OPENS_S,
                    satisfied=lambda by: by in {BREAKER, UNHEALTHY},
                    poll_s=_FAILING_PACE_S,
                )
            if last == BREAKER or attempt == _KILLS:
                break
            context.record(ops.REPEAT, "the kill of the gateways", Outcome.OK, why=f"{last} answered, not the breaker")
            _until_served(context, health(context), for_s=_OPEN_S)
    _until_served(context, health(context), for_s=CLOSED_S)


def _until_served(context: ScenarioContext, path: str, *, for_s: float) -> None:
    """Send requests over new connections until only the gateway has answered for ``for_s``."""
    since_s = context.clock.now_s()

    def served() -> bool:
        nonlocal since_s
        sent_s = context.clock.now_s()  # the check counts up to when the last request was sent, too
        with closing(context.servers.ingress().visitor()) as visitor:
            if visit(context, visitor, path, AFTER) != GATEWAY:
                since_s = context.clock.now_s()
        return sent_s - since_s >= for_s

    poll(served, context.clock, deadline_s=_RECOVERY_S, poll_s=_PACE_S)


def repeat_doubtful_flood(context: ScenarioContext, flood: Callable[[], Mapping[str, Any]]) -> None:
    """Call ``flood``, which returns the figures that it recorded, until they are clear or no attempt is left."""
    limit = context.topology.ingress.rate_limit if context.topology.ingress else None

    def why_again(figures: Mapping[str, Any]) -> str:
        return "a stalled request may explain what was admitted" if limit and is_doubtful(figures, limit) else ""

    # The next flood may have the same address, and must find its bucket full again.
    refill_s = limit.burst / limit.requests_per_s if limit else 0.0
    repeat(context, "the flood", flood, why_again, most=_FLOODS, pause_s=refill_s)


def rate_limit(context: ScenarioContext) -> None:
    repeat_doubtful_flood(context, partial(_send_bursts, context))


def _send_bursts(context: ScenarioContext) -> Mapping[str, Any]:
    """One client sends bursts over many connections; a few requests of each burst come from another address.

    A burst is sent before any response is read, so slow responses hardly lower the request rate.
    """
    path, clock, ingress = health(context), context.clock, context.servers.ingress()
    flooding, neighbour = address(context), address(context)
    clients = [neighbour if n % _NEIGHBOUR_EVERY == 0 else flooding for n in range(1, _CONNECTIONS + 1)]
    answers, slowest_s = Counter[str](), 0.0
    with ExitStack() as opened:
        visitors = [opened.enter_context(closing(ingress.visitor(client))) for client in clients]
        began_s = clock.now_s()
        ends_s = began_s + context.parameters["longest_s"]
        while answers[RATE_LIMIT] < context.parameters["refusals"] and not answers[NOBODY] and clock.now_s() < ends_s:
            pending = [(clock.now_s(), visitor.send(path, timeout_s=_HUNG_S)) for visitor in visitors]
            for client, (sent_s, receive) in zip(clients, pending, strict=True):
                if client == neighbour:
                    record_reply(context, sent_s, path, receive(), phase=NEIGHBOUR)
                else:
                    answers[answered_by(receive())] += 1
                    slowest_s = max(slowest_s, clock.now_s() - sent_s)
        lasted_s = round(clock.now_s() - began_s, 4)
    figures: dict[str, Any] = {
        "sent": answers.total(),
        "refused": answers[RATE_LIMIT],
        "silent": answers[NOBODY],
        "lasted_s": lasted_s,
        "slowest_s": round(slowest_s, 4),
    }
    context.record(ops.FLOOD, path, Outcome.OK, **figures)
    return figures


def killed(context: ScenarioContext) -> None:
    """Kill the ingress controller; its container starts again at once, as a node would start it."""
    ingress, path = context.servers.ingress(), health(context)

    def request(phase: str) -> str:
        with closing(ingress.visitor()) as visitor:
            return visit(context, visitor, path, phase, timeout_s=_HUNG_S)

    def is_up() -> bool:
        request(AFTER)
        return serves(context, ingress.name)

    request(BEFORE)
    with Kill(ingress.name, is_up).inject(context) as effective:
        if effective:
            request(DURING)
    _until_served(context, path, for_s=_OPEN_S)
