"""Tries every service's user on every database: only its own must accept it (sections 5 and 10)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.checks import operations as ops
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.topology.plan.model import ServerSpec

from .checks.access import Access
from .checks.databases import ANONYMOUS, ROOT, LoginEdge, expected_access, judge_access
from .mysql import canary

# After this many timeouts in a row a server is skipped; its remaining logins count as untested, not as passed.
_MOST_TIMEOUTS = 2


def run(context: ScenarioContext) -> None:
    canary(context)
    servers = {server.name: server for server in context.plan.of_kind("mysql")}
    passwords = _passwords(context, servers)
    timeouts = dict.fromkeys(servers, 0)
    for edge, access in expected_access(context.topology).items():
        if edge.server in servers and timeouts[edge.server] < _MOST_TIMEOUTS:
            answered = _try_login(context, edge, passwords, owner=access is Access.LET_IN)
            timeouts[edge.server] = 0 if answered else timeouts[edge.server] + 1


def try_logins_as(context: ScenarioContext, server: ServerSpec, users: tuple[str, ...]) -> None:
    """Try only the logins of ``users`` on one server."""
    passwords = _passwords(context, {other.name: other for other in context.plan.of_kind("mysql")})
    for edge, access in expected_access(context.topology).items():
        if edge.server == server.name and edge.user in users:
            _try_login(context, edge, passwords, owner=access is Access.LET_IN)


def _passwords(context: ScenarioContext, servers: Mapping[str, ServerSpec]) -> Mapping[tuple[str, str], str]:
    """(user, server) → the password to try: each service's own on every server, root's correct one on each server.

    So a refusal is because of the account, not because of a wrong password.
    """
    own = {s.facts["user"]: context.servers.secret(s.facts["password_secret"]) for s in servers.values()}
    table = {(user, server): password for user, password in own.items() for server in servers}
    for name, server in servers.items():
        table[ROOT, name] = context.servers.secret(server.facts["root_password_secret"])
        table[ANONYMOUS, name] = ""
    return table


def _try_login(
    context: ScenarioContext, edge: LoginEdge, passwords: Mapping[tuple[str, str], str], *, owner: bool
) -> bool:
    """Try one login and record it. False if the server did not answer."""
    password = passwords.get((edge.user, edge.server))
    if password is None:
        return True  # the owner's server is not in this stack: the login stays untested, which the judge reports
    detail: dict[str, Any] = {"user": edge.user, "database": edge.database, "owner": owner}
    try:
        answer = context.servers.sql(edge.server).login(edge.user, password, edge.database or None)
    except SimError as error:
        context.record(ops.LOGIN, edge.server, Outcome.INDETERMINATE, code="", message=str(error), **detail)
        return False
    context.record(
        ops.LOGIN, edge.server, Outcome.OK if answer.accepted else Outcome.FAILED, code=answer.code, **detail
    )
    return True


DATABASES = Scenario(
    name="isolation/databases",
    claim="Each microservice can open its own database and no other; root and anonymous accounts cannot log in "
    "over the network.",
    section="10",
    needs=("mysql",),
    run=run,
    judge=judge_access,
    source="MySQL 8.0 Reference Manual: errors 1044 and 1045, access control stages 1 and 2",
)
