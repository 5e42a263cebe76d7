"""Routing at the ingress: certificate, redirect, routes, client addresses, the access log, and network policies."""

from __future__ import annotations

from contextlib import ExitStack, closing

from sim.checks import operations as ops
from sim.history import Outcome
from sim.policies.objects import Pod, Protocol
from sim.scenario import ScenarioContext
from sim.stacks.probing.model import Edge, ProbeQuestion
from sim.stacks.probing.network import PodNetwork
from sim.support.waiting import poll

from ..platform.shoppers import address
from .asking import health, json_lines, logged_path, record_gateway_log, shake_hands, traced, visit
from .checks.routing import (
    AFTER_LIFTING,
    BY_HOST,
    BY_PATH,
    FORGED,
    HONEST,
    KNOWN,
    NUMBERED,
    OUTSIDER,
    PLAIN,
    SECURE,
    UNDER_POLICIES,
)

_UNKNOWN_HOST = "sim-nobody.example.com"
_FORGED_ADDRESS = "192.0.2.66"
# Every header with which a client could forge its address.
_FORGED_HEADERS = {
    "X-Forwarded-For": _FORGED_ADDRESS,
    "X-Real-Ip": _FORGED_ADDRESS,
    "Forwarded": f"for={_FORGED_ADDRESS}",
}
_LOGGED_S = 30.0
_REACH_S = 1.0


def certificate(context: ScenarioContext) -> None:
    """The control is a client that does not trust the authority: it must refuse the same certificate."""
    for phase in (KNOWN, OUTSIDER):
        shake_hands(context, context.servers.ingress(), phase, trusts_authority=phase == KNOWN)


def redirect(context: ScenarioContext) -> None:
    """The same request without and with TLS."""
    path = f"{health(context)}?sim={context.rng.getrandbits(32):08x}"
    for phase in (PLAIN, SECURE):
        with closing(context.servers.ingress().visitor(tls=phase == SECURE)) as visitor:
            visit(context, visitor, path, phase)


def unknown_host(context: ScenarioContext) -> None:
    """The control is a request to the right host, sent last: once the gateway has logged that, no other will come."""
    since_s = context.clock.now_s()
    shake_hands(context, context.servers.ingress(), BY_HOST, _UNKNOWN_HOST)
    nowhere = f"/sim-{context.rng.getrandbits(48):012x}"
    tries = [(BY_HOST, logged_path(context), {"Host": _UNKNOWN_HOST})]
    tries += [(BY_PATH, nowhere, {})] if context.topology.ingress and context.topology.ingress.paths else []
    tries.append((KNOWN, logged_path(context), {}))
    traces: list[str] = []
    with closing(context.servers.ingress().visitor()) as visitor:
        for phase, path, headers in tries:
            trace_id, started = traced(context)
            visit(context, visitor, path, phase, headers={**headers, **started}, trace_id=trace_id)
            traces.append(trace_id)
    record_gateway_log(context, since_s, traces, traces[-1])


def client_address(context: ScenarioContext) -> None:
    """Two clients, of which the second forges its address."""
    since_s = context.clock.now_s()
    traces: list[str] = []
    for phase in (HONEST, FORGED):
        client = address(context)
        trace_id, headers = traced(context)
        headers |= _FORGED_HEADERS if phase == FORGED else {}
        with closing(context.servers.ingress().visitor(client)) as visitor:
            visit(context, visitor, logged_path(context), phase, headers=headers, client=client, trace_id=trace_id)
        traces.append(trace_id)
    record_gateway_log(context, since_s, traces, traces[-1])


def access_log(context: ScenarioContext) -> None:
    """Numbered requests from two clients in turn."""
    ingress, since_s, path = context.servers.ingress(), context.clock.now_s(), logged_path(context)
    clients = [address(context) for _ in range(2)]
    numbered = int(context.parameters["requests"])
    with ExitStack() as opened:
        visitors = [opened.enter_context(closing(ingress.visitor(client))) for client in clients]
        for number in range(numbered):
            turn = number % len(visitors)
            visit(context, visitors[turn], f"{path}?number={number}", NUMBERED, client=clients[turn])

    def lines() -> list[list[object]]:
        return [
            [line["RequestPath"], line.get("DownstreamStatus"), line.get("ClientHost")]
            for line in json_lines(context, ingress.name, since_s)
            if str(line.get("RequestPath", "")).startswith(path)
        ]

    found = poll(lines, context.clock, deadline_s=_LOGGED_S, satisfied=lambda seen: len(seen) >= numbered)
    context.record(ops.ACCESS_LOG, ingress.name, Outcome.OK, lines=found)


def no_other_way(context: ScenarioContext) -> None:
    """One pod of each namespace tries to connect to the gateway, with the policies in force and then without any."""
    stranger = Pod("stranger", "default", {"app": "stranger"})
    with context.control.network((stranger,)) as network:
        if not network.enforced:
            return
        with closing(context.servers.ingress().visitor()) as visitor:
            visit(context, visitor, health(context), UNDER_POLICIES)
        _connect(context, network, UNDER_POLICIES)
        network.remove_policies()
        _connect(context, network, AFTER_LIFTING)


def _connect(context: ScenarioContext, network: PodNetwork, phase: str) -> None:
    gateways = {f"{spec.namespace}/{spec.name}": spec for spec in context.plan.of_kind("gateway")}
    placed = [pod for pod in network.cluster.pods if not all(address.startswith("127.") for address in pod.addresses)]
    sources = {pod.namespace: pod.full_name for pod in placed if pod.full_name not in gateways}
    port = context.topology.gateway.http_port
    edges = [Edge(source, target, Protocol.TCP, port) for source in sources.values() for target in gateways]
    answers = network.probe([ProbeQuestion(edge) for edge in edges], _REACH_S)
    for edge, answer in zip(edges, answers, strict=True):
        reach = answer.reach.value
        context.record(ops.GATEWAY_CONNECTION, edge.target, Outcome.OK, actor=edge.source, phase=phase, reach=reach)
