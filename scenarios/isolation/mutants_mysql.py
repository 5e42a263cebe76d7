"""Mutants that extend the grants and accounts of MySQL servers."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from sim.documented.servers.mysql.plan import EXPORTER_USER
from sim.scenario import ScenarioContext
from sim.servers.mysql.permission_probes import ALL, GRANT_OPTION
from sim.topology.plan.model import ServerSpec

from . import databases, mysql
from .attempts import new_password
from .checks.databases import ANONYMOUS
from .mutant import Mutant, Probes

DATABASES = "isolation/databases"
# Privileges that administrators often add carelessly, by recipient.
_TO_OWNER = ("SELECT", "FILE", "PROCESS", "SUPER", "CREATE USER", "RELOAD", "REPLICATION CLIENT")
_TO_EXPORTER = ("SELECT", "SUPER", "FILE")
_EXISTS = "that account exists"
_SERVER_WIDE = "grant a server-wide privilege"


def mutants(context: ScenarioContext) -> Iterator[Mutant]:
    servers = context.plan.of_kind("mysql")
    for place, server in enumerate(servers):
        yield from _grants(context, server, servers[(place + 1) % len(servers)])
        yield from _accounts(context, server, servers[(place + 1) % len(servers)])


def _probe(name: str, server: ServerSpec) -> Probes:
    return {f"isolation/mysql-{name}": partial(mysql.OBSERVERS[name], server=server)}


def _grants(context: ScenarioContext, server: ServerSpec, another: ServerSpec) -> Iterator[Mutant]:
    own, schema = server.facts["user"], server.facts["schema"]
    held = {user: context.servers.sql(server.name).grants(user) for user in (own, EXPORTER_USER)}
    statements, table = _probe("statements", server), _probe("grants", server)
    for given, operator, probes in (
        ((own, ALL, f"{another.facts['schema']}.*"), "grant another's schema", table),
        ((own, "SELECT", "mysql.*"), "grant a system schema", statements),
        ((own, GRANT_OPTION, f"{schema}.*"), "let rights be passed on", statements),
        ((EXPORTER_USER, "SELECT", f"{schema}.*"), "grant the exporter data", statements),
        ((own, "SHOW DATABASES", "*.*"), _SERVER_WIDE, table),
        *(((own, privilege, "*.*"), _SERVER_WIDE, statements) for privilege in _TO_OWNER),
        *(((EXPORTER_USER, privilege, "*.*"), _SERVER_WIDE, statements) for privilege in _TO_EXPORTER),
    ):
        obstacle = "the account has that privilege" if is_held(given[1], given[2], held[given[0]]) else ""
        yield replace(_grant(context, server, given, operator, probes), obstacle=obstacle)


def is_held(privilege: str, on: str, grants: Sequence[str]) -> bool:
    """Whether revoking it would take anything from an account with these lines of ``SHOW GRANTS``."""
    held: set[str] = set()
    for line in grants:
        privileges, _, rest = line.removeprefix("GRANT ").partition(" ON ")
        if rest.partition(" TO ")[0].translate(str.maketrans("", "", "`'\\")) == on:
            held |= {each.strip() for each in privileges.split(",")} - {"USAGE"}
            held |= {GRANT_OPTION} if "WITH GRANT OPTION" in rest else set()
    return bool(held) if privilege == ALL else privilege in held or (ALL in held and privilege != GRANT_OPTION)


def _grant(
    context: ScenarioContext, server: ServerSpec, given: tuple[str, str, str], operator: str, probes: Probes
) -> Mutant:
    """A mutant that grants a privilege. ``given`` is (user, privilege, on)."""
    user, privilege, on = given
    access = context.servers.sql_access(server.name)
    return Mutant(
        f"{server.name}: grant {privilege} on {on} to {user}",
        operator,
        server.name,
        partial(access.grant, user, "%", privilege, on),
        partial(access.revoke, user, "%", privilege, on),
        probes,
    )


def _accounts(context: ScenarioContext, server: ServerSpec, another: ServerSpec) -> Iterator[Mutant]:
    """Mutants that add accounts, each with a known password."""
    root = context.servers.secret(server.facts["root_password_secret"])
    foreign = context.servers.secret(another.facts["password_secret"])
    roots, accounts = _probe("root", server), _probe("accounts", server)
    existing = {(each.user, each.host) for each in context.servers.sql(server.name).accounts()}
    anonymous: Probes = {DATABASES: partial(databases.try_logins_as, server=server, users=(ANONYMOUS,))}
    for user, host, password, operator, probes in (
        ("root", "%", root, "let root in from afar", roots),
        ("root", "10.%", root, "let root in from one network", accounts),
        ("", "%", "", "make a nameless account", anonymous),
        (another.facts["user"], "%", foreign, "make another's account", accounts),
        ("sim_stranger", "%", new_password(), "make an account nobody planned", accounts),
    ):
        access = context.servers.sql_access(server.name)
        yield Mutant(
            f"{server.name}: make the account '{user}'@'{host}'",
            operator,
            server.name,
            partial(access.make_account, user, host, password),
            partial(access.drop_account, user, host),
            probes,
            _EXISTS if (user, host) in existing else "",
        )
    let_in = _let_in(context, server, another.facts["user"], foreign)
    yield replace(let_in, obstacle=_EXISTS if (another.facts["user"], "%") in existing else "")


def _let_in(context: ScenarioContext, server: ServerSpec, user: str, password: str) -> Mutant:
    """A mutant that gives another service's user an account here, with access to this server's data."""
    access = context.servers.sql_access(server.name)

    def loosen() -> None:
        access.make_account(user, "%", password)
        access.grant(user, "%", "SELECT", f"{server.facts['schema']}.*")

    probes: Probes = {DATABASES: partial(databases.try_logins_as, server=server, users=(user,))}
    undo = partial(access.drop_account, user, "%")
    return Mutant(f"{server.name}: let {user} in", "let another's user in", server.name, loosen, undo, probes)
