"""Repeatedly kills the orders service between the commit of an order and the publication of its events."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

from sim.checks import operations as ops
from sim.errors import SimError
from sim.faults.kill import Kill
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext

from .buying import Crowd, buying
from .checks.commit_kills import judge_commit_kills
from .selling import Sale, until
from .shoppers import enrol

_POINTS = 20
_MOST_KILLS = 80
_SHOPPERS = 8
_STOCK = 20_000
_FOR_EACH_KILL_S = 20.0
_LONGEST_DELAY_S = 0.04
_SETTLED_S = 90.0
_ORDERS = "orders"
_OUTBOX = "outbox"


def _run(context: ScenarioContext, points: int) -> None:
    sale = Sale.of(context, _STOCK)
    with ThreadPoolExecutor(4) as pool:
        shoppers = list(pool.map(lambda _: enrol(context), range(_SHOPPERS)))
    addresses = [sale.equip(shopper) for shopper in shoppers]
    with buying(sale, list(zip(shoppers, addresses, strict=True))) as crowd:
        _kill_repeatedly(context, crowd, points)
    sale.see_ledger(shoppers, _SETTLED_S)
    sale.withdraw()


def _kill_repeatedly(context: ScenarioContext, crowd: Crowd, points: int) -> None:
    """Kill the service after a random number of orders and a random delay; count unpublished events each time."""
    service = context.topology.services[_ORDERS]
    database = context.topology.databases[str(service.database)]
    pod = next(s.name for s in context.plan.of_kind("service") if s.app == service.name)
    between = 0
    for number in range(_MOST_KILLS):
        if between >= points:
            return
        wanted = crowd.accepted + context.rng.randint(1, 6)
        until(context, lambda wanted=wanted: crowd.accepted >= wanted, _FOR_EACH_KILL_S, poll_s=0.001)  # type: ignore[misc]
        context.clock.sleep_s(context.rng.uniform(0.0, _LONGEST_DELAY_S))
        endpoint = context.servers.service(pod)
        with Kill(pod, ready=lambda endpoint=endpoint: endpoint.health("ready").accepted).inject(context) as killed:  # type: ignore[misc]
            left = _unpublished_events(context, database.deployment, database.schema_name) if killed else None
        if left is None:
            context.record(
                ops.KILL, pod, Outcome.INDETERMINATE, actor="fault", number=number, message="what it left was not seen"
            )
            continue
        if left > 0:
            between += 1
        context.record(ops.KILL, pod, Outcome.OK, actor="fault", number=number, left=left, accepted=crowd.accepted)


def _unpublished_events(context: ScenarioContext, database: str, schema: str) -> int | None:
    """The number of committed but unpublished events in the database."""
    try:
        return context.servers.sql(database).count(schema, _OUTBOX)
    except SimError:
        return None


def orders_killed_at_commit(points: int = _POINTS) -> Scenario:
    return Scenario(
        name="platform/orders-killed-at-commit",
        claim="Whenever the orders service is killed, every order that it accepted has exactly one delivery "
        "and one stock movement.",
        section="6",
        needs=("gateway", "service", "mysql"),
        all_services=True,
        needs_reset_after=True,
        run=lambda context: _run(context, points),
        judge=judge_commit_kills(points),
        essential=False,
        source="Transactional outbox and idempotent consumer (microservices.io); Jepsen on indeterminate outcomes",
        parameters={"points": float(points), "shoppers": float(_SHOPPERS)},
    )
