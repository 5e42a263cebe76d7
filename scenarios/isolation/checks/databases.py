"""Checks which MySQL accounts can log in to which server: documented access against observed access.

The expected table follows one rule of the document (section 10): each microservice reaches its own database only. Root
may log in through the local socket only, and accounts without a name must not exist; neither may log in over the
network.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.history import Observation, only
from sim.scenario import Evidence
from sim.topology.model import Topology
from sim.verdict import Verdict

from .access import SQL, Access, compare, control_lines, find_control_problems, worse

ROOT = "root"
ANONYMOUS = "anonymous"
"""A user name that no account has. Only an account without a name (``''@'%'``) would accept it."""
SYSTEM_SCHEMA = "mysql"

# MySQL returns this code only after it accepted the login and checked the account's grants.
_UNKNOWN_SCHEMA = "1049"


@dataclass(frozen=True, slots=True, order=True)
class LoginEdge:
    """One login attempt: whether ``user`` may log in to ``server`` with ``database`` selected (empty: none)."""

    user: str
    server: str
    database: str

    def __str__(self) -> str:
        return f"{self.user} on {self.server}" + (f" naming {self.database}" if self.database else "")


def expected_access(topology: Topology) -> Mapping[LoginEdge, Access]:
    """Every login attempt with the result that the document requires.

    On a foreign server a user tries two schemas: its own, which would exist there if the set-up had been shared by
    mistake, and the server's own schema, which holds the data to protect.
    """
    table: dict[LoginEdge, Access] = {}
    databases = tuple(topology.databases.values())
    for place, own in enumerate(databases):
        table[LoginEdge(own.user, own.deployment, own.schema_name)] = Access.LET_IN
        another = databases[(place + 1) % len(databases)].schema_name
        for schema in {SYSTEM_SCHEMA, another} - {own.schema_name}:
            table[LoginEdge(own.user, own.deployment, schema)] = Access.REFUSED
        for foreign in databases:
            if foreign is not own:
                table[LoginEdge(own.user, foreign.deployment, own.schema_name)] = Access.REFUSED
                table[LoginEdge(own.user, foreign.deployment, foreign.schema_name)] = Access.REFUSED
    for database in databases:
        for user in (ROOT, ANONYMOUS):
            table[LoginEdge(user, database.deployment, "")] = Access.REFUSED
    return table


def observed_access(observations: Iterable[Observation]) -> Mapping[LoginEdge, Access]:
    """The observed result of each login attempt."""
    table: dict[LoginEdge, Access] = {}
    for observation in only(observations, ops.LOGIN):
        detail = observation.detail
        edge = LoginEdge(str(detail.get("user", "")), observation.target, str(detail.get("database") or ""))
        worse(table, edge, SQL.access(str(detail.get("code", ""))))
    return table


def judge_access(evidence: Evidence) -> Verdict:
    """PASS when every login had the documented result and the canary showed that the probe can detect both results."""
    expected = expected_access(evidence.topology)
    return compare(
        expected,
        observed_access(evidence.observations),
        control_problems=find_control_problems(evidence.observations, SQL),
        more_breaches=_without_own_schema(evidence.observations, expected),
        control=control_lines(evidence.observations),
        holds=f"all {len(expected)} logins answered as documented: each service's user can open only its own database, "
        "root and anonymous accounts none",
    )


def _without_own_schema(observations: Iterable[Observation], expected: Mapping[LoginEdge, Access]) -> list[str]:
    """Logins that succeeded although the schema that should exist does not."""
    return [
        f"{edge}: documented let in, but the server has no such schema ({_UNKNOWN_SCHEMA})"
        for edge in dict.fromkeys(
            LoginEdge(str(o.detail.get("user", "")), o.target, str(o.detail.get("database") or ""))
            for o in observations
            if o.op == ops.LOGIN and o.detail.get("code") == _UNKNOWN_SCHEMA
        )
        if expected.get(edge) is Access.LET_IN
    ]
