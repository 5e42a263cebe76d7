"""Section 6: the documented settings, plugins, exchanges and policies of RabbitMQ."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks import tables
from sim.documented.checks.facts import Fact, ask, at_least, equals, every, setting
from sim.errors import Unreachable
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster
from sim.topology.plan.model import ServerSpec

from .broker import broker_scenario, each_node, not_documented

_SECTION = "6"


def _tuning(context: ScenarioContext, spec: ServerSpec, cluster: BrokerCluster) -> None:
    ask(context, ops.TUNING, spec.name, lambda: cluster.tuning(spec.name))


def _tuned(name: str, key: str, holds: str) -> Fact:
    return Fact(
        ops.TUNING, _SECTION, lambda e: tables.on_brokers(e, e.topology.broker.config[name]), setting(key), holds
    )


def _settings(*keys: str) -> Callable[[ScenarioContext, ServerSpec, BrokerCluster], None]:
    """Record only these keys, because a node's complete environment contains data that reports must not show."""

    def observe(context: ScenarioContext, spec: ServerSpec, cluster: BrokerCluster) -> None:
        def chosen() -> dict[str, Any]:
            environment = cluster.environment(spec.name)
            return {key: environment[key] for key in keys if key in environment}

        ask(context, ops.ENVIRONMENT, spec.name, chosen)

    return observe


def _effective(key: str, documented: Callable[[Evidence], str], holds: str) -> Fact:
    return Fact(ops.ENVIRONMENT, _SECTION, lambda e: tables.on_brokers(e, documented(e)), setting(key), holds)


def _setting_scenario(name: str, claim: str, key: str, documented: Callable[[Evidence], str]) -> Scenario:
    return broker_scenario(
        name, claim, each_node(_settings(key)), _effective(key, documented, f"{key} is as documented")
    )


def _threshold_scenario(name: str, claim: str, key: str) -> Scenario:
    """Check the threshold in force: ``rabbitmqctl`` can change it without changing the node's environment."""

    def run(context: ScenarioContext) -> None:
        in_force = functools.cache(context.servers.broker().thresholds)

        def threshold(node: str) -> dict[str, float]:
            if node not in in_force():
                raise Unreachable(f"{node} is not running.")
            return {name: share for name, share in in_force()[node].items() if name == key}

        for node in context.plan.of_kind("rabbitmq"):
            ask(context, ops.ENVIRONMENT, node.name, functools.partial(threshold, node.name))

    return broker_scenario(
        name, claim, run, _effective(key, lambda e: e.topology.broker.config[key], f"{key} is as documented")
    )


def _plugins(context: ScenarioContext, spec: ServerSpec, cluster: BrokerCluster) -> None:
    ask(context, ops.PLUGINS, spec.name, lambda: cluster.plugins(spec.name))


def _vhosts(context: ScenarioContext) -> None:
    cluster = context.servers.broker()
    ask(context, ops.VHOSTS, context.topology.broker.name, cluster.vhosts)


def _exchanges(context: ScenarioContext) -> None:
    cluster = context.servers.broker()
    ask(context, ops.EXCHANGES, context.topology.broker.name, lambda: cluster.exchanges(context.topology.broker.vhost))


def _documented_exchanges(evidence: Evidence) -> Mapping[str, Any]:
    broker = evidence.topology.broker
    return {broker.name: {exchange.name: exchange.type for exchange in broker.exchanges}}


def _exchange_problem(observed: Any, documented: Any) -> str:
    wrong = at_least("exchanges")(list(observed), list(documented))
    types = [
        f"{name} is {observed[name]}, documented {kind}"
        for name, kind in documented.items()
        if observed.get(name, kind) != kind
    ]
    return "; ".join(part for part in (wrong, *types) if part)


def _policies(context: ScenarioContext) -> None:
    cluster = context.servers.broker()
    broker = context.topology.broker

    def definitions() -> list[Any]:
        return [policy["definition"] for policy in cluster.policies(broker.vhost).values()]

    ask(context, ops.POLICIES, broker.name, definitions)


def _dead_letter_policy(observed: Any, documented: Any) -> str:
    exchange, ttl_ms = documented
    naming = [definition for definition in observed if definition.get("dead-letter-exchange") == exchange]
    if not naming:
        return f"no policy sends dead letters to {exchange}"
    return equals("message-ttl in ms")(naming[0].get("message-ttl"), ttl_ms)


SCENARIOS = (
    broker_scenario(
        "connection-tuning",
        "Nodes propose the documented heartbeat, frame size and number of channels to every client.",
        each_node(_tuning),
        every(
            _tuned("heartbeat", "heartbeat_s", "the documented heartbeat"),
            _tuned("frame_max", "frame_max_bytes", "the documented frame size"),
            _tuned("channel_max", "channel_max", "the documented number of channels"),
        ),
    ),
    _threshold_scenario(
        "memory-watermark",
        "Publishers are blocked once a node uses the documented share of its memory (the memory high watermark).",
        "vm_memory_high_watermark.relative",
    ),
    _threshold_scenario(
        "disk-limit",
        "Publishers are blocked once free disk space falls below the documented multiple of memory.",
        "disk_free_limit.relative",
    ),
    broker_scenario(
        "master-locator",
        "Classic queues are placed on the node with the fewest masters (queue_master_locator, C16).",
        each_node(_settings("queue_master_locator")),
        Fact(
            ops.ENVIRONMENT,
            _SECTION,
            lambda e: tables.on_brokers(e, e.topology.broker.config["queue_master_locator"]),
            setting("queue_master_locator"),
            "queue_master_locator is as documented",
            # Later releases removed this setting together with the mirrored queues it was for.
            excused=not_documented,
        ),
    ),
    _setting_scenario(
        "partition-handling",
        "The nodes are configured with the documented partition handling mode (C9).",
        "cluster_partition_handling",
        lambda e: e.topology.broker.partition_handling,
    ),
    broker_scenario(
        "plugins",
        "The documented plugins are enabled on every node.",
        each_node(_plugins),
        Fact(
            ops.PLUGINS,
            _SECTION,
            lambda e: tables.on_brokers(e, e.topology.broker.plugins),
            at_least("enabled plugins"),
            "all documented plugins are enabled",
        ),
    ),
    broker_scenario(
        "default-queue-type",
        "Queues of the application's virtual host are quorum queues unless declared otherwise.",
        _vhosts,
        Fact(
            ops.VHOSTS,
            _SECTION,
            lambda e: {e.topology.broker.name: (e.topology.broker.vhost, e.topology.broker.default_queue_type)},
            lambda observed, documented: setting(documented[0])(observed, documented[1]),
            "the virtual host's default queue type is as documented",
        ),
    ),
    broker_scenario(
        "exchanges",
        "The services' direct, topic, fanout and headers exchanges exist.",
        _exchanges,
        Fact(ops.EXCHANGES, _SECTION, _documented_exchanges, _exchange_problem, "every documented exchange exists"),
    ),
    broker_scenario(
        "dead-letter-policy",
        "A broker policy, not each service, sends rejected and expired messages to the dead-letter exchange.",
        _policies,
        Fact(
            ops.POLICIES,
            _SECTION,
            lambda e: {
                e.topology.broker.name: (
                    e.topology.broker.dead_letter_exchange,
                    round(e.topology.broker.message_ttl_s * 1000),
                )
            },
            _dead_letter_policy,
            "the policy sets the dead-letter exchange and the message TTL",
        ),
    ),
)
