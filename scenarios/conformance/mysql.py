"""Section 5: the eleven MySQL servers, their settings and their durability."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks import tables
from sim.documented.checks.facts import Fact, accepted, ask, equals, every, observe_state, running, setting
from sim.documented.servers.mysql.plan import NO_BINARY_LOG, arguments_in
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.protocol import SqlServer
from sim.topology.plan.model import ServerSpec
from sim.verdict import Verdict

_SECTION = "5"


def each_database(
    observe: Callable[[ScenarioContext, ServerSpec, SqlServer], None],
) -> Callable[[ScenarioContext], None]:
    def run(context: ScenarioContext) -> None:
        for spec in context.plan.of_kind("mysql"):
            observe(context, spec, context.servers.sql(spec.name))

    return run


def database_scenario(
    name: str, claim: str, run: Callable[[ScenarioContext], None], judge: Callable[..., Any]
) -> Scenario:
    return Scenario(f"conformance/databases-{name}", claim, _SECTION, ("mysql",), run, judge)


def _answer(context: ScenarioContext, spec: ServerSpec, sql: SqlServer) -> None:
    observe_state(context, spec.name)
    own_login(context, spec, sql)


def own_login(context: ScenarioContext, spec: ServerSpec, sql: SqlServer) -> None:
    password = context.servers.secret(spec.facts["password_secret"])
    ask(context, ops.LOGIN, spec.name, lambda: sql.login(spec.facts["user"], password, spec.facts["schema"]))


LOGGED_IN = Fact(
    ops.LOGIN,
    _SECTION,
    lambda e: tables.on_databases(e, None),
    accepted,
    "the documented user can open its own database",
)


def _version(context: ScenarioContext, spec: ServerSpec, sql: SqlServer) -> None:
    ask(context, ops.VERSION, spec.name, sql.version)


def _variables(*names: str) -> Callable[[ScenarioContext, ServerSpec, SqlServer], None]:
    def observe(context: ScenarioContext, spec: ServerSpec, sql: SqlServer) -> None:
        ask(context, ops.VARIABLES, spec.name, lambda: sql.variables(*names))

    return observe


def _variable(name: str, documented: Callable[[Evidence], Any], holds: str) -> Fact:
    return Fact(ops.VARIABLES, _SECTION, lambda e: tables.on_databases(e, documented(e)), setting(name), holds)


def _judge_binary_log(evidence: Evidence) -> Verdict:
    off = NO_BINARY_LOG & set(arguments_in(evidence.topology, evidence.environment))
    wanted = "OFF" if off else "ON"
    return _variable("log_bin", lambda _: wanted, f"the binary log is {wanted.lower()}")(evidence)


def _round_trip(context: ScenarioContext, spec: ServerSpec, sql: SqlServer) -> None:
    password = context.servers.secret(spec.facts["password_secret"])
    value = f"{spec.facts['schema']}-{context.rng.getrandbits(64):016x}"
    user, schema = spec.facts["user"], spec.facts["schema"]
    ask(context, ops.ROUND_TRIP, spec.name, lambda: sql.round_trip(user, password, schema, value) == value)


SCENARIOS = (
    database_scenario(
        "answer",
        "Each service's MySQL server accepts the documented user for the documented database.",
        each_database(_answer),
        every(running(_SECTION, lambda e: tables.on_databases(e, "running")), LOGGED_IN),
    ),
    database_scenario(
        "version",
        "Every database server runs MySQL of the documented version.",
        each_database(_version),
        Fact(
            ops.VERSION,
            _SECTION,
            lambda e: tables.on_databases(e, e.images["mysql"]) if "mysql" in e.images else {},
            tables.release_line,
            "the documented version runs",
            excused=lambda e, _observed, _documented: tables.not_the_documented_image(e, "mysql"),
        ),
    ),
    database_scenario(
        "binary-log",
        "The binary log is off (C6), except where backups need it.",
        each_database(_variables("log_bin")),
        _judge_binary_log,
    ),
    database_scenario(
        "port",
        "Each database server listens on the documented MySQL port.",
        each_database(_variables("port")),
        _variable("port", lambda e: e.topology.database_server.port, "the documented port"),
    ),
    database_scenario(
        "data-directory",
        "The data directory is the mount path of the documented volume.",
        each_database(_variables("datadir")),
        _variable("datadir", lambda e: f"{e.topology.database_server.data_path.rstrip('/')}/", "the documented path"),
    ),
    database_scenario(
        "durability",
        "A commit is on disk before it is acknowledged: no durability setting is turned off for speed.",
        each_database(_variables("innodb_flush_log_at_trx_commit", "innodb_doublewrite")),
        every(
            _variable("innodb_flush_log_at_trx_commit", lambda _: "1", "the log is flushed at each commit"),
            _variable("innodb_doublewrite", lambda _: "ON", "the doublewrite buffer is on"),
        ),
    ),
    database_scenario(
        "commit-read-back",
        "What a service commits to its database is read back over another connection.",
        each_database(_round_trip),
        Fact(
            ops.ROUND_TRIP,
            _SECTION,
            lambda e: tables.on_databases(e, True),  # noqa: FBT003 - the documented value is a truth
            equals("a committed row read back"),
            "a committed row was read back",
        ),
    ),
)
