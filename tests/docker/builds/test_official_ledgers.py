"""Ledgers on single real servers that are set up as users do, and the entrypoints of PostgreSQL and MariaDB."""

from __future__ import annotations

import secrets

import pytest

from sim.errors import Refused
from sim.history import Outcome
from sim.servers.stores import STORES
from tests.docker.builds.official_ledgers_helpers import ledger_on
from tests.docker.builds.single_server import exit_and_log, output_of, user_of_server

_PASSWORD = "it's a \\ test"
_INIT = "docker-entrypoint-initdb.d"


def test_mysql_that_requires_tls_is_written_to_and_left_as_it_was():
    access, variables = STORES["mysql"].ledger.access, {"MYSQL_ROOT_PASSWORD": _PASSWORD}
    with ledger_on("mysql", "mysql:8.0", variables, command=["--require-secure-transport=ON"]) as (
        server,
        login,
        ledger,
    ):

        def sql(statement):
            return output_of(server, "mysql", "-uroot", "-NBe", statement, MYSQL_PWD=_PASSWORD)

        assert not access.is_replica(login)
        sql("SET GLOBAL super_read_only = ON")
        assert access.is_replica(login)
        assert ledger.inventory() == {"one": True}
        sql("SET GLOBAL read_only = OFF")
        ledger.clear()
        assert ledger.inventory() == {}
        assert "sim_verify" not in sql("SHOW DATABASES")


def test_rabbitmq_gives_back_more_messages_than_its_default_prefetch():
    variables = {"RABBITMQ_DEFAULT_USER": "till", "RABBITMQ_DEFAULT_PASS": secrets.token_hex(8)}
    with ledger_on("rabbitmq", "rabbitmq:3.13", variables) as (_, _, ledger):
        entries = [str(number) for number in range(2500)]
        assert all(ledger.write(entry).outcome is Outcome.OK for entry in entries)
        assert ledger.inventory().keys() == {"one", *entries}


def test_mariadb_sets_a_database_up_and_its_connection_limit_is_no_damage():
    variables = {f"MARIADB_{name}": value for name, value in {"USER": "till", "DATABASE": "shop"}.items()}
    variables |= {"MARIADB_PASSWORD": _PASSWORD, "MYSQL_ROOT_PASSWORD": "another"}
    files = {f"{_INIT}/1.sql": b"ALTER USER till WITH MAX_USER_CONNECTIONS 1;"}
    with ledger_on("mariadb", "mariadb:11.4", variables, files) as (server, _, ledger):
        with pytest.raises(Refused) as refusal:
            ledger.inventory()  # beside the connection that wrote
        assert not STORES["mariadb"].ledger.access.shows_damage(refusal.value)
        output_of(server, "healthcheck.sh", "--connect", "--innodb_initialized")
        assert (
            output_of(server, "mariadb", "-uroot", "-panother", "-NBe", "SELECT COUNT(*) FROM shop.sim_verify_test")
            == "2"
        )
        assert user_of_server(server) == "999"
        assert output_of(server, "sh", "-c", "which mysql mysqld mysqladmin mysqldump || true") == ""


@pytest.mark.parametrize(
    ("reference", "user", "directory"),
    [
        ("postgres:16-alpine", None, "/var/lib/postgresql/data"),
        ("postgres:18", "1234", "/var/lib/postgresql/18/docker"),
    ],
)
def test_postgresql_sets_a_database_up(reference, user, directory):
    variables = {"POSTGRES_USER": "till", "POSTGRES_DB": "my shop", "POSTGRES_PASSWORD": _PASSWORD}
    files = {
        f"{_INIT}/1.sql": b"CREATE TABLE seen (what text); INSERT INTO seen VALUES ('sql');",
        f"{_INIT}/2.sh": b"docker_process_sql <<<\"INSERT INTO seen VALUES ('sourced')\"",
    }
    with ledger_on("postgresql", reference, variables, files, user=user) as (server, login, ledger):

        def sql(statement):
            return output_of(server, "psql", "-U", "till", "-d", "my shop", "-Atc", statement).split()

        assert (sql("SELECT what FROM seen"), sql("SHOW data_directory")) == (["sql", "sourced"], [directory])
        assert user_of_server(server) == (user or "999")
        assert not STORES["postgresql"].ledger.access.is_replica(login)
        assert ledger.inventory() == {"one": True}
        ledger.clear()
        assert ledger.inventory() == {}
        assert sql("SELECT tablename FROM pg_tables WHERE schemaname = 'public'") == ["seen"]


_OLD_DIRECTORY = "/var/lib/postgresql/data"


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"tmpfs": {_OLD_DIRECTORY: ""}}, f"the volume at {_OLD_DIRECTORY} is not used"),
        ({"files": {"var/lib/postgresql/17/docker/PG_VERSION": b"17"}}, "has the data of PostgreSQL 17"),
    ],
)
def test_postgresql_18_refuses_what_may_be_the_data_of_an_earlier_version(options, words):
    code, log = exit_and_log("postgres:18", environment={"POSTGRES_PASSWORD": _PASSWORD}, **options)
    assert (code, words in log, "pg_upgrade" in log) == (1, True, True)


@pytest.mark.parametrize(
    ("reference", "variables"), [("postgres:18", {"PGDATA": f"{_OLD_DIRECTORY}/pgdata"}), ("postgres:16-alpine", {})]
)
def test_postgresql_starts_on_a_volume_at_its_old_directory_if_it_uses_it(reference, variables):
    variables = variables | {"POSTGRES_PASSWORD": _PASSWORD}
    with ledger_on("postgresql", reference, variables, tmpfs={_OLD_DIRECTORY: ""}) as (_, _, ledger):
        assert ledger.inventory() == {"one": True}


def test_postgresql_does_not_start_without_a_password():
    code, log = exit_and_log("postgres:16")
    assert code == 1
    assert "POSTGRES_PASSWORD" in log
