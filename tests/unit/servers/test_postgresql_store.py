"""PostgreSQL in manifests: where its data is, on which port it listens, and who may log in."""

from __future__ import annotations

import pytest

from sim.servers.discovered.container import text_of
from sim.verify.checks.accepted.accounts import account_results
from tests.unit.samples.stores_sample import audited, on_pvc, server_of
from tests.unit.samples.verifications.verify_live_sample import deployment, env, inventory_of, outcomes, service


@pytest.mark.parametrize(
    ("image", "mounted", "variables", "lost"),
    [
        ("postgres:16", "/var/lib/postgresql/data", {}, False),
        ("postgres:16", "/var/lib/postgresql", {}, True),
        ("postgres:16", "/backup", {}, True),
        ("postgres:16", "/var/lib/postgresql", {"PGDATA": "/var/lib/postgresql/own"}, False),
        ("postgres:16", "/var/lib/postgresql", {"PGDATA": "/var/lib/postgresql/data/own"}, True),
        ("postgres:18.1-alpine", "/var/lib/postgresql", {}, False),
        ("postgres:18.1-alpine", "/var/lib/postgresql/data", {}, True),
        ("timescale/timescaledb:2.17.2-pg16", "/var/lib/postgresql", {}, True),
        ("postgis/postgis:16-3.4", "/var/lib/postgresql/data", {}, False),
        ("postgres@sha256:00", "/var/lib/postgresql", {}, False),
        ("bitnami/postgresql:16", "/bitnami/postgresql", {}, False),
        ("bitnami/postgresql:16", "/var/lib/postgresql/data", {}, True),
    ],
)
def test_the_data_directory_follows_version_and_pgdata(image, mounted, variables, lost):
    assert ("data-not-persistent" in audited(on_pvc(image, mounted, env=env(**variables)))) is lost


_OLD_DIRECTORY = "/var/lib/postgresql/data"


@pytest.mark.parametrize(
    ("image", "container", "is_certain"),
    [
        ("postgres:18", {}, True),
        ("docker.io/library/postgres:19.1-alpine", {"args": ["-c", "fsync=on"]}, True),
        ("postgres:18", {"env": env(PGDATA="/var/lib/postgresql/18/docker")}, True),
        ("postgres:18", {"command": ["docker-entrypoint.sh", "postgres"]}, True),
        ("postgres", {}, False),
        ("postgres:alpine", {}, False),
        ("postgis/postgis:18-3.6", {}, False),
        ("acme/postgres:18", {}, False),
        ("postgres:18", {"envFrom": [{"configMapRef": {"name": "elsewhere"}}]}, False),
        ("postgres:17", {}, None),
        ("postgres@sha256:00", {}, None),
        ("bitnami/postgresql:18", {}, None),
        ("postgres:18", {"env": env(PGDATA=f"{_OLD_DIRECTORY}/pgdata")}, None),
        ("postgres:18", {"command": ["postgres"]}, None),
    ],
)
def test_18_refuses_a_volume_at_the_old_data_directory(image, container, is_certain):
    server = server_of(on_pvc(image, _OLD_DIRECTORY, **container))
    if is_certain is None:
        assert server.refused_mount is None
    else:
        assert (server.refused_mount.is_certain, server.misplaced_volume) == (is_certain, None)


@pytest.mark.parametrize(
    ("mount", "variables", "warned"),
    [({}, {}, True), ({"subPath": "db"}, {}, False), ({}, {"PGDATA": "/var/lib/postgresql/data/db"}, False)],
)
def test_a_new_disk_at_the_data_directory_is_not_empty(mount, variables, warned):
    database = on_pvc("postgres:16", "/var/lib/postgresql/data", mount, env=env(**variables))
    assert ("data-directory-not-empty" in audited(database)) is warned


@pytest.mark.parametrize(
    ("own", "port"),
    [
        ({}, 5432),
        ({"args": ["-p", "5433"]}, 5433),
        ({"args": ["postgres", "-c", "port=5434"]}, 5434),
        ({"env": env(PGPORT="5435")}, 5435),
        ({"command": ["sh", "-c", "mkdir -p 9; exec postgres"]}, 5432),
    ],
)
def test_the_port(own, port):
    assert server_of(deployment("db", "postgres:16", **own)).port == port


def test_bitnamis_user_is_no_superuser_and_the_official_one_is():
    variables = env(POSTGRES_USER="shop", POSTGRES_PASSWORD="one", POSTGRES_POSTGRES_PASSWORD="other")
    accounts = (
        server_of(deployment("db", each, env=variables)).credentials for each in ("postgres", "bitnami/postgresql")
    )
    assert [(text_of(each.root_user), text_of(each.root_password)) for each in accounts] == [
        ("shop", "one"),
        ("postgres", "other"),
    ]


@pytest.mark.parametrize(("password", "outcome"), [("opens-nothing", "PASS"), ("another", "error")])
def test_a_clients_password_is_compared(password, outcome):
    database = deployment("db", "postgres:16", env=env(POSTGRES_USER="shop", POSTGRES_PASSWORD="opens-nothing"))
    client = deployment("web", env=env(DATABASE_URL=f"postgresql://shop:{password}@db:5432/shop"))
    results = account_results(inventory_of(database, service("db", 5432), client))
    assert outcomes(results, "client-password-differs") == [(outcome, "web")]


@pytest.mark.parametrize(
    ("image", "own", "is_server"),
    [
        ("acme/orders-db:3", {"ports": [{"containerPort": 5432}], "env": env(POSTGRES_PASSWORD="x")}, True),
        ("edoburu/pgbouncer", {"ports": [{"containerPort": 5432}], "env": env(POSTGRES_PASSWORD="x")}, False),
        ("acme/tunnel:3", {"ports": [{"containerPort": 5432}]}, False),
        ("acme/web:3", {"ports": [{"containerPort": 8080}], "env": env(POSTGRES_PASSWORD="x")}, False),
        ("postgres:16", {"command": ["sh", "-c", "while pg_dump -U postgres shop; do sleep 60; done"]}, False),
    ],
)
def test_a_derived_image_is_recognised_and_a_client_is_not(image, own, is_server):
    assert bool(inventory_of(deployment("orders", image, **own)).servers) is is_server
