"""Probes all connections between the platform's pods under its policies, and compares them with the expected table."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from typing import Self

from sim.checks import operations as ops
from sim.history import Outcome
from sim.policies.objects import Direction, Pod, Protocol
from sim.scenario import Scenario, ScenarioContext
from sim.stacks.probing.model import Edge, Listener, ProbeQuestion
from sim.stacks.probing.network import PodNetwork
from sim.topology.plan.model import Plan, ServerKind

from .canary import close_and_open
from .checks.edge_observations import pods_detail
from .checks.edge_selections import (
    UNDOCUMENTED_PORT,
    broker,
    cache,
    databases,
    every_edge,
    gateway_and_services,
    into_the_gateway,
    node_edges,
    object_store,
    scraping,
)
from .checks.edges import Claim, expected_edges, judge_edges
from .edge_probes import ask, write, write_counters

_TIMEOUT_S = 1.0
# The pod that represents external traffic if the topology names no ingress controller.
_INGRESS = ("ingress-controller", "ingress")
_CANARY_PORT = 7778
EVERYONE: tuple[ServerKind, ...] = (
    "mysql",
    "rabbitmq",
    "object-store",
    "redis",
    "prometheus",
    "alertmanager",
    "node-exporter",
    "mysql-exporter",
    "jaeger",
    "log-agent",
    "gateway",
    "service",
)
_FIRST_BYTES: Mapping[str, str] = {
    "mysql": "",
    "amqp": "AMQP\x00\x00\x09\x01",
    "redis": "PING\r\n",
    "smtp": "",
    **dict.fromkeys(("http", "metrics", "s3", "management", "console"), "GET / HTTP/1.0\r\n\r\n"),
}
"""The first bytes to send, by port name. On other ports an accepted connection is sufficient."""


@dataclass(frozen=True, slots=True)
class FirstBytes:
    """(pod, port) → the first bytes to send there."""

    by_port: Mapping[tuple[str, int], str]

    @classmethod
    def of(cls, plan: Plan) -> Self:
        return cls(
            {
                (f"{server.namespace}/{server.name}", port.number): _FIRST_BYTES[port.name]
                for server in plan.servers
                for port in server.ports
                if port.name in _FIRST_BYTES
            }
        )

    def question(self, edge: Edge) -> ProbeQuestion:
        hello = self.by_port.get((edge.target, edge.port)) if edge.protocol is Protocol.TCP else None
        return ProbeQuestion(edge, hello)


def outside_pods(context: ScenarioContext) -> tuple[Pod, Pod]:
    """Two pods from outside the platform: the ingress controller, and one in a namespace no policy mentions."""
    topology = context.topology
    name, namespace = _INGRESS
    if topology.ingress:
        name, namespace = topology.ingress.controller, topology.ingress.namespace
    return Pod(name, namespace, {"app": name}), Pod("stranger", "default", {"app": "stranger"})


def extra_pods(context: ScenarioContext) -> tuple[Pod, ...]:
    """The outside pods that are not in the stack: the ingress controller may be one of its servers."""
    there = {f"{server.namespace}/{server.name}" for server in context.plan.servers}
    return tuple(pod for pod in outside_pods(context) if pod.full_name not in there)


def has_own_policies(context: ScenarioContext) -> bool:
    """Whether the policies come from the user's manifests: those of the topology cite a section, not a file."""
    return any(policy.source and not policy.source.startswith("section ") for policy in context.plan.policies)


def run(claim: Claim, context: ScenarioContext) -> None:
    """Probe under the policies as found in force. Only the control afterwards changes policies."""
    with context.control.network(extra_pods(context)) as network:
        found = pods_detail(network.cluster, network.counters(), enforced=network.enforced)
        context.record(ops.PODS, "", Outcome.OK, own_policies=has_own_policies(context), **found)
        if not network.enforced:
            return
        if claim.only_direction is not None:
            network.leave_open(next(direction for direction in Direction if direction is not claim.only_direction))
        _probe(context, network, claim)
        run_control(context, network, _TIMEOUT_S)


