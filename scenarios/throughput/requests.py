"""Sends requests in sequence, on one and on several connections, and measures a build's response times and CPU cost."""

from __future__ import annotations

import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from sim.topology.plan.model import ServerKind, ServerSpec

from .checks.requests import ALONE, TOGETHER, judge_requests
from .read_requests import ProbeRequest, RequestSender, ping_of, read_requests_for
from .readings import UsageReading, read

NAME = "throughput/requests"
WARM_UP, MEASURED_ALONE, MEASURED_TOGETHER = 30, 120, 180
"""The number of requests, including those to the neighbour: enough to distinguish an error rate of 1 % from none."""
CONNECTIONS = 4
_STRETCHES = 12
_OURS: tuple[ServerKind, ...] = ("gateway", "service")


@dataclass(frozen=True, slots=True)
class _Sent:
    ask: ProbeRequest
    at_s: float
    reply: HttpReply


def requests_of(deployments: frozenset[str] = frozenset()) -> Scenario:
    """The scenario for these Deployments; for the gateway or none, requests go to all services of the stack.

    CPU cost is measured for the named Deployments, or if there are none, for all services that get requests. If
    possible, a ping to another service (the neighbour) follows every request: changes that affect both are caused by
    the machine, not by the build.
    """

    def run(context: ScenarioContext) -> None:
        apps = {s.app for s in context.plan.of_kind("service")}
        named = {key: service.name for key, service in context.topology.services.items() if service.name in apps}
        keys = tuple(key for key, app in named.items() if app in deployments) or tuple(named)
        metered = deployments or frozenset(named[key] for key in keys)
        asks, sender = read_requests_for(context, keys)
        beside = [ping_of(key) for key in named if key not in keys][:1]
        _send_in_sequence(context, sender, _drawn(context, asks, WARM_UP))
        before = read(context)
        beside_apps = frozenset(s.app for kind in _OURS for s in context.plan.of_kind(kind)) - metered
        for number in range(_STRETCHES):
            drawn = _drawn(context, asks, MEASURED_ALONE // (1 + len(beside)) // _STRETCHES)
            began = read(context, _OURS)
            _send_in_sequence(context, sender, [one for ask in drawn for one in (ask, *beside)])
            ended = read(context, _OURS)
            context.record(
                ops.STRETCH,
                str(number),
                Outcome.OK,
                count=len(drawn),
                cpu_s=_used_s(context, began, ended, metered),
                neighbour_cpu_s=_used_s(context, began, ended, beside_apps),
            )
        for phase, connections, count in ((ALONE, 1, MEASURED_ALONE), (TOGETHER, CONNECTIONS, MEASURED_TOGETHER)):
            drawn = _drawn(context, asks, count // (1 + len(beside)))
            _phase(context, sender, phase, connections, [(ask, *beside) for ask in drawn])
        _write_costs(context, before, read(context), metered)

    return Scenario(
        name=NAME,
        claim="The services answer sequential requests within a second (95th percentile), and the CPU time per "
        "request is recorded.",
        section="9",
        needs=("gateway", "service"),
        run=run,
        judge=judge_requests,
        essential=False,
        source="document, section 9 (alert above 1 s); T. Kalibera and R. Jones on repeats, ISMM 2013",
        parameters={"alone": MEASURED_ALONE, "together": MEASURED_TOGETHER, "connections": CONNECTIONS},
    )


def _used_s(context: ScenarioContext, began: UsageReading, ended: UsageReading, apps: frozenset[str]) -> float:
    """CPU seconds used by the pods of these Deployments."""
    names = [name for name in ended.usage if context.plan.server(name).app in apps]
    return round(sum(ended.usage[name].cpu_s - began.usage[name].cpu_s for name in names), 6)


def _drawn(context: ScenarioContext, asks: Sequence[ProbeRequest], count: int) -> tuple[ProbeRequest, ...]:
    """Each request equally often, in random order; with the same seed, two builds get the same sequence."""
    drawn = [asks[number % len(asks)] for number in range(count)]
    context.rng.shuffle(drawn)
    return tuple(drawn)


def _phase(
    context: ScenarioContext,
    sender: RequestSender,
    phase: str,
    connections: int,
    turns: Sequence[tuple[ProbeRequest, ...]],
) -> None:
    """``turns`` are groups of requests for one connection: a request, followed by the one to the neighbour."""
    began_s, began_cpu_s = context.clock.now_s(), time.process_time()
    if connections == 1 or context.servers.modelled:
        sent = _send_in_sequence(context, sender, [ask for turn in turns for ask in turn])
    else:
        with ThreadPoolExecutor(connections) as pool:
            shares = pool.map(
                lambda n: _send_in_sequence(context, sender, [ask for turn in turns[n::connections] for ask in turn]),
                range(connections),
            )
            sent = sorted((one for share in shares for one in share), key=lambda one: one.at_s)
    seconds = context.clock.now_s() - began_s
    # With the in-memory model this process does the servers' work, too, so its CPU time says nothing about the
    # generator.
    busy_s = 0.0 if context.servers.modelled else time.process_time() - began_cpu_s
    deployments = {key: service.name for key, service in context.topology.services.items()}
    for one in sent:
        context.record_at(
            one.at_s,
            ops.ASKED,
            deployments[one.ask.service],
            one.reply.outcome,
            phase=phase,
            route=one.ask.route,
            neighbour=one.ask.neighbour,
            status=one.reply.status,
            latency_s=round(one.reply.latency_s, 6),
        )
    context.record(
        ops.STEP,
        context.servers.gateway().name,
        Outcome.OK,
        name=phase,
        connections=connections,
        count=len(sent),
        duration_s=round(seconds, 6),
        cpu_share=round(busy_s / seconds, 4) if seconds > 0 else 0.0,
    )


def _send_in_sequence(context: ScenarioContext, sender: RequestSender, asks: Sequence[ProbeRequest]) -> list[_Sent]:
    return [_Sent(ask, context.clock.now_s(), sender.send(ask, number)) for number, ask in enumerate(asks)]


def _write_costs(context: ScenarioContext, before: UsageReading, after: UsageReading, metered: frozenset[str]) -> None:
    for server, usage in after.usage.items():
        spec: ServerSpec = context.plan.server(server)
        context.record(
            ops.METERED,
            server,
            Outcome.OK,
            kind=spec.kind,
            app=spec.app,
            asked=spec.app in metered,
            cpu_s=round(usage.cpu_s - before.usage[server].cpu_s, 6),
        )


REQUESTS = requests_of()
