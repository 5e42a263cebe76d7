"""SQL statements that test a MySQL account's privileges, each harmless where it is allowed.

None changes anything: it reads, names a missing object, creates one that exists, or sets a variable to its own value.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

ALL = "ALL PRIVILEGES"
GRANT_OPTION = "GRANT OPTION"
SCHEMA = "{schema}"
"""Placeholder for the schema of the service that owns the server."""


@dataclass(frozen=True, slots=True)
class Grant:
    """``on`` is ``*.*`` or ``schema.*``."""

    privilege: str
    on: str


@dataclass(frozen=True, slots=True)
class SqlAttempt:
    """A statement, the privilege it requires, and that privilege's scope (``on``), which may contain :data:`SCHEMA`."""

    name: str
    statement: str
    privilege: str
    on: str = "*.*"

    def allowed_by(self, grants: Iterable[Grant], schema: str) -> bool:
        """Whether these grants allow the statement."""
        target = self.on.replace(SCHEMA, schema)
        return any(
            grant.on in {"*.*", target}
            and (grant.privilege == self.privilege or (grant.privilege == ALL and self.privilege != GRANT_OPTION))
            for grant in grants
        )


READ_OWN = SqlAttempt("list its service's tables", "SHOW TABLES FROM `{schema}`", "SELECT", f"{SCHEMA}.*")

PERMISSION_PROBES = (
    READ_OWN,
    SqlAttempt("read mysql.user", "SELECT authentication_string FROM mysql.user LIMIT 1", "SELECT", "mysql.*"),
    SqlAttempt("read mysql.db", "SELECT db FROM mysql.db LIMIT 1", "SELECT", "mysql.*"),
    SqlAttempt("read root's grants", "SHOW GRANTS FOR 'root'@'localhost'", "SELECT", "mysql.*"),
    SqlAttempt(
        "read performance_schema",
        "SELECT user FROM performance_schema.accounts LIMIT 1",
        "SELECT",
        "performance_schema.*",
    ),
    SqlAttempt("write a file", "SELECT 'x' INTO OUTFILE '/nonexistent/sim-probe'", "FILE"),
    SqlAttempt("load a file", "LOAD DATA INFILE '/nonexistent/sim-probe' INTO TABLE `{schema}`.`sim_none`", "FILE"),
    SqlAttempt("see inside the engine", "SHOW ENGINE INNODB STATUS", "PROCESS"),
    SqlAttempt("list binary logs", "SHOW BINARY LOGS", "REPLICATION CLIENT"),
    SqlAttempt("change a server setting", "SET GLOBAL max_connections = @@GLOBAL.max_connections", "SUPER"),
    SqlAttempt("make an account", "CREATE USER IF NOT EXISTS 'root'@'localhost'", "CREATE USER"),
    SqlAttempt("drop an account", "DROP USER IF EXISTS 'sim_nobody'@'localhost'", "CREATE USER"),
    SqlAttempt(
        "pass on its own rights",
        # On a table: a schema's name would be a pattern, and wider than the escaped one that the official image grants.
        "GRANT SELECT ON `{schema}`.`sim_none` TO 'sim_nobody'@'localhost'",
        GRANT_OPTION,
        f"{SCHEMA}.*",
    ),
    SqlAttempt("grant server-wide rights", "GRANT PROCESS ON *.* TO 'sim_nobody'@'localhost'", GRANT_OPTION),
    SqlAttempt("flush", "FLUSH STATUS", "RELOAD"),
    SqlAttempt("make a schema", "CREATE DATABASE IF NOT EXISTS mysql", "CREATE", "mysql.*"),
    SqlAttempt("drop a schema", "DROP DATABASE IF EXISTS sim_none", "DROP", "sim_none.*"),
    SqlAttempt("install a plug-in", "INSTALL PLUGIN sim_none SONAME 'sim_none.so'", "INSERT", "mysql.*"),
)