def run_control(context: ScenarioContext, network: PodNetwork, timeout_s: float) -> None:
    """Block and then allow a connection between the two outside pods."""
    ingress, stranger = (pod.full_name for pod in outside_pods(context))
    close_and_open(context, network, Edge(stranger, ingress, Protocol.TCP, _CANARY_PORT), timeout_s)


def _probe(context: ScenarioContext, network: PodNetwork, claim: Claim) -> None:
    edges = claim.edges(network.cluster, context.topology)
    served = FirstBytes.of(context.plan)
    receivers = [Listener(pod, Protocol.UDP, UNDOCUMENTED_PORT) for pod in dict.fromkeys(e.target for e in edges)]
    asked = [*node_edges(edges), *edges]
    began_s = context.clock.now_s()
    with network.listening(receivers):
        answers = ask(context, network, [served.question(edge) for edge in asked], _TIMEOUT_S)
    spent_s = context.clock.now_s() - began_s
    write(context, answers, expected_edges(network.cluster, asked))
    write_counters(context, network)
    context.record(ops.PACE, "", Outcome.OK, edges=len(asked), spent_s=round(spent_s, 3))


def _scenario(name: str, claim: str, section: str, judged: Claim, source: str, *, essential: bool = True) -> Scenario:
    return Scenario(
        name=f"isolation/{name}",
        claim=claim,
        section=section,
        needs=EVERYONE,
        run=partial(run, judged),
        judge=partial(judge_edges, judged),
        source=source,
        essential=essential,
    )


_SPECIFICATION = "Kubernetes documentation, Network Policies"
SCENARIOS: tuple[Scenario, ...] = (
    _scenario(
        "edges",
        "Every pod can connect to every other exactly where the policies allow, on the documented ports and an "
        "undocumented one.",
        "10",
        Claim(every_edge),
        f"{_SPECIFICATION}; cyclonus, expected against observed tables",
    ),
    _scenario(
        "edges-ingress-alone",
        "With all egress allowed, the ingress policies alone allow exactly the connections that they specify.",
        "10",
        Claim(every_edge, Direction.INGRESS),
        f"{_SPECIFICATION}: a connection needs both ends to allow it",
        essential=False,
    ),
    _scenario(
        "edges-egress-alone",
        "With all ingress allowed, the egress policies alone allow exactly the connections that they specify.",
        "10",
        Claim(every_edge, Direction.EGRESS),
        f"{_SPECIFICATION}: a connection needs both ends to allow it",
        essential=False,
    ),
    _scenario(
        "gateway-and-services",
        "The gateway can connect to every service; no service can connect to another service or to the gateway.",
        "10",
        Claim(gateway_and_services),
        _SPECIFICATION,
    ),
    _scenario(
        "own-database-only",
        "Only the service that owns a database, and the exporter, can connect to it over the network.",
        "10",
        Claim(databases),
        _SPECIFICATION,
    ),
    _scenario(
        "broker-ports",
        "Services and the gateway reach only port 5672, monitoring the management and metrics ports, and nodes "
        "each other's clustering ports.",
        "6",
        Claim(broker),
        "RabbitMQ documentation, Networking and Clustering: 4369 and 25672 are for nodes and tools only",
    ),
    _scenario(
        "cache-edges",
        "Only the four services that the document lists for Redis can connect to it.",
        "8",
        Claim(cache),
        _SPECIFICATION,
        essential=False,
    ),
    _scenario(
        "store-edges",
        "Only the three services that own buckets, and Prometheus, can connect to the object store.",
        "7",
        Claim(object_store),
        _SPECIFICATION,
        essential=False,
    ),
    _scenario(
        "into-the-gateway",
        "Only the ingress controller's namespace can connect to the gateway, and it reaches no other pod in "
        "the gateway's namespace.",
        "10",
        Claim(into_the_gateway),
        _SPECIFICATION,
        essential=False,
    ),
    _scenario(
        "scraping",
        "Prometheus reaches the metrics port of each scrape target under the policies, and no other port of it.",
        "9",
        Claim(scraping),
        _SPECIFICATION,
        essential=False,
    ),
)
