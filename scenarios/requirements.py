"""What a topology must contain for each scenario; without it the scenario is skipped, with that as the reason.

Server kinds are listed in ``Scenario.needs`` instead, and the services that a journey's steps call are found by
``asked_services``.
"""

from __future__ import annotations

import fnmatch
from collections.abc import Iterable, Mapping
from dataclasses import replace

from sim.scenario import Scenario
from sim.services.alert_sink.memory import USED
from sim.services.alert_sink.restarts import METRIC as RESTARTS
from sim.topology.model import Topology
from sim.topology.requirements import (
    Requirement,
    alert,
    binary_log,
    broker_nodes,
    bucket,
    databases,
    disruption_budget,
    own_bucket,
    persistent_volumes,
    read_replica,
    replicated_shards,
    services,
    uses_cache,
)

from .calls import matches

_CHECKOUT = ("auth", "products", "baskets", "addresses", "orders", "deliveries")
"""The services involved from a customer's registration to a confirmed order."""
_MAJORITY = broker_nodes(3)
"""The smallest cluster that can lose a node."""

REQUIREMENTS: Mapping[str, tuple[Requirement, ...]] = {
    "conformance/object-store-public-read": (bucket("public-read"),),
    "conformance/object-store-private-closed": (bucket("private"),),
    "conformance/object-store-presigned-urls": (bucket("private"),),
    "isolation/databases": (databases(2),),
    "isolation/customers": (own_bucket("sav"), *services(*_CHECKOUT)),
    "isolation/tokens-*": services("auth"),
    "isolation/routes-internal": services("auth", "websites"),
    "edge/ban-passwords": services("auth"),
    "alerts/at-once": (alert("HighMemoryUsage", USED),),
    "alerts/broker-backlog": (alert("RabbitMQBacklog"),),
    "alerts/incidents": (alert("ServerDown"),),
    "alerts/outages": (alert("ServerDown"), uses_cache("products"), *services("contacts", "questions", "products")),
    "alerts/crash-loop": (alert("CrashLoop"),),
    "alerts/slow-answers": (alert("SlowApiResponse"), *services("questions")),
    "observability/board-overview": services("questions"),
    "observability/board-services": services("questions"),
    "observability/board-rabbitmq": (alert("RabbitMQBacklog"),),
    "observability/board-mysql": (alert("DatabaseConnectionFailure"),),
    "failover/broker-*": (_MAJORITY,),
    "failover/mysql-commits": (databases(2),),
    "failover/mysql-power-loss": (databases(2), persistent_volumes()),
    "failover/broker-power-loss": (persistent_volumes(),),
    "failover/zone-loss": (_MAJORITY,),
    "failover/drain-budget": (_MAJORITY, disruption_budget()),
    "failover/game-day": (_MAJORITY, *services(*_CHECKOUT)),
    "failover/shop-*": services(*_CHECKOUT),
    "recovery/binary-log": (binary_log(),),
    "recovery/dropped-table": (binary_log(),),
    "recovery/bad-migration": (binary_log(),),
    "recovery/lost-volume": (binary_log(),),
    "recovery/one-instant": (binary_log(), databases(2)),
    "recovery/redis-*": (replicated_shards(3),),
    "recovery/mysql-*": (read_replica(),),
    "recovery/store-two-nodes-down": (
        Requirement(
            "an object store planned with 4 nodes", lambda topology: topology.object_store.planned_replicas == 4
        ),
    ),
    "secrets/rotation": services(*_CHECKOUT),
    "secrets/rotation-shared": (own_bucket("products"), uses_cache("products"), *services(*_CHECKOUT)),
    "secrets/rotation-without-grace": (own_bucket("products"), uses_cache("products"), *services("auth")),
    "secrets/wide-policy": (databases(1),),
    "secrets/store-away": services(*_CHECKOUT),
    "throughput/broker-loss": (_MAJORITY, *services(*_CHECKOUT)),
    "throughput/autoscaling-live": services("auth", "products"),
    "throughput/capacity-model": services(*_CHECKOUT),
    "throughput/checkouts": services(*_CHECKOUT),
    "throughput/gateway": services(*_CHECKOUT),
    "throughput/knee": services(*_CHECKOUT),
    "observability/logs-request": services("products"),
    "observability/state-crash-loop": (alert("CrashLoop", RESTARTS),),
    "observability/tracing-failure": services("questions"),
    "observability/tracing-order": services(*_CHECKOUT, "newsletters"),
    "platform/products": (own_bucket("products"),),
    "platform/sav": (own_bucket("sav"),),
    "platform/shopping-journey": services(*_CHECKOUT, "newsletters", "sav"),
    "platform/compensation": services(*_CHECKOUT, "newsletters"),
    "platform/last-items": services(*_CHECKOUT),
    "platform/orders-killed-at-commit": services(*_CHECKOUT),
    "platform/service-trouble": (_MAJORITY, own_bucket("sav"), *services(*_CHECKOUT)),
    "platform/gateway-errors": services("auth", "products", "orders", "payments", "contacts", "questions"),
    "platform/bad-messages": services("auth", "products", "baskets", "orders"),
}


WITH_WHATEVER_IS_THERE = (
    "conformance/servers-running",
    "conformance/images-on-record",
    "conformance/dns-*",
    "isolation/edges*",
    "isolation/gateway-and-services",
    "isolation/own-database-only",
    "isolation/broker-ports",
    "isolation/store-edges",
    "isolation/into-the-gateway",
    "isolation/scraping",
)
"""These scenarios apply to whatever servers there are."""

_OF_THE_WHOLE_STACK = ("conformance/prometheus-scrape-settings", "isolation/tokens-roles", "isolation/mutations")
"""These scenarios cannot tell a server that was never started from one that is wrong."""


def with_its_servers(scenario: Scenario, topology: Topology) -> Scenario:
    """Adapts a scenario of ``WITH_WHATEVER_IS_THERE`` to a topology.

    It needs every kind listed under ``servers``, and no Redis, Jaeger or log agent if the topology has none.
    """
    if not matches(scenario.name, WITH_WHATEVER_IS_THERE):
        return scenario
    absent = {"jaeger", "log-agent"} - topology.servers.keys()
    if topology.cache is None:
        absent.add("redis")
    present = [kind for kind in scenario.needs if kind not in absent]
    return replace(scenario, needs=tuple(dict.fromkeys((*present, *topology.servers))))


def with_requirements(scenarios: Iterable[Scenario]) -> Iterable[Scenario]:
    """The scenarios with the requirements in the table added to their own."""
    for scenario in scenarios:
        found = [
            r for name, required in REQUIREMENTS.items() if fnmatch.fnmatchcase(scenario.name, name) for r in required
        ]
        whole_stack = scenario.whole_stack or scenario.name in _OF_THE_WHOLE_STACK
        yield replace(scenario, requires=(*scenario.requires, *found), whole_stack=whole_stack)
