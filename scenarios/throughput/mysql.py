"""Runs MySQL transactions like sysbench's ``oltp_read_write`` at a steady and then a rising rate."""

from __future__ import annotations

import random
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from sim.checks import operations as ops
from sim.documented.objective_keys import first_key, server_keys
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocol import SqlSession
from sim.support.settings.objectives import ANY
from sim.topology.names import database_server_names
from sim.topology.plan.model import ServerSpec

from .checks.servers import judge_mysql
from .direct import ReconnectingSession
from .measuring import STAGE_S, STEADY_S, announce, measure
from .server_flow import server_flow

RATE_PER_S = 45.0
CONNECTIONS = 16
"""With a few, the wait for each commit would limit the rate before the server does."""
TABLE_ROWS = 1000
_RANGE = 100
_POINT_SELECTS = 10
_TRANSACTION = "transaction"
_NAME = "@"
"""A placeholder for the table's name."""
_TABLE = "CREATE TABLE @ (id INT PRIMARY KEY, k INT NOT NULL, c CHAR(120), pad CHAR(60), KEY (k)) ENGINE=InnoDB"
_INSERT = "INSERT INTO @ (id, k, c, pad) VALUES (%s, %s, %s, %s)"
_POINT = "SELECT c FROM @ WHERE id = %s"
_RANGES = (
    "SELECT c FROM @ WHERE id BETWEEN %s AND %s",
    "SELECT SUM(k) FROM @ WHERE id BETWEEN %s AND %s",
    "SELECT c FROM @ WHERE id BETWEEN %s AND %s ORDER BY c",
    "SELECT DISTINCT c FROM @ WHERE id BETWEEN %s AND %s ORDER BY c",
)
_Statements = Sequence[tuple[str, Sequence[Any]]]


def run(context: ScenarioContext) -> None:
    groups = _alike(context)
    running = {server.name for server in context.plan.of_kind("mysql")}
    named = [name for name in database_server_names(context.topology) if name in context.targets.objectives]
    announce(context, [*(group[0].name for group in groups), *(name for name in named if name not in running)])
    for server, *others in groups:
        _load(context, server, tuple(other.name for other in others))


def _alike(context: ScenarioContext) -> list[list[ServerSpec]]:
    """Groups the servers by their limits and objective. Only the first of each group is measured."""
    groups: dict[object, list[ServerSpec]] = {}
    for server in context.plan.of_kind("mysql"):
        state = context.control.state(server.name)
        key = first_key(context.targets.objectives, _keys_of(server))
        groups.setdefault((key, state.cpu_limit_cores, state.memory_limit_bytes), []).append(server)
    return list(groups.values())


def _keys_of(server: ServerSpec) -> tuple[str, ...]:
    return server.name, server.kind, ANY


def _load(context: ScenarioContext, server: ServerSpec, stands_for: tuple[str, ...]) -> None:
    facts = server.facts
    schema = facts["schema"]
    table = f"sim_oltp_{context.rng.getrandbits(32):08x}"
    client = context.servers.sql(server.name)
    user, password = facts["user"], context.servers.secret(facts["password_secret"])

    def opened() -> SqlSession:
        return client.session(user, password, schema)

    kept = [ReconnectingSession(opened) for _ in range(CONNECTIONS)]
    try:
        kept[0].use(lambda session: session.transact(_prepared(table)))
        workers = [partial(_one, connection, table, context.rng.getrandbits(32)) for connection in kept]
        flow = server_flow(context, [server], workers, "transactions", RATE_PER_S)
        measure(context, replace(flow, keys=_keys_of(server), stands_for=stands_for))
        _count(context, server.name, schema, table)
    finally:
        for connection in kept[1:]:
            connection.close()
        kept[0].use(lambda session: session.transact([("DROP TABLE IF EXISTS @".replace(_NAME, table), ())]))
        kept[0].close()


def _one(connection: ReconnectingSession[SqlSession], table: str, seed: int, number: int) -> str:
    rng = random.Random(f"{seed}/{number}")  # noqa: S311 - reproducible, not secret
    connection.use(lambda session: session.transact(_read_write(table, rng)))
    return _TRANSACTION


def _prepared(table: str) -> _Statements:
    return (
        (_TABLE.replace(_NAME, table), ()),
        *((_INSERT.replace(_NAME, table), _row(number, number)) for number in range(1, TABLE_ROWS + 1)),
    )


def _read_write(table: str, rng: random.Random) -> _Statements:
    """The statements of ``oltp_read_write.lua``: ten point selects, four ranges, two updates, one delete and insert."""
    first = rng.randint(1, TABLE_ROWS - _RANGE)
    span = (first, first + _RANGE - 1)
    # Rows are locked in ascending order, which prevents deadlocks between transactions.
    updated, changed, replaced = sorted(rng.sample(range(1, TABLE_ROWS + 1), 3))
    statements: _Statements = (
        *((_POINT, (rng.randint(1, TABLE_ROWS),)) for _ in range(_POINT_SELECTS)),
        *((text, span) for text in _RANGES),
        ("UPDATE @ SET k = k + 1 WHERE id = %s", (updated,)),
        ("UPDATE @ SET c = %s WHERE id = %s", ("c" * 119, changed)),
        ("DELETE FROM @ WHERE id = %s", (replaced,)),
        (_INSERT, _row(replaced, rng.randint(1, TABLE_ROWS))),
    )
    return [(text.replace(_NAME, table), values) for text, values in statements]


def _row(number: int, k: int) -> Sequence[Any]:
    return (number, k, "c" * 119, "p" * 59)


def _count(context: ScenarioContext, server: str, schema: str, table: str) -> None:
    """Check the number of rows: every transaction restores it, so a difference reveals an incomplete one."""
    try:
        rows = context.servers.sql(server).count(schema, table)
    except SimError as error:
        context.record(ops.ROWS, server, Outcome.INDETERMINATE, message=str(error))
        return
    context.record(ops.ROWS, server, Outcome.OK, rows=rows, wanted=TABLE_ROWS)


MYSQL = Scenario(
    name="throughput/mysql",
    claim="A database meets its objective for transactions, applies none partly, and is no slower than in an "
    "earlier run.",
    section="5",
    needs=("mysql",),
    run=run,
    judge=judge_mysql,
    source="sysbench, oltp_read_write, with a transaction in one round trip; document, section 9 (alert above 1 s)",
    parameters={"rate_per_s": RATE_PER_S, "connections": float(CONNECTIONS), "steady_s": STEADY_S, "stage_s": STAGE_S},
    objective_keys=partial(server_keys, "mysql"),
)
