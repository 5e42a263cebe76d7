"""MySQL in place of a provider's. As there, no application has SUPER, so that read_only holds for them."""

from __future__ import annotations

import shlex

from sim.servers.discovered.managed import (
    ADMINISTRATOR,
    AUTHORITY_FILE,
    CERTIFICATE_FILE,
    INIT_SCRIPTS,
    KEY_FILE,
    PRINT_DUMP,
    Account,
    Managed,
    Order,
    Setup,
    load_if_empty,
)
from sim.servers.mysql.startup import DATA_PATH

_PRIVILEGES = (
    "SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, ALTER, INDEX, REFERENCES, CREATE TEMPORARY TABLES, LOCK TABLES, "
    "CREATE VIEW, SHOW VIEW, CREATE ROUTINE, ALTER ROUTINE, EXECUTE, EVENT, TRIGGER, PROCESS, RELOAD, SHOW DATABASES, "
    "CREATE USER"
)
_ACCOUNTS_FILE = f"{INIT_SCRIPTS}/1-accounts.sql"
_CLIENT = f'MYSQL_PWD="$MYSQL_PASSWORD" "$(command -v mariadb || echo mysql)" --host=127.0.0.1 --user={ADMINISTRATOR}'
_ANY_TABLE = (
    "SELECT table_name FROM information_schema.tables"
    " WHERE table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') LIMIT 1"
)
_LIST_TABLES = f"{_CLIENT} --skip-column-names --execute {shlex.quote(_ANY_TABLE)}"


def _literal(text: str) -> str:
    return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'"


def _identifier(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def _setup(order: Order) -> Setup:
    databases = dict.fromkeys(account.database for account in order.accounts if account.database)
    statements = [f"GRANT ALL ON *.* TO {ADMINISTRATOR}@'%' WITH GRANT OPTION;"]
    statements += (f"CREATE DATABASE IF NOT EXISTS {_identifier(name)};" for name in databases)
    # Of two passwords for one user the first holds, and an empty one only if there is no other.
    passwords: dict[str, str] = {}
    for account in sorted(order.accounts, key=lambda account: not account.password):
        passwords.setdefault(account.user, account.password)
    for name, password in passwords.items():
        user = f"{_literal(name)}@'%'"
        statements.append(f"CREATE USER IF NOT EXISTS {user} IDENTIFIED BY {_literal(password)};")
        if name != ADMINISTRATOR:
            statements.append(f"ALTER USER {user} IDENTIFIED BY {_literal(password)};")
        statements.append(f"GRANT {_PRIVILEGES} ON *.* TO {user} WITH GRANT OPTION;")
    files = {_ACCOUNTS_FILE: "\n".join(statements)}
    renewal = f"{_CLIENT} <{_ACCOUNTS_FILE}\n"
    if order.has_dump:
        options = [f"--database={shlex.quote(name)}" for name in databases] or [""]
        files[f"{INIT_SCRIPTS}/2-load.sh"] = "".join(f"{PRINT_DUMP} | docker_process_sql {each}\n" for each in options)
        renewal += load_if_empty(_LIST_TABLES, [f"{_CLIENT} {option}" for option in options])
    variables = {
        "MYSQL_ROOT_HOST": "localhost",  # an application may call its own account root
        "MYSQL_ROOT_PASSWORD": order.administrators_password,
        "MYSQL_USER": ADMINISTRATOR,
        "MYSQL_PASSWORD": order.administrators_password,
        "MYSQL_DATABASE": ADMINISTRATOR,
    }
    tls = (f"--ssl-ca={AUTHORITY_FILE}", f"--ssl-cert={CERTIFICATE_FILE}", f"--ssl-key={KEY_FILE}")
    # With a binary log, only SUPER may create a trigger.
    return Setup(variables, ("--max-connections=1000", "--skip-log-bin", *tls), files, renewal=renewal)


MANAGED = Managed(
    names="MYSQL[2I]?(?:DB)?|PYMYSQL|TRILOGY|WORDPRESS|PSDB",
    roles="DB|DATABASE|DATASOURCE|JDBC|RDS|SQL",
    scheme="mysql",
    url_variable="DATABASE_URL",
    defaults=Account("root"),
    image="mysql:{version}",
    version="8.0",
    data_path=DATA_PATH,
    setup=_setup,
    loads_sql=True,
)
