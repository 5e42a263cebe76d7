"""Discovery finds servers, their credentials and the host names in use, in manifests that sim did not write."""

from __future__ import annotations

import json

import pytest

from sim.manifests.discover.connections.hosts import hosts_in
from sim.manifests.discover.recognition import recognize
from sim.servers.discovered.container import Container, parse_image
from sim.verdict import Status
from sim.verify.checks.accepted.accounts import account_results
from sim.verify.checks.accepted.jobs import job_results
from tests.unit.samples.verifications.verify_sample import SHOP, changed, inventory_of


@pytest.mark.parametrize(
    ("image", "ports", "name", "kind"),
    [
        ("mysql:8.0", (), "", "mysql"),
        ("registry.example:5000/mirror/bitnami/mariadb@sha256:00", (), "", "mysql"),
        ("quay.io/minio/minio", (), "", "object-store"),
        ("example/catalogue-db:3", (3306,), "", "mysql"),
        ("example/shop-rabbitmq", (5672, 15672), "", "rabbitmq"),
        ("example/store", (9000,), "minio", "object-store"),
        ("example/php-fpm", (9000,), "web", None),
        ("oliver006/redis_exporter", (9121,), "redis", None),
        ("proxysql/proxysql", (3306,), "mysql", None),
        ("minio/mc", (), "minio", None),
        ("example/web", (8080,), "redis-demo", None),
    ],
)
def test_recognition(image: str, ports: tuple[int, ...], name: str, kind: str | None) -> None:
    """The image decides; without a known one the port does, and a server's companions are no servers."""
    found = recognize(Container("main", image, dict.fromkeys(ports, "")), name=name)
    assert (found and found.store.kind) == kind


def test_an_image_line_is_major_and_minor() -> None:
    assert [parse_image(each).line for each in ("mysql:8.0.36-debian", "redis:7-alpine", "host:5000/a")] == [
        "8.0",
        "7",
        "",
    ]


def test_servers_have_port_service_credentials_and_storage() -> None:
    mysql, redis = inventory_of(SHOP).servers
    assert mysql.data
    assert (mysql.port, mysql.services[0].id.name, mysql.data.size_bytes) == (3306, "orders-db", 2**30)
    assert mysql.credentials.root_password
    assert mysql.credentials.root_password.text == "canary-root-7f3a"
    assert redis.credentials.password
    assert (redis.port, redis.credentials.password.text, redis.data) == (6380, "canary-sessions-c402", None)
    assert "canary" not in repr(inventory_of(SHOP))


def test_the_official_redis_ignores_a_password_variable() -> None:
    text = changed(
        '          args: [redis-server, --port, "6380", --requirepass, $(PASSWORD)]\n',
        "",
        "name: PASSWORD",
        "name: REDIS_PASSWORD",
    )
    assert inventory_of(text).servers[1].credentials.password is None


def test_a_client_in_a_servers_image_is_no_server() -> None:
    text = changed("image: registry.example/web:1.4", "image: mysql:8.0\n          command: [sleep, infinity]")
    assert [each.workload.name for each in inventory_of(text).servers] == ["orders-db", "sessions"]


def test_a_secret_that_an_operator_makes_is_read_from_the_cluster() -> None:
    before = inventory_of(changed("metadata: {name: accounts,", "metadata: {name: other,"))
    after = before.with_objects(
        [{"metadata": {"name": "accounts", "namespace": "books"}, "data": {"sessions": "bGl2ZS1vbmU="}}]
    )
    passwords = [each.servers[1].credentials.password for each in (before, after)]
    assert [each and each.text for each in passwords] == [None, "live-one"]
    assert "live-one" in after.secrets


@pytest.mark.parametrize(
    ("variable", "text", "hosts"),
    [
        ("DB_HOST", "db", [("db", None)]),
        ("BROKER", "amqp://user:word@mq.other:5673/shop", [("mq.other", 5673)]),
        ("DSN", "jdbc:mysql://db/orders", [("db", 3306)]),
        ("RABBITMQ_HOSTS", "a:1, b:2", [("a", 1), ("b", 2)]),
        ("MYSQL_ROOT_HOST", "anywhere", []),
        ("DB_HOST", "127.0.0.1", []),
        ("CACHE_DRIVER", "redis", []),
    ],
)
def test_host_names_in_a_variable(variable: str, text: str, hosts: list[tuple[str, int | None]]) -> None:
    assert hosts_in(variable, text) == hosts


def test_hosts_resolve_through_an_external_name() -> None:
    alias = """---
apiVersion: v1
kind: Service
metadata: {name: cache, namespace: books}
spec: {type: ExternalName, externalName: sessions.books.svc.cluster.local}
"""
    hosts = inventory_of(
        changed("value: sessions}", "value: cache}", "orders-db.books.svc", "orders.books.svc") + alias
    ).hosts
    assert [(each.in_cluster, [own.name for own in each.targets]) for each in hosts] == [
        (True, []),
        (True, ["sessions"]),
    ]


@pytest.mark.parametrize(
    ("change", "rules"),
    [
        ((), []),
        (("key: orders, name", "key: root, name"), ["client-password-differs"]),
        (("key: sessions, name", "key: root, name"), ["client-password-differs"]),
        (("value: sessions}", "value: 'redis://:other@sessions'}"), ["client-password-differs"]),
        (("key: orders, name: accounts", "key: orders, name: from-a-vault"), []),
        (
            (
                "name: REDIS_PASSWORD, valueFrom: {secretKeyRef: {key: sessions",
                "name: KEY, valueFrom: {secretKeyRef: {key: root",
            ),
            ["client-without-password"],
        ),
        (("DB_DATABASE, value: orders", "DB_DATABASE, value: sales"), ["client-account-unknown"]),
        (
            ("DB_USERNAME, value: clerk", "DB_USERNAME, value: root", "key: orders, name", "key: root, name"),
            ["client-is-administrator"],
        ),
        (("canary-root-7f3a", "root"), ["server-password-weak"]),
        ((", --requirepass, $(PASSWORD)", ""), ["server-password-weak"]),
    ],
)
def test_clients_against_their_servers(change: tuple[str, ...], rules: list[str]) -> None:
    """Each mismatch is found once, and what is only known in a cluster is not guessed."""
    results = list(account_results(inventory_of(changed(*change))))
    assert [each.rule.name for each in results if each.status is Status.FAIL] == rules
    assert "canary" not in repr(results)


def test_no_servers_give_no_verdict_on_accounts() -> None:
    assert not list(account_results(inventory_of("{apiVersion: v1, kind: Namespace, metadata: {name: a}}")))


@pytest.mark.parametrize(
    ("script", "found"),
    [
        ("migrate\necho done\n", True),
        ("migrate; echo done", True),
        ("set -eu\nmigrate\necho done", False),
        ("migrate &&\n  echo done", False),
        ("migrate || exit 1\necho done", False),
        ("echo start\nmigrate", False),
        ("echo hello", False),
        ("", False),
    ],
)
def test_a_job_that_cannot_fail(script: str, found: bool) -> None:
    pod = {"containers": [{"name": "job", "image": "busybox", "command": ["/bin/sh", "-c"], "args": [script]}]}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "a"}, "spec": {"template": {"spec": pod}}}
    assert any(job_results(inventory_of(json.dumps(job)))) == found
