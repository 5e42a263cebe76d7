"""Users browse and buy while a server is killed: each order must take effect once, and the blast radius is measured."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial

from sim.checks import operations as ops
from sim.checks.recovery import RECOVERY_DEADLINE_S
from sim.documented.checks import causes
from sim.documented.checks.blast_radius import BlastLimits, dependent_services, judge_blast_radius, probed_services
from sim.documented.load.probing import RepeatedRequest, probing
from sim.errors import RigError, SimError
from sim.faults.fault import Fault
from sim.faults.kill import Kill
from sim.faults.table import FaultRequest, make_fault
from sim.history import Outcome
from sim.load.pacing import Progress
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from sim.support.waiting import poll
from sim.topology.plan.model import ServerKind

from ..platform.buying import buying
from ..platform.selling import Sale
from ..platform.shoppers import Shopper, enrol
from .broker.broker_drills import wait
from .serving import ready

_SHOPPERS = 3
_STOCK = 20_000
_RATE_PER_S = 4.0
_WATCHED_PER_S, _MOST_WATCHED_PER_S = 45.0, 135.0
"""Requests per second for each kind that depends on the killed server, and for all of them together.

More would be a significant load.
"""
_SPARING_PER_S = 2.0
"""Where 20 s of downtime are allowed, more would only take the cores from the RabbitMQ node that starts again."""
_SPARING_PAUSE_S = 2.0
"""Between a shopper's orders while that node starts. They order without a pause before, in the outage, and after."""
_ASKERS = 4
_FIRST_SALE_S = 30.0
_STEADY_S = 3.0
_OUTAGE_S = 4.0
_GOOD_AFTER = 4
_SETTLED_S = 90.0
_AT_ONCE_S = 2.0
"""The outage allowed if callers repeat a call whose connection broke: twice what the document calls slow."""
_BROKER_S = 20.0
"""The outage allowed if clients reconnect to another RabbitMQ node: the same as in the RabbitMQ drills."""
_EVERYTHING: tuple[ServerKind, ...] = ("gateway", "service", "mysql", "rabbitmq", "redis", "object-store")

Victim = Callable[[ScenarioContext], Fault]
"""Selects the server, and what happens to it."""


def _run(context: ScenarioContext, victim: Victim, watched_per_s: float, pause_s: float) -> None:
    sale = Sale.of(context, _STOCK)
    fault = victim(context)
    paths = _probed(context)
    kinds = _watched(context, fault.target, tuple(paths))
    with ThreadPoolExecutor(2) as pool:
        people = list(pool.map(lambda _: enrol(context), range(_SHOPPERS + 1 + len(kinds))))
    shoppers, (prober, *watching) = people[:_SHOPPERS], people[_SHOPPERS:]
    addresses = [sale.equip(shopper) for shopper in shoppers]
    watched = dict(zip(kinds, watching, strict=True))
    with (
        probing(context, _questions(paths, watched, prober, watched_per_s)) as progress,
        buying(sale, list(zip(shoppers, addresses, strict=True))) as crowd,
    ):
        _wait_for_first_sale(sale)
        _let_pass(context, _STEADY_S)
        with fault.inject(context) as has_struck:
            if has_struck:
                _let_pass(context, context.parameters.get("outage_s", _OUTAGE_S))
            crowd.pause_s = pause_s
        crowd.pause_s = 0.0
        healed_s = context.clock.now_s()
        wait(context, lambda: _all_good_since(progress, healed_s), RECOVERY_DEADLINE_S + 2.0)
        _let_pass(context, _STEADY_S / 2)
    sale.see_ledger(shoppers, _SETTLED_S)
    sale.withdraw()


def _wait_for_first_sale(sale: Sale) -> None:
    """A kill before orders flow would interrupt none. If none is ever sold, the judge reports it."""
    with suppress(SimError):
        poll(lambda: sale.on_hand() < _STOCK, sale.context.clock, deadline_s=_FIRST_SALE_S, poll_s=0.25, retry=SimError)


def _probed(context: ScenarioContext) -> Mapping[str, str]:
    """The request to each service that this stack has started. The judge is told of the others."""
    topology, started = context.topology, {server.app for server in context.plan.servers}
    absent = [
        name for name in (topology.services[key].name for key in probed_services(topology)) if name not in started
    ]
    if unrecorded := sorted(set(absent) - causes.absent(context.history.of(context.scenario))):
        kinds = sorted({server.kind for server in context.plan.servers})
        context.record(ops.ABSENT, "", Outcome.OK, servers=unrecorded, kinds=kinds)
    return probed_services(topology, without=absent)


def _watched(context: ScenarioContext, target: str, kinds: tuple[str, ...]) -> tuple[str, ...]:
    """The kinds of request that depend on the killed server; if none does, all kinds, to see which are affected."""
    dependent = dependent_services(context.topology, target)
    return tuple(kind for kind in kinds if kind in dependent) or kinds


def _questions(
    paths: Mapping[str, str], watched: Mapping[str, Shopper], prober: Shopper, watched_per_s: float
) -> Mapping[str, RepeatedRequest]:
    """The probe requests of all kinds.

    Watched kinds have a higher rate and a user each, as the gateway limits each client.
    """
    rate_per_s = min(watched_per_s, _MOST_WATCHED_PER_S / len(watched))
    return {
        kind: RepeatedRequest(partial(_ask, watched[kind], path), rate_per_s, _ASKERS, insists=True)
        if kind in watched
        else RepeatedRequest(partial(_ask, prober, path), _RATE_PER_S)
        for kind, path in paths.items()
    }


