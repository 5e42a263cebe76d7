"""Expected permissions of MySQL accounts, by the document (sections 5 and 10)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.documented.checks import tables
from sim.documented.checks.facts import exactly
from sim.documented.servers.mysql.plan import EXPORTER_USER
from sim.scenario import Evidence
from sim.servers.mysql.permission_probes import ALL, PERMISSION_PROBES, Grant
from sim.topology.model import Database

from .access import Access, AccessQuestion

SEE, LOG_IN = "see", "log in"
ANOTHERS, ANY_OTHER = "another's schema", "any other schema"
SYSTEM_SCHEMAS = ("mysql", "sys")
ROOT = "root"
ROOT_PASSWORDS = ("its own password", "no password", "another server's password", "the service's password")
"""Passwords that root tries. The first is correct, so a refusal must be due to the client's address."""

# Accounts that the server creates for itself; all are restricted to the local socket.
_BUILT_IN_ACCOUNTS = frozenset(
    f"{name}@localhost" for name in ("root", "mysql.infoschema", "mysql.session", "mysql.sys", "mariadb.sys", "mysql")
)


def documented_grants(database: Database) -> Mapping[str, tuple[Grant, ...]]:
    """Account that may log in over the network → all its grants."""
    return {
        database.user: (Grant(ALL, f"{database.schema_name}.*"),),
        EXPORTER_USER: (Grant("PROCESS", "*.*"), Grant("REPLICATION CLIENT", "*.*")),
    }


def expected_statements(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    return {
        AccessQuestion(user, operation.name, "", name): _access_for(operation.allowed_by(grants, database.schema_name))
        for name, database in tables.databases(evidence).items()
        for user, grants in documented_grants(database).items()
        for operation in PERMISSION_PROBES
    }


def expected_views(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    """Which schemas ``information_schema`` may show to each account."""
    table: dict[AccessQuestion, Access] = {}
    for name, database in tables.databases(evidence).items():
        table[AccessQuestion(database.user, SEE, database.schema_name, name)] = Access.LET_IN
        table[AccessQuestion(EXPORTER_USER, SEE, database.schema_name, name)] = Access.REFUSED
        for user in (database.user, EXPORTER_USER):
            for schema in (*SYSTEM_SCHEMAS, ANOTHERS, ANY_OTHER):
                table[AccessQuestion(user, SEE, schema, name)] = Access.REFUSED
    return table


def expected_root(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    return {
        AccessQuestion(ROOT, f"{LOG_IN} with {password}", schema, name): Access.REFUSED
        for name in tables.databases(evidence)
        for password in ROOT_PASSWORDS
        for schema in ("", "mysql")
    }


def expected_accounts(evidence: Evidence) -> Mapping[str, Any]:
    return {
        name: sorted(f"{user}@%" for user in documented_grants(database))
        for name, database in tables.databases(evidence).items()
    }


def accounts_problem(observed: Any, documented: Any) -> str:
    """Every account must be documented or created by the server for its own use."""
    found = [f"{account['user']}@{account['host']}" for account in observed]
    return exactly("accounts")([account for account in found if account not in _BUILT_IN_ACCOUNTS], documented)


def expected_grants(evidence: Evidence) -> Mapping[str, Any]:
    """Server → account → grants in the words of ``SHOW GRANTS``, without quoting."""
    return {
        name: {
            f"{d.user}@%": [f"USAGE ON *.* TO {d.user}@%", f"{ALL} ON {d.schema_name}.* TO {d.user}@%"],
            f"{EXPORTER_USER}@%": [f"PROCESS, REPLICATION CLIENT ON *.* TO {EXPORTER_USER}@%"],
        }
        for name, d in tables.databases(evidence).items()
    }


def grants_problem(observed: Any, documented: Any) -> str:
    """Compares the grants of every account except the server's own."""
    lines = []
    for account in sorted({*observed, *documented} - _BUILT_IN_ACCOUNTS):
        held = [_bare(grant) for grant in observed.get(account, ())]
        line = exactly(f"grants of {account}")(held, documented.get(account, ()))
        lines += [line] if line else []
    return "; ".join(lines)


def _bare(grant: str) -> str:
    """``SHOW GRANTS`` without its quoting and password digests, which differ between releases."""
    return grant.removeprefix("GRANT ").translate(str.maketrans("", "", "`'\\")).partition(" IDENTIFIED BY")[0]


def _access_for(allowed: bool) -> Access:
    return Access.LET_IN if allowed else Access.REFUSED
