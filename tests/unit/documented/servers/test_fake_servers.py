"""The in-memory MySQL, object store, Prometheus and Alertmanager: errors and details that scenarios rely on."""

from __future__ import annotations

import pytest

from sim.clock import SystemClock
from sim.documented.backends.preparing import StackOptions
from sim.documented.servers.planning.pods import build_plan
from sim.errors import Refused, RigError, Unreachable
from sim.topology.load import load_topology
from tests.memory.backend import fake_stack
from tests.memory.images import fake_images
from tests.memory.platform import FakePlatform


@pytest.fixture(scope="module")
def plan_and_topology():
    topology = load_topology()
    return build_plan(topology, "development", fake_images(topology), "192.0.2.0/24"), topology


@pytest.fixture
def platform(plan_and_topology) -> FakePlatform:
    plan, topology = plan_and_topology
    return FakePlatform(topology, plan, SystemClock(), seed=1)


def test_mysql_user_can_open_only_its_own_database_on_its_own_server(platform: FakePlatform) -> None:
    """As in MySQL: 1044 for another schema on the same server, 1045 for a login on another server."""
    auth, orders = platform.servers.sql("auth-service-mysql"), platform.servers.sql("orders-service-mysql")
    password = platform.secrets["AUTH_SERVICE_MYSQL_PASSWORD"]
    assert auth.login("auth_user", password, "auth_db").accepted
    assert auth.login("auth_user", password, "mysql").code == "1044"
    assert auth.login("auth_user", "wrong", "auth_db").code == "1045"
    assert orders.login("auth_user", password, "orders_db").code == "1045"
    assert auth.login("root", platform.secrets["AUTH_SERVICE_MYSQL_ROOT_PASSWORD"]).code == "1045"


def test_canary_account_can_log_in_until_it_is_dropped(platform: FakePlatform) -> None:
    """Isolation scenarios use it to prove that their probe would detect an open database."""
    sql = platform.servers.sql("orders-service-mysql")
    sql.create_account("canary", "pw", "orders_db")
    assert sql.login("canary", "pw", "orders_db").accepted
    sql.drop_account("canary")
    assert sql.login("canary", "pw", "orders_db").code == "1045"


def test_every_query_to_a_killed_database_is_unreachable_not_refused(platform: FakePlatform) -> None:
    sql = platform.servers.sql("orders-service-mysql")
    platform.control.kill("orders-service-mysql")
    for question in (sql.version, sql.schemas, sql.accounts, lambda: sql.login("x", "y")):
        with pytest.raises(Unreachable):
            question()


def test_owner_of_a_dropped_database_gets_error_1049(platform: FakePlatform) -> None:
    """The grant outlives the schema, so the error is "unknown database", not "access denied"."""
    platform.databases["orders-service-mysql"].schemas.discard("orders_db")
    sql = platform.servers.sql("orders-service-mysql")
    with pytest.raises(Refused) as refusal:
        sql.round_trip("orders_user", platform.secrets["ORDERS_SERVICE_MYSQL_PASSWORD"], "orders_db", "v")
    assert refusal.value.code == "1049"


def test_deleted_object_keeps_its_versions_unless_every_version_is_deleted(platform: FakePlatform) -> None:
    store = platform.servers.object_store()
    store.put("sav", "k", b"1")
    store.put("sav", "k", b"2")
    store.delete("sav", "k")
    assert store.get("sav", "k").code == "NoSuchKey"
    assert len(store.versions("sav", "k")) == 2
    store.delete("sav", "k", every_version=True)
    assert store.versions("sav", "k") == ()


def test_prometheus_reports_a_stopped_target_as_down(platform: FakePlatform) -> None:
    prometheus = platform.servers.prometheus("prometheus-0")
    platform.control.stop("node-exporter")
    assert [t.job for t in prometheus.targets() if t.health == "down"] == ["node"]
    assert [value for _, value in prometheus.query('up{job="node"}')] == [0.0]


def test_mysql_up_is_zero_only_for_the_killed_database(platform: FakePlatform) -> None:
    platform.control.kill("orders-service-mysql")
    down = [labels["instance"] for labels, v in platform.servers.prometheus("prometheus-0").query("mysql_up") if not v]
    assert down == ["orders-service-mysql"]


def test_unsupported_promql_function_is_an_error_not_an_empty_result(platform: FakePlatform) -> None:
    with pytest.raises(RigError, match="does not model absent"):
        platform.servers.prometheus("prometheus-0").query("absent(up)")


def test_alert_is_delivered_once_per_channel_after_the_group_wait(platform: FakePlatform) -> None:
    sink = platform.servers.alert_sink()
    platform.servers.alertmanager("alertmanager-0").fire("Probe", "critical", {})
    assert sink.deliveries("Probe") == ()
    platform.outbox.sent = [(due_s - 60, delivery) for due_s, delivery in platform.outbox.sent]
    assert sorted(d.channel for d in sink.deliveries("Probe")) == ["email", "slack"]


def test_client_of_an_unknown_server_raises_key_error(platform: FakePlatform) -> None:
    """The protocol of the real clients promises the same."""
    with pytest.raises(KeyError):
        platform.servers.sql("nobody-mysql")


def test_in_memory_stack_is_marked_fake_in_its_images_addresses_and_id() -> None:
    """Its results must not be mistaken for those of real servers."""
    topology = load_topology()
    stack = fake_stack(topology, StackOptions(), SystemClock(), 1)
    images = [server.image for server in stack.plan.servers]
    assert all(image.digest.startswith("fake:") and image.reference.startswith("fake:") for image in images)
    assert stack.id == "fake"
    assert all(row.ports == {} and row.address.startswith("192.0.2.") for row in stack.rows())
    assert stack.machine().engine == "none"


def test_same_seed_gives_the_same_secrets() -> None:
    topology = load_topology()
    first, again, other = (fake_stack(topology, StackOptions(), SystemClock(), seed) for seed in (1, 1, 2))
    assert first.secrets == again.secrets
    assert first.secrets != other.secrets


def test_stack_of_selected_kinds_has_no_other_servers() -> None:
    stack = fake_stack(load_topology(), StackOptions(kinds=frozenset({"redis"})), SystemClock(), 1)
    assert [server.name for server in stack.plan.servers] == ["redis"]
    with pytest.raises(RigError, match="no rabbitmq"):
        stack.servers.broker()
