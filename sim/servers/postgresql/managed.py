"""PostgreSQL in place of a provider's. It accepts any password, unless the client insists on SCRAM."""

from __future__ import annotations

import shlex

from sim.servers.discovered.managed import (
    ADMINISTRATOR,
    CERTIFICATE_FILE,
    CLIENTS_AUTHORITY_FILE,
    INIT_SCRIPTS,
    KEY_FILE,
    PRINT_DUMP,
    Account,
    Managed,
    Order,
    Setup,
    UrlChange,
    load_if_empty,
)

_DATA_PATH = "/data"
_BUILT_IN_DATABASES = frozenset({"postgres", "template1", ADMINISTRATOR})
_PSQL = f"psql -X -q -v ON_ERROR_STOP=1 --username {ADMINISTRATOR}"
_VERIFYING_JDBC = r"jdbc:postgresql:(?!.*ssl(?:rootcert|factory)).*[?&](?:sslmode=verify-|ssl=true)\S*"
_CHALLENGED = "sim_challenged"
# The server rejects a key that others may read.
_COPY_KEY_PAIR = f"""\
cat {CERTIFICATE_FILE} >"$PGDATA/server.crt"
(umask 077 && cat {KEY_FILE} >"$PGDATA/server.key")
"""
_SETTINGS = f"""\
{_COPY_KEY_PAIR}\
sed -i '1i host all +{_CHALLENGED} all scram-sha-256' "$PGDATA/pg_hba.conf"
printf '%s\\n' 'ssl = on' 'max_connections = 1000' >>"$PGDATA/postgresql.conf"
"""
_ACCOUNTS_FILE = f"{INIT_SCRIPTS}/1-accounts.sql"
# Without ON_ERROR_STOP, it goes on after each role and database that exists.
_RENEWAL = f"""\
{_COPY_KEY_PAIR}\
psql -X -q --username {ADMINISTRATOR} --file {_ACCOUNTS_FILE} --command 'SELECT pg_reload_conf()' >/dev/null 2>&1
"""
_LIST_TABLES = f"""\
names=$({_PSQL} -At --command 'SELECT datname FROM pg_database WHERE datallowconn') || exit
printf '%s\\n' "$names" | while IFS= read -r name; do
  PGDATABASE="$name" {_PSQL} -At --command 'SELECT relname FROM pg_stat_user_tables LIMIT 1' || exit
done"""  # noqa: S608 - constants


def _quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def _setup(order: Order) -> Setup:
    users = dict.fromkeys(account.user for account in order.accounts if account.user != ADMINISTRATOR)
    databases = dict.fromkeys(account.database or account.user for account in order.accounts)
    # Superusers, since a provider lets its master account create extensions.
    statements = [f"CREATE ROLE {_quoted(user)} LOGIN SUPERUSER;" for user in users]
    statements += (f"CREATE DATABASE {_quoted(name)};" for name in databases if name not in _BUILT_IN_DATABASES)
    statements += (f"CREATE ROLE {_CHALLENGED};", "SET password_encryption = 'scram-sha-256';")
    for account in order.challenged:
        password = account.password.replace("'", "''")
        statements.append(f"ALTER ROLE {_quoted(account.user)} PASSWORD '{password}';")
        statements.append(f"GRANT {_CHALLENGED} TO {_quoted(account.user)};")
    files = {_ACCOUNTS_FILE: "\n".join(statements), f"{INIT_SCRIPTS}/2-settings.sh": _SETTINGS}
    renewal = _RENEWAL
    if order.has_dump:
        clients = [f"PGDATABASE={shlex.quote(name)} {_PSQL}" for name in databases]
        files[f"{INIT_SCRIPTS}/3-load.sh"] = "".join(f"{PRINT_DUMP} | {client} >/dev/null\n" for client in clients)
        renewal += load_if_empty(_LIST_TABLES, clients)
    variables = {
        "PGDATA": f"{_DATA_PATH}/cluster",
        "POSTGRES_USER": ADMINISTRATOR,
        "POSTGRES_PASSWORD": order.administrators_password,
        "POSTGRES_HOST_AUTH_METHOD": "trust",
    }
    return Setup(variables, files=files, renewal=renewal)


MANAGED = Managed(
    names="POSTGRES(?:QL)?(?:DB)?|POSTGIS|PG|PGSQL|PSQL|PGBOUNCER|ALLOYDB|NEON|SUPABASE",
    roles="DB|DATABASE|DATASOURCE|JDBC|RDS|SQL",
    scheme="postgresql",
    authority_variable="PGSSLROOTCERT",
    url_variable="DATABASE_URL",
    # The JDBC driver takes an authority only there.
    url_change=UrlChange(_VERIFYING_JDBC, rf"\g<0>&sslrootcert={CLIENTS_AUTHORITY_FILE}", "sslrootcert added to"),
    defaults=Account("postgres"),
    image="postgres:{version}",
    version="17",
    data_path=_DATA_PATH,
    setup=_setup,
    loads_sql=True,
)
