"""Repeatedly kills the orders service between the commit of an order and the publication of its events."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

from sim.actions.faults.kill import Kill
from sim.checks import operations as ops
from sim.errors import SimError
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


def _run(stage: ScenarioContext, points: int) -> None:
    sale = Sale.of(stage, _STOCK)
    with ThreadPoolExecutor(4) as pool:
        shoppers = list(pool.map(lambda _: enrol(stage), range(_SHOPPERS)))
    addresses = [sale.equip(shopper) for shopper in shoppers]
    with buying(sale, list(zip(shoppers, addresses, strict=True))) as crowd:
        _kill_repeatedly(stage, crowd, points)
    sale.see_ledger(shoppers, _SETTLED_S)
    sale.withdraw()


def _kill_repeatedly(stage: ScenarioContext, crowd: Crowd, points: int) -> None:
    """Kill the service after a random number of orders and a random delay; count unpublished events each time."""
    service = stage.topology.services[_ORDERS]
    database = stage.topology.databases[str(service.database)]
    pod = next(s.name for s in stage.plan.of_kind("service") if s.app == service.name)
    between = 0
    for number in range(_MOST_KILLS):
        if between >= points:
            return
        wanted = crowd.accepted + stage.rng.randint(1, 6)
        until(stage, lambda wanted=wanted: crowd.accepted >= wanted, _FOR_EACH_KILL_S, poll_s=0.001)  # type: ignore[misc]
        stage.clock.sleep_s(stage.rng.uniform(0.0, _LONGEST_DELAY_S))
        endpoint = stage.servers.service(pod)
        with Kill(pod, ready=lambda endpoint=endpoint: endpoint.health("ready").accepted).inject(stage) as killed:  # type: ignore[misc]
            left = _unpublished_events(stage, database.deployment, database.schema_name) if killed else None
        if left is None:
            stage.record(
                ops.KILL, pod, Outcome.INDETERMINATE, actor="fault", number=number, message="what it left was not seen"
            )
            continue
        between += left > 0
        stage.record(ops.KILL, pod, Outcome.OK, actor="fault", number=number, left=left, accepted=crowd.accepted)


def _unpublished_events(stage: ScenarioContext, database: str, schema: str) -> int | None:
    """The number of committed but unpublished events in the database."""
    try:
        return stage.servers.sql(database).count(schema, _OUTBOX)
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
        run=lambda stage: _run(stage, points),
        judge=judge_commit_kills(points),
        essential=False,
        source="Transactional outbox and idempotent consumer (microservices.io); Jepsen on indeterminate outcomes",
        parameters={"points": float(points), "shoppers": float(_SHOPPERS)},
    )
