"""Section 6: the RabbitMQ cluster's nodes and endpoints."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks import tables
from sim.documented.checks.facts import (
    Fact,
    Inconclusive,
    ask,
    at_least,
    equals,
    every,
    exactly,
    observe_state,
    running,
)
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.exposition import samples
from sim.servers.protocols.messaging_protocol import BrokerCluster
from sim.topology.plan.model import ServerSpec

_SECTION = "6"

_METRICS = ("rabbitmq_build_info", "rabbitmq_queues")


def each_node(
    observe: Callable[[ScenarioContext, ServerSpec, BrokerCluster], None],
) -> Callable[[ScenarioContext], None]:
    def run(context: ScenarioContext) -> None:
        cluster = context.servers.broker()
        for spec in context.plan.of_kind("rabbitmq"):
            observe(context, spec, cluster)

    return run


def broker_scenario(
    name: str, claim: str, run: Callable[[ScenarioContext], None], judge: Callable[..., Any]
) -> Scenario:
    return Scenario(f"conformance/broker-{name}", claim, _SECTION, ("rabbitmq",), run, judge)


def _running(context: ScenarioContext, spec: ServerSpec, cluster: BrokerCluster) -> None:
    observe_state(context, spec.name)
    ask(context, ops.RUNNING_NODES, spec.name, lambda: cluster.running_nodes(spec.name))


def _partitions(context: ScenarioContext, spec: ServerSpec, cluster: BrokerCluster) -> None:
    ask(context, ops.PARTITIONS, spec.name, lambda: cluster.partitions(spec.name))


def _version(context: ScenarioContext, spec: ServerSpec, cluster: BrokerCluster) -> None:
    ask(context, ops.VERSION, spec.name, lambda: cluster.version(spec.name))


def not_documented(evidence: Evidence, _observed: Any, _documented: Any) -> str:
    return tables.not_the_documented_image(evidence, "rabbitmq")


def _metrics(context: ScenarioContext, spec: ServerSpec, cluster: BrokerCluster) -> None:
    def present() -> dict[str, Any]:
        names = {sample.name for sample in samples(cluster.metrics(spec.name))}
        return {"port": spec.port("metrics").number, "names": sorted(names & set(_METRICS))}

    ask(context, ops.METRICS, spec.name, present)


def _metrics_problem(observed: Any, documented: Any) -> str:
    port = equals("metrics port")(observed["port"], documented)
    return port or at_least("metrics")(observed["names"], _METRICS)


def _management(context: ScenarioContext, spec: ServerSpec, cluster: BrokerCluster) -> None:
    def answered() -> dict[str, Any]:
        return {"port": spec.port("management").number, "sees_itself": spec.name in cluster.running_nodes(spec.name)}

    ask(context, ops.MANAGEMENT, spec.name, answered)


def _management_problem(observed: Any, documented: Any) -> str:
    if not observed["sees_itself"]:
        return Inconclusive("its management API does not list the node itself as running")
    return equals("management port")(observed["port"], documented)


SCENARIOS = (
    broker_scenario(
        "cluster-members",
        "Three nodes run as one cluster, and each of them sees all three.",
        each_node(_running),
        every(
            running(_SECTION, lambda e: tables.on_brokers(e, "running")),
            Fact(
                ops.RUNNING_NODES,
                _SECTION,
                lambda e: tables.on_brokers(e, tables.broker_nodes(e)),
                exactly("the running nodes that it reports"),
                "every node sees all members run",
            ),
        ),
    ),
    broker_scenario(
        "no-partitions",
        "No node reports a network partition.",
        each_node(_partitions),
        Fact(
            ops.PARTITIONS, _SECTION, lambda e: tables.on_brokers(e, []), exactly("partitions"), "no partition is seen"
        ),
    ),
    broker_scenario(
        "version",
        "Every node runs RabbitMQ of the documented version.",
        each_node(_version),
        Fact(
            ops.VERSION,
            _SECTION,
            lambda e: tables.on_brokers(e, e.images["rabbitmq"]) if "rabbitmq" in e.images else {},
            tables.release_line,
            "the documented version runs",
            excused=not_documented,
        ),
    ),
    broker_scenario(
        "metrics",
        "Each node exposes its metrics on the documented port, queue counts included.",
        each_node(_metrics),
        Fact(
            ops.METRICS,
            _SECTION,
            lambda e: tables.on_brokers(e, e.topology.broker.metrics_port),
            _metrics_problem,
            "metrics with queue counts on the documented port",
        ),
    ),
    broker_scenario(
        "management",
        "Each node's management interface answers on the documented port.",
        each_node(_management),
        Fact(
            ops.MANAGEMENT,
            _SECTION,
            lambda e: tables.on_brokers(e, e.topology.broker.management_port),
            _management_problem,
            "the management interface answers on the documented port",
        ),
    ),
)
