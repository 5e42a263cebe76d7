"""PostgreSQL in anybody's manifests."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from sim.servers.discovered.container import Container, Value, text_of
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.operator import Operator
from sim.servers.discovered.store import (
    DataDirectory,
    Durability,
    ImageRecipe,
    Ledger,
    Listener,
    ServerPod,
    Setting,
    Store,
    directory_of,
    listener_at,
)
from sim.servers.discovered.tuning import SettingValues, is_off
from sim.servers.postgresql import capacity, cloudnative_pg
from sim.servers.postgresql.capacity import parameter
from sim.servers.postgresql.clustering import CLUSTERING
from sim.servers.postgresql.corrections import CORRECTIONS
from sim.servers.postgresql.inspection import INSPECTION, SUPERUSER
from sim.servers.postgresql.layout import HOME, major_version, official_directory, refused_mount
from sim.servers.postgresql.managed import MANAGED
from sim.servers.postgresql.tuning import TUNING
from sim.servers.scratch import SCRATCH
from sim.topology.resolved_image import ResolvedImage


def _listener(container: Container) -> Listener | None:
    short = re.search(r"(?:^|\bpostgres\s(?:.*\s)?)-p\s*(\d+)", container.command_line)
    variable = container.variable("PGPORT", "POSTGRESQL_PORT_NUMBER")
    return listener_at(Value(short[1]) if short else parameter(container, "port") or variable)


def _credentials(container: Container) -> Credentials:
    user = container.variable("POSTGRES_USER", "POSTGRESQL_USERNAME", "POSTGRESQL_USER") or Value(SUPERUSER)
    password = container.variable("POSTGRES_PASSWORD", "POSTGRESQL_PASSWORD")
    database = container.variable("POSTGRES_DB", "POSTGRES_DATABASE", "POSTGRESQL_DATABASE", "POSTGRESQL_DB")
    trusts = text_of(container.variable("POSTGRES_HOST_AUTH_METHOD")) == "trust"
    if trusts or text_of(container.variable("ALLOW_EMPTY_PASSWORD")) == "yes":
        password, trusts = None, not container.files  # a pg_hba.conf of its own may ask for one
    if not container.is_bitnami:  # the official image makes that user the superuser, with a database of the same name
        return Credentials(user, password, database or user, password, user, asks_no_password=trusts)
    own = container.variable("POSTGRES_POSTGRES_PASSWORD", "POSTGRESQL_POSTGRES_PASSWORD")
    root_password = password if user.text == SUPERUSER else own
    return Credentials(user, password, database, root_password, Value(SUPERUSER), asks_no_password=trusts)


def _data_directory(container: Container) -> DataDirectory:
    given = container.variable("PGDATA", "POSTGRESQL_DATA_DIR")
    usual = official_directory(major_version(container.image))
    return directory_of(container, given, usual, ("/bitnami/postgresql/data",))


def _durability(settings: SettingValues, _pod: ServerPod) -> Durability:
    if not is_off(settings.get("synchronous_commit", "on")):
        return Durability()
    why = "with synchronous_commit=off a commit is acknowledged before it is written"
    return Durability(lost_in_crash=Setting(why, "Set synchronous_commit to on."))


def _arguments(_build: ResolvedImage, reference: str) -> Mapping[str, str]:
    major = major_version(reference)
    directory = official_directory(major)
    return {"DATA": directory.path, "DATA_VOLUME": directory.image_volume or HOME, "NAMED_MAJOR": str(major or 0)}


STORE = Store(
    name="postgresql",
    title="PostgreSQL",
    images=("postgres", "postgresql", "postgresql-repmgr", "postgis", "timescaledb", "pgvector"),
    port=5432,
    schemes={"postgres": 5432, "postgresql": 5432},
    marks=("POSTGRES_PASSWORD", "POSTGRESQL_PASSWORD", "POSTGRES_HOST_AUTH_METHOD"),
    programs=r"(?:^|[;&\n]\s*|\bexec\s+|bin/)postgres(?:\s|$)",
    tools=("psql", "pg_dump", "pg_dumpall", "pg_restore", "pg_isready", "pg_basebackup", "pg_receivewal"),
    operators=(
        cloudnative_pg.OPERATOR,
        Operator("acid.zalan.do", "postgresql", "numberOfInstances"),
        Operator("postgres-operator.crunchydata.com", "PostgresCluster", "instances.replicas"),
    ),
    listener=_listener,
    credentials=_credentials,
    built_in_databases=(SUPERUSER, "template1"),
    data_directory=_data_directory,
    durability=lambda container, pod: _durability(TUNING.configured(container), pod),
    reported_durability=_durability,
    inspection=INSPECTION,
    connection_limit=capacity.connection_limit,
    kept_log=capacity.kept_log,
    data_version=lambda container: major_version(container.image),
    data_directory_variable="PGDATA",
    refused_mount=refused_mount,
    keeps_accounts=True,
    tuning=TUNING,
    is_database=True,
    clustering=CLUSTERING,
    corrections=CORRECTIONS,
    ledger=Ledger(__package__, "rows", "commits", f"tables {SCRATCH}_*"),
    image=ImageRecipe("postgresql", "postgres", ("postgres",), Path(__file__).with_name("official"), _arguments),
    managed=MANAGED,
)
