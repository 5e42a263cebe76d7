"""Reads and restores a MySQL server's variables, accounts with their grants, and schema objects other than tables."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from sim.errors import SimError
from sim.servers.mysql.admin import Administrator, quoted_account, quoted_identifier, quoted_text
from sim.servers.mysql.dump_session import backticked
from sim.servers.settings import Settings

_SYSTEM = "('mysql', 'sys', 'performance_schema', 'information_schema')"
_OBJECTS = f"""
SELECT 'account', user, host FROM mysql.user;
SELECT 'persisted', variable_name, variable_value FROM performance_schema.persisted_variables;
SELECT 'schema', schema_name, default_collation_name FROM information_schema.schemata;
SELECT 'read-only', schema_name, options FROM information_schema.schemata_extensions WHERE options <> '';
SELECT 'encrypted', schema_name, default_encryption FROM information_schema.schemata WHERE default_encryption = 'YES';
SELECT 'view', CONCAT(table_schema, '.', table_name), SHA2(view_definition, 256)
  FROM information_schema.views WHERE table_schema NOT IN {_SYSTEM};
SELECT LOWER(routine_type), CONCAT(routine_schema, '.', routine_name), SHA2(routine_definition, 256)
  FROM information_schema.routines WHERE routine_schema NOT IN {_SYSTEM};
SELECT 'trigger', CONCAT(trigger_schema, '.', trigger_name), SHA2(action_statement, 256)
  FROM information_schema.triggers WHERE trigger_schema NOT IN {_SYSTEM};
SELECT 'event', CONCAT(event_schema, '.', event_name), SHA2(event_definition, 256)
  FROM information_schema.events WHERE event_schema NOT IN {_SYSTEM};
"""  # noqa: S608 - nothing but constants
_MOVES_BY_ITSELF = frozenset({"gtid_executed", "gtid_purged"})
_NUMBER = re.compile(r"-?\d+(\.\d+)?")
_OWN_ACCOUNTS = frozenset(
    f"account {user}@localhost" for user in ("root", "mysql.sys", "mysql.session", "mysql.infoschema")
)
"""The restore itself runs as root on the local socket, so root must never lose a privilege, even briefly."""
_HASH = re.compile(r" AS 0x[0-9A-F]+")


@dataclass(frozen=True, slots=True)
class MySqlSettings:
    """Root reads and changes the settings over the local socket."""

    admin: Administrator

    def read(self) -> Settings:
        found: dict[str, str] = {}
        accounts: list[tuple[str, str]] = []
        for row in self.admin.rows(f"SHOW GLOBAL VARIABLES;{_OBJECTS}"):
            match row:
                case ("account", user, host):
                    accounts.append((user, host))
                case (kind, name, value):
                    found[f"{kind} {name}"] = value
                case (name, value) if name not in _MOVES_BY_ITSELF:
                    found[f"variable {name}"] = value
        return found | self._accounts(accounts)

    def _accounts(self, accounts: Collection[tuple[str, str]]) -> dict[str, str]:
        """Each account, with the statements that create it and grant its privileges."""
        questions = ["SELECT 'begin'", "SET SESSION print_identified_with_as_hex = ON"]
        for user, host in accounts:
            account = quoted_account(user, host)
            label = quoted_text(f"account {user}@{host}")
            questions += [f"SELECT 'account', {label}", f"SHOW CREATE USER {account}", f"SHOW GRANTS FOR {account}"]
        found: dict[str, list[str]] = {}
        for row in self.admin.rows(";\n".join(questions)):
            if row[0] == "account":
                statements = found.setdefault(row[1], [])
            elif row[0] != "begin":
                statements.append(row[0])
        # Root's password is set again at each start, with a new salt: leave its hash out.
        return {
            name: _HASH.sub("", ";\n".join(statements)) if name in _OWN_ACCOUNTS else ";\n".join(statements)
            for name, statements in found.items()
        }

    def restore(self, fresh: Settings, names: Collection[str]) -> None:
        # Nothing else can be changed in a read-only schema.
        for name in sorted(names, key=lambda name: not name.startswith("read-only ")):
            for statement in _statements(name, fresh.get(name)):
                try:
                    self.admin.rows(statement)
                except SimError:
                    break  # the next comparison reports it as still different


def _statements(name: str, was: str | None) -> Iterator[str]:
    """The statements that restore one setting; none if that is unsafe or impossible while the server runs."""
    kind, _, rest = name.partition(" ")
    match kind:
        case "variable" if was is not None:
            yield f"SET GLOBAL {quoted_identifier(rest)} = {was if _NUMBER.fullmatch(was) else quoted_text(was)}"
        case "persisted" if was is None:
            yield f"RESET PERSIST IF EXISTS {quoted_identifier(rest)}"
        case "account":
            user, _, host = rest.rpartition("@")
            if name not in _OWN_ACCOUNTS:
                yield from _account(quoted_account(user, host), was)
        case "schema" if was is None:
            yield f"DROP DATABASE IF EXISTS {backticked(rest)}"
        case "schema" if was is not None and f"'{rest}'" not in _SYSTEM:  # its contents are restored with the data
            yield f"CREATE DATABASE IF NOT EXISTS {backticked(rest)}"
            yield f"ALTER DATABASE {backticked(rest)} COLLATE {quoted_identifier(was)}"
        case "read-only" if was is None:
            yield f"ALTER DATABASE {backticked(rest)} READ ONLY = 0"
        case "encrypted" if was is None:
            yield f"ALTER DATABASE {backticked(rest)} ENCRYPTION = 'N'"
        case "view" | "procedure" | "function" | "trigger" | "event" if was is None:
            yield f"DROP {kind} IF EXISTS {backticked(*rest.split('.', 1))}"


def _account(account: str, was: str | None) -> Iterator[str]:
    """Alter an existing account instead of recreating it, so that its sessions stay open."""
    if was is None:
        yield f"DROP USER IF EXISTS {account}"
        return
    made, *grants = was.split(";\n")
    yield made.replace("CREATE USER", "CREATE USER IF NOT EXISTS", 1)
    yield made.replace("CREATE USER", "ALTER USER", 1)
    yield f"REVOKE ALL PRIVILEGES, GRANT OPTION FROM {account}"
    yield from grants
