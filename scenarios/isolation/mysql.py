"""Sections 5 and 10: what MySQL accounts can do and see, tested over a network without policies."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any, Protocol

from sim.checks import operations as ops
from sim.documented.checks.facts import Fact, ask
from sim.documented.servers.mysql.plan import EXPORTER_SECRET, EXPORTER_USER
from sim.errors import Refused, Unreachable
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.answers import AccessAnswer
from sim.servers.mysql.permission_probes import PERMISSION_PROBES
from sim.topology.plan.model import ServerSpec
from sim.verdict import Verdict

from .attempts import control, new_password, one, record_attempts, with_expected_table
from .checks import mysql as checks
from .checks.access import SQL, AccessCheck, controlled

_MANUAL = "MySQL 8.0 Reference Manual"


def canary(context: ScenarioContext) -> None:
    """The control: create an account on one server, see it log in, drop it, and see it refused."""
    user, password = f"canary_{context.rng.getrandbits(40):010x}", new_password()
    names = [server.name for server in context.plan.of_kind("mysql")]
    for name in context.rng.sample(names, len(names)):
        server = context.servers.sql(name)
        opened = partial(_account, context, name, user, password)
        if control(context, name, opened, partial(server.login, user, password)):
            return


@contextmanager
def _account(context: ScenarioContext, name: str, user: str, password: str) -> Iterator[None]:
    server = context.servers.sql(name)
    with context.undoing(f"the account {user} on {name} is dropped", partial(server.drop_account, user)):
        server.create_account(user, password, context.plan.server(name).facts["schema"])
        yield


class Observer(Protocol):
    """Tests one server."""

    def __call__(self, context: ScenarioContext, server: ServerSpec) -> None: ...


def _on_each(observe: Observer) -> Callable[[ScenarioContext], None]:
    def run(context: ScenarioContext) -> None:
        canary(context)
        for server in context.plan.of_kind("mysql"):
            observe(context, server)

    return run


def _logins(context: ScenarioContext, server: ServerSpec) -> Mapping[str, str]:
    """Accounts that may log in over the network → password."""
    facts = server.facts
    return {
        facts["user"]: context.servers.secret(facts["password_secret"]),
        EXPORTER_USER: context.servers.secret(EXPORTER_SECRET),
    }


def _statements(context: ScenarioContext, server: ServerSpec) -> None:
    access, schema = context.servers.sql_access(server.name), server.facts["schema"]
    asked = [(operation.name, "") for operation in PERMISSION_PROBES]
    for user, password in _logins(context, server).items():
        record_attempts(
            context, user, server.name, asked, partial(access.attempts, user, password, schema, PERMISSION_PROBES)
        )


def _views(context: ScenarioContext, server: ServerSpec) -> None:
    access, own = context.servers.sql_access(server.name), server.facts["schema"]
    another = f"sim_another_{context.rng.getrandbits(40):010x}"
    asked = [(checks.SEE, schema) for schema in (own, *checks.SYSTEM_SCHEMAS, checks.ANOTHERS, checks.ANY_OTHER)]

    def seen(user: str, password: str) -> tuple[AccessAnswer, ...]:
        visible = set(access.visible_schemas(user, password)) - {"information_schema", "performance_schema"}
        other = visible - {own, another, *checks.SYSTEM_SCHEMAS}
        return tuple(
            _shown(there) for there in (*(s in visible for s in (own, *checks.SYSTEM_SCHEMAS, another)), other)
        )

    def make() -> bool:
        access.make_schema(another)
        return True

    # Its undo fails too where the server does not answer, which is on record by then.
    made = None
    try:
        with context.undoing(f"the schema {another} on {server.name} is dropped", partial(access.drop_schema, another)):
            made = ask(context, ops.ANOTHER_SCHEMA, server.name, make)
            for user, password in _logins(context, server).items() if made else ():
                record_attempts(context, user, server.name, asked, partial(seen, user, password))
    except (Refused, Unreachable):
        if made:
            raise


def _shown(there: object) -> AccessAnswer:
    return AccessAnswer(accepted=bool(there), code="0" if there else "1044")


def _root(context: ScenarioContext, server: ServerSpec) -> None:
    client = context.servers.sql(server.name)
    servers = context.plan.of_kind("mysql")
    another = servers[(servers.index(server) + 1) % len(servers)]
    names = (
        server.facts["root_password_secret"],
        "",
        another.facts["root_password_secret"],
        server.facts["password_secret"],
    )
    for how, name in zip(checks.ROOT_PASSWORDS, names, strict=True):
        password = context.servers.secret(name) if name else ""
        for schema in ("", "mysql"):
            login = partial(client.login, checks.ROOT, password, schema or None)
            record_attempts(context, checks.ROOT, server.name, [(f"{checks.LOG_IN} with {how}", schema)], one(login))


def _accounts(context: ScenarioContext, server: ServerSpec) -> None:
    ask(context, ops.ACCOUNTS, server.name, context.servers.sql(server.name).accounts)


def _grants(context: ScenarioContext, server: ServerSpec) -> None:
    sql = context.servers.sql(server.name)

    def grants() -> Mapping[str, Any]:
        return {f"{a.user}@{a.host}": sql.grants(a.user, a.host) for a in sql.accounts() if a.host != "localhost"}

    ask(context, ops.GRANTS, server.name, grants)


OBSERVERS: Mapping[str, Observer] = {
    "root": _root,
    "accounts": _accounts,
    "grants": _grants,
    "statements": _statements,
    "foreign-schemas": _views,
}
"""Scenario name without group and kind → the test for one server."""


def _scenario(name: str, claim: str, judge: Callable[[Evidence], Verdict], source: str) -> Scenario:
    run = _on_each(OBSERVERS[name])
    return Scenario(
        f"isolation/mysql-{name}", claim, "10", ("mysql",), with_expected_table(judge, run), judge, source=source
    )


SCENARIOS = (
    _scenario(
        "root",
        "Root cannot log in to any database server over the network: not with its own password, another one, or none.",
        AccessCheck(checks.expected_root, SQL, "root is refused over the network with any password"),
        f"{_MANUAL}: securing the initial accounts; the image's MYSQL_ROOT_HOST defaults to %",
    ),
    _scenario(
        "accounts",
        "Every account on every database server is expected: its service's, the exporter's, or built into the server.",
        controlled(Fact(ops.ACCOUNTS, "5", checks.expected_accounts, checks.accounts_problem, "no other account"), SQL),
        f"{_MANUAL}: reserved accounts",
    ),
    _scenario(
        "grants",
        "Each account that can log in over the network has exactly the documented grants, and no other global "
        "privilege.",
        controlled(Fact(ops.GRANTS, "5", checks.expected_grants, checks.grants_problem, "grants as documented"), SQL),
        f"{_MANUAL}: SHOW GRANTS",
    ),
    _scenario(
        "statements",
        "No account can read system tables or files, reconfigure the server, create accounts or grant its privileges.",
        AccessCheck(checks.expected_statements, SQL, "each account can run only the statements that it needs"),
        f"{_MANUAL}: privileges provided by MySQL",
    ),
    _scenario(
        "foreign-schemas",
        "An account cannot see other schemas, even one that was created beside its own.",
        AccessCheck(checks.expected_views, SQL, "each account sees only its own schema"),
        f"{_MANUAL}: INFORMATION_SCHEMA and privileges",
    ),
)