def _ask(prober: Shopper, path: str) -> HttpReply:
    return prober.ask("GET", path)


def _all_good_since(progress: Mapping[str, Progress], since_s: float) -> bool:
    return all(one.failure or one.confirmed_since(since_s) >= _GOOD_AFTER for one in progress.values())


def _let_pass(context: ScenarioContext, seconds: float) -> None:
    ends_s = context.clock.now_s() + seconds
    wait(context, lambda: context.clock.now_s() >= ends_s, seconds + 1.0)


def _database_of(service: str) -> Victim:
    def victim(context: ScenarioContext) -> Fault:
        topology = context.topology
        server = topology.databases[str(topology.services[service].database)].deployment
        return Kill(server, lambda: bool(context.servers.sql(server).version()))

    return victim


def _broker_node(context: ScenarioContext) -> Fault:
    broker = context.servers.broker()
    node = context.chosen_server or context.rng.choice(broker.nodes)
    return Kill(node, lambda: node in broker.running_nodes(node))


def _cache(context: ScenarioContext) -> Fault:
    cache = context.servers.cache()
    return Kill(cache.name, lambda: bool(cache.version()))


def _pod_of(app: Callable[[ScenarioContext], str]) -> Victim:
    def victim(context: ScenarioContext) -> Fault:
        pods = [server.name for server in context.plan.servers if server.app == app(context)]
        if not pods:
            raise RigError(f"This stack has no pod of {app(context)}.", next_step="start it without --only")
        endpoint = context.servers.service(pods[0])
        return Kill(pods[0], lambda: endpoint.health("ready").accepted)

    return victim


def _scenario(
    name: str,
    claim: str,
    section: str,
    victim: Victim,
    *,
    reach: BlastLimits,
    source: str,
    essential: bool = False,
    watched_per_s: float = _WATCHED_PER_S,
    pause_s: float = 0.0,
) -> Scenario:
    return Scenario(
        name=f"failover/shop-{name}",
        claim=claim,
        section=section,
        needs=_EVERYTHING,
        needs_reset_after=True,
        run=lambda context: _run(context, victim, watched_per_s, pause_s),
        judge=judge_blast_radius(reach),
        essential=essential,
        source=source,
        parameters={
            "rate_per_s": _RATE_PER_S,
            "watched_per_s": watched_per_s,
            "outage_s": _OUTAGE_S,
            "bound_s": reach.bound_s,
        },
    )


_EXACTLY_ONCE_SOURCE = (
    "Transactional outbox and idempotent consumer (microservices.io); Jepsen on indeterminate outcomes"
)
_ISOLATION_SOURCE = "Database per service (microservices.io); the document's own isolation of failures"


def under_fault(request: FaultRequest) -> Scenario:
    """Any fault on any server. The document does not say who may suffer from it meanwhile."""
    return _scenario(
        "fault",
        "After the fault every service answers again, and every accepted order is processed once.",
        "3",
        lambda context: make_fault(request, context.plan, context.topology, ready(context)),
        reach=BlastLimits(_AT_ONCE_S, is_confined=False),
        source=_EXACTLY_ONCE_SOURCE,
        watched_per_s=_RATE_PER_S,
    )


SCENARIOS: tuple[Scenario, ...] = (
    _scenario(
        "orders-database",
        "While the orders database is down only orders are affected, and every accepted order is processed once.",
        "5",
        _database_of("orders"),
        reach=BlastLimits(_AT_ONCE_S),
        source=_ISOLATION_SOURCE,
    ),
    _scenario(
        "catalogue-database",
        "While the products database is down only services that need products are affected, and every accepted "
        "order is processed once.",
        "5",
        _database_of("products"),
        reach=BlastLimits(_AT_ONCE_S),
        source=_ISOLATION_SOURCE,
    ),
    _scenario(
        "broker-node",
        "When a broker node is killed every service reconnects to another, and every accepted order is processed once.",
        "6",
        _broker_node,
        reach=BlastLimits(_BROKER_S),
        source="pika/pika#1339 on reconnecting to another host; RabbitMQ documentation, Clustering, Client Connections",
        essential=True,
        watched_per_s=_SPARING_PER_S,
        pause_s=_SPARING_PAUSE_S,
    ),
    _scenario(
        "cache",
        "While Redis is down services work without it, within the error budget, and every accepted order is "
        "processed once.",
        "8",
        _cache,
        reach=BlastLimits(_AT_ONCE_S, budget=True),
        source="Google SRE workbook, Implementing SLOs, on error budgets; cache-aside (Azure Architecture Center)",
    ),
    _scenario(
        "orders-service",
        "When the orders service is killed only orders are affected, and every accepted order is processed once.",
        "3",
        _pod_of(lambda context: context.topology.services["orders"].name),
        reach=BlastLimits(_AT_ONCE_S),
        source=_EXACTLY_ONCE_SOURCE,
    ),
    _scenario(
        "gateway",
        "When the gateway is killed no accepted order is lost or processed twice, and all services answer again.",
        "3",
        _pod_of(lambda context: context.topology.gateway.name),
        reach=BlastLimits(_AT_ONCE_S),
        source=_EXACTLY_ONCE_SOURCE,
    ),
)
