"""Whatever a test creates, changes or leaves open, the next one finds the servers as they came up."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from io import BytesIO
from typing import Any
from urllib.parse import quote

import pika
import pymysql
import pytest
import redis
from minio import Minio
from minio.commonconfig import Tags

import sim
from sim.clock import SystemClock
from sim.documented.containers.data.resetting import record_contents
from sim.documented.containers.stack import DocumentedStack, open_stack
from sim.engine.connection import connect
from sim.errors import RigError
from sim.servers.object_store.policies import public_read
from sim.servers.object_store.s3.s3_connection import s3_client
from sim.servers.web import http_request
from sim.stacks.saved import freshness
from sim.support.waiting import poll
from sim.testing import resetting
from sim.testing.platform import Platform
from tests.docker.deadlines import DEADLINE_S
from tests.docker.usage.borrowed_data import dump_bucket, fill_bucket

SERVICE = "products"
Sql = Callable[..., Any]
MIGRATION = (
    "CREATE TABLE shelves (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(9)) COLLATE utf8mb4_unicode_ci",
    "CREATE TABLE books (id INT AUTO_INCREMENT PRIMARY KEY, shelf INT, FOREIGN KEY (shelf) REFERENCES shelves (id))",
    "CREATE TABLE `größe.cm` (id INT)",
    "INSERT INTO shelves (name) VALUES ('top')",
    "INSERT INTO books (shelf) VALUES (1)",
    "CREATE TRIGGER shout BEFORE INSERT ON shelves FOR EACH ROW SET NEW.name = UPPER(NEW.name)",
    "CREATE FUNCTION two() RETURNS INT DETERMINISTIC RETURN 2",
    "CREATE VIEW z_names AS SELECT name, two() AS n FROM shelves",
    "CREATE VIEW a_names AS SELECT name FROM z_names",
    "CREATE PROCEDURE one() SELECT 1",
    "CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO SELECT 1",
)


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Platform]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        with sim.platform(only=[SERVICE]) as started:
            yield started


@pytest.fixture
def platform(shared: Platform) -> Platform:
    shared.reset()
    return shared


@pytest.fixture
def stack(platform: Platform) -> DocumentedStack:
    return open_stack(connect(), platform.name)


@contextmanager
def as_start_up(stack: DocumentedStack) -> Iterator[None]:
    """Within the block, the present contents count as those after start-up, as if a Job had made them."""
    original = freshness.load(stack.id)
    freshness.save(stack.id, record_contents(stack.servers, stack.plan, stack.set_up))
    try:
        yield
    finally:
        freshness.save(stack.id, original)


def session(platform: Platform, *, autocommit: bool = True) -> Sql:
    """A connection that is never closed, as a function from statements to the rows of the last."""
    db = platform.mysql(SERVICE)
    login: Any = {"host": db.host, "port": db.port, "user": db.user, "password": db.password, "database": db.database}
    connection = pymysql.connect(**login, autocommit=autocommit, ssl_disabled=True)

    def run(*statements: str) -> Any:
        with connection.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement)
            return list(cursor.fetchall())

    return run


def schema(sql: Sql) -> list[Any]:
    """All of the migration, by other queries than the reset's."""
    columns = {
        "schemata": ("schema_name", "default_collation_name, default_encryption"),
        "columns": ("table_schema", "table_name, column_name, column_type, collation_name"),
        "referential_constraints": ("constraint_schema", "table_name, referenced_table_name"),
        "routines": ("routine_schema", "routine_name, routine_definition, sql_mode"),
        "triggers": ("trigger_schema", "trigger_name, action_statement"),
        "events": ("event_schema", "event_name, status, starts"),
    }
    return [
        sorted(sql(f"SELECT {what} FROM information_schema.{table} WHERE {where} = DATABASE()"), key=str)  # noqa: S608
        for table, (where, what) in columns.items()
    ]


@pytest.mark.parametrize(
    ("autocommit", "statements"),
    [
        (False, ["SELECT COUNT(*) FROM notes"]),
        (False, ["INSERT INTO notes VALUES (1)"]),
        (True, ["LOCK TABLES notes WRITE"]),
        (True, ["HANDLER notes OPEN"]),
        (True, ["SELECT GET_LOCK('migration', 0)"]),
        (True, ["XA START 'a'", "INSERT INTO notes VALUES (1)"]),
    ],
)
def test_mysql_session_that_holds_something_is_ended_and_an_idle_one_stays(
    platform: Platform, *, autocommit: bool, statements: list[str]
) -> None:
    idle, holder = session(platform, autocommit=False), session(platform, autocommit=autocommit)
    idle("CREATE TABLE notes (id INT PRIMARY KEY)", "SELECT * FROM notes", "COMMIT")
    holder(*statements)
    platform.reset()
    assert idle("SHOW TABLES") == []
    assert idle("SELECT IS_FREE_LOCK('migration')", "ROLLBACK", "SELECT IS_FREE_LOCK('migration')") == [(1,)]
    with pytest.raises(pymysql.OperationalError):
        holder("SELECT 1")


def test_prepared_xa_transaction_is_rolled_back(platform: Platform) -> None:
    """It outlives its session, and keeps its locks."""
    xid = "'order', 'branch', 7"
    for _ in range(2):
        sql = session(platform)
        sql("CREATE TABLE notes (id INT)", f"XA START {xid}", "INSERT INTO notes VALUES (1)")
        sql(f"XA END {xid}", f"XA PREPARE {xid}")
        platform.reset()
    assert session(platform)("SHOW TABLES") == []


def test_same_migration_runs_in_two_tests(platform: Platform) -> None:
    sql = session(platform)
    empty = schema(sql)
    for _ in range(2):
        sql(*MIGRATION)
        platform.reset()
        assert schema(sql) == empty


@pytest.mark.parametrize(
    "statements",
    [
        ["INSERT INTO shelves (name) VALUES ('low')", "DELETE FROM books", "INSERT INTO `größe.cm` VALUES (1)"],
        ["DROP TABLE books", "ALTER TABLE shelves MODIFY id BIGINT", "CREATE VIEW books AS SELECT 1"],
        ["DROP VIEW z_names, a_names", "CREATE TABLE z_names (id INT)", "DROP TRIGGER shout", "DROP FUNCTION two"],
        ["ALTER VIEW a_names AS SELECT 1 AS name", "ALTER EVENT nightly DISABLE", "DROP PROCEDURE one"],
        ["DELETE FROM books", "ALTER DATABASE {} CHARACTER SET latin1", "ALTER DATABASE {} READ ONLY = 1"],
        ["DROP DATABASE {}"],
        ["SET PASSWORD = 'Another-1'"],
    ],
)
def test_schema_of_the_start_up_comes_back(platform: Platform, stack: DocumentedStack, statements: list[str]) -> None:
    sql = session(platform)
    sql(*MIGRATION)
    before = schema(sql)
    with as_start_up(stack):
        sql(*(one.format(platform.mysql(SERVICE).database) for one in statements))
        platform.reset()
    sql = session(platform)
    assert schema(sql) == before
    assert sql("SELECT * FROM books") == [(1, 1)]
    assert sql("INSERT INTO shelves (name) VALUES ('new')", "SELECT * FROM shelves") == [(1, "top"), (2, "NEW")]
    assert sql("SELECT * FROM a_names") == [("top",), ("NEW",)]


def test_sim_reset_restores_a_dropped_view_too(platform: Platform, stack: DocumentedStack) -> None:
    sql = session(platform)
    sql(*MIGRATION)
    with as_start_up(stack):
        sql("DROP VIEW a_names", "DROP TRIGGER shout")
        assert not stack.reset().problem
    assert sql("SELECT * FROM a_names") == [("top",)]


@pytest.mark.parametrize(("count", "size_bytes"), [(200, 200_000), (1, 40_000_000), (3, 10)])
def test_blobs_come_back_whatever_their_size(
    platform: Platform, stack: DocumentedStack, count: int, size_bytes: int
) -> None:
    """In hex, the first two are longer than the server's packets."""
    sql = session(platform)
    sql("CREATE TABLE pictures (id INT AUTO_INCREMENT PRIMARY KEY, body LONGBLOB)", "CREATE TABLE users (id INT)")
    sql(*[f"INSERT INTO pictures (body) VALUES (REPEAT(RANDOM_BYTES(10), {size_bytes // 10}))"] * count)  # noqa: S608
    before = sql("SELECT id, CRC32(body) FROM pictures")
    with as_start_up(stack):
        sql("DELETE FROM pictures WHERE id = 1", "INSERT INTO users VALUES (1)")
        platform.reset()
        assert (sql("SELECT id, CRC32(body) FROM pictures"), sql("SELECT * FROM users")) == (before, [])


def test_json_with_decimals_and_dates_comes_back(platform: Platform, stack: DocumentedStack) -> None:
    sql = session(platform)
    document = (
        "JSON_OBJECT('net', 1.50, 'a \"b\"', JSON_ARRAY(0.1e0, 12345678901234567890.10), 'on', DATE '2020-01-02')"
    )
    sql("CREATE TABLE prices (facts JSON)", f"INSERT INTO prices VALUES ({document}), (NULL), ('null')")  # noqa: S608
    before = sql("SELECT * FROM prices")
    with as_start_up(stack):
        sql("UPDATE prices SET facts = JSON_SET(facts, '$.net', 1.5)")
        platform.reset()
        assert sql("SELECT * FROM prices") == before


def test_trigger_that_only_root_may_create_outlasts_a_reset(platform: Platform, stack: DocumentedStack) -> None:
    sql, database = session(platform), platform.mysql(SERVICE).database
    server = stack.servers.sql(stack.plan.of_kind("mysql")[0].name)
    sql("CREATE TABLE names (id INT AUTO_INCREMENT PRIMARY KEY, name TEXT)", "INSERT INTO names (name) VALUES ('low')")
    body = "BEGIN SET NEW.name = UPPER(NEW.name); END"
    server._admin.rows(f"USE {database}; CREATE TRIGGER shout BEFORE INSERT ON names FOR EACH ROW {body}")
    with as_start_up(stack):
        sql("INSERT INTO names (name) VALUES ('added')")
        platform.reset()
        assert sql("INSERT INTO names (name) VALUES ('high')", "SELECT name FROM names") == [("low",), ("HIGH",)]


def test_what_cannot_be_restored_is_named(stack: DocumentedStack, monkeypatch: pytest.MonkeyPatch) -> None:
    """Redis cannot change its number of databases while it runs."""
    monkeypatch.setattr(resetting, "_DEADLINE_S", 0.0)
    fresh = freshness.load(stack.id)
    assert fresh.settings
    other = {**fresh.settings, "redis": {**fresh.settings["redis"], "directive databases": "3"}}
    monkeypatch.setattr(freshness, "load", lambda *_: replace(fresh, settings=other))
    with pytest.raises(RigError, match="redis: directive databases") as caught:
        resetting.reset_contents(stack)
    assert f"sim down --stack {stack.id}" in caught.value.next_step


def channel_of(platform: Platform) -> Any:
    channel = pika.BlockingConnection(pika.URLParameters(platform.rabbitmq().url)).channel()
    channel.confirm_delivery()
    return channel


def manage(platform: Platform, method: str, path: str, body: Any = None) -> Any:
    operator = platform.rabbitmq()
    url = f"{operator.management_url}/api/{path.format(quote(operator.vhost, safe=''))}"
    answer = http_request(method, url, auth=(operator.user, operator.password), json_body=body, timeout_s=DEADLINE_S)
    assert answer.status < 300, answer.text
    return answer.json() if method == "GET" else None


def definitions(platform: Platform) -> dict[str, list[str]]:
    whole = manage(platform, "GET", "definitions")
    return {kind: sorted(map(str, items)) for kind, items in whole.items() if isinstance(items, list)}


@pytest.mark.parametrize(
    "hold",
    [
        lambda channel, queue: channel.basic_get(queue),
        lambda channel, queue: channel.basic_consume(queue, lambda *_: None, auto_ack=True),
        lambda channel, _: channel.queue_declare("mine", exclusive=True),
    ],
    ids=["unacknowledged", "consumer", "exclusive"],
)
def test_broker_connection_that_holds_something_is_closed_and_an_idle_one_stays(
    platform: Platform, hold: Callable[[Any, str], None]
) -> None:
    queue, idle, holder = platform.service(SERVICE).queue, channel_of(platform), channel_of(platform)
    idle.basic_publish("", queue, b"old")
    hold(holder, queue)
    platform.reset()
    with pytest.raises(pika.exceptions.AMQPConnectionError, match="sim reset"):
        holder.queue_declare(queue, passive=True)
    idle.queue_declare("mine", durable=True)
    idle.basic_publish("", queue, b"new")
    assert [idle.basic_get(queue, auto_ack=True)[2] for _ in range(2)] == [b"new", None]


def test_connections_of_the_stacks_own_pods_are_spared(platform: Platform, stack: DocumentedStack) -> None:
    """The test's own address stands in for a pod's."""
    sql, channel = session(platform), channel_of(platform)
    address = sql("SELECT GET_LOCK('a', 0), USER()")[0][1].rpartition("@")[2]
    channel.queue_declare("mine", exclusive=True)
    subscriber = redis.Redis.from_url(platform.redis().url).pubsub()
    subscriber.subscribe("news")
    assert subscriber.get_message(timeout=DEADLINE_S)
    for server in (stack.servers.sql(f"{SERVICE}-service-mysql"), stack.servers.broker(), stack.servers.cache()):
        assert server.release({address}) == []
        assert len(server.release(())) == 1


def test_broker_definitions_come_back(platform: Platform) -> None:
    before, service, channel = definitions(platform), platform.service(SERVICE), channel_of(platform)
    channel.exchange_declare("transient")
    channel.exchange_declare("inner", internal=True)
    channel.queue_bind(channel.queue_declare("").method.queue, "transient", "key")
    channel.queue_bind(service.queue, "amq.topic", "a.#")
    channel.queue_delete(service.events_queue)
    channel.exchange_delete("ecommerce.direct")
    policy = {"pattern": ".*", "definition": {"max-length": 1}}
    for path, body in {
        "vhosts/tenant": {},
        "queues/tenant/jobs": {"durable": True},
        "users/guest2": {"password": "guest2", "tags": ""},
        f"user-limits/{service.rabbitmq.user}/max-connections": {"value": 0},
        "policies/{}/short": policy,
        "operator-policies/{}/short": policy,
        "global-parameters/flag": {"value": 1},
        "permissions/{}/operator": {"configure": "", "write": "", "read": ""},
        "vhost-limits/{}/max-connections": {"value": 0},
    }.items():
        manage(platform, "PUT", path, body)
    platform.reset()
    assert definitions(platform) == before
    for name in ("transient", "inner"):
        channel_of(platform).exchange_declare(name, "fanout", durable=True)
    pika.BlockingConnection(pika.URLParameters(service.rabbitmq.url)).close()


@pytest.mark.parametrize(
    "change", [("PUT", "users/operator", {"password": "other", "tags": "administrator"}), ("DELETE", "vhosts/{}")]
)
def test_broker_that_locks_sim_out_comes_back(platform: Platform, change: tuple[Any, ...]) -> None:
    before = definitions(platform)
    manage(platform, *change)
    platform.reset()
    assert definitions(platform) == before


def cache(platform: Platform, database: int = 0) -> Any:
    account = platform.redis()
    return redis.Redis(account.host, account.port, database, account.password, protocol=2)


def test_redis_keys_scripts_users_and_settings_come_back(platform: Platform) -> None:
    first, other = cache(platform), cache(platform, 5)
    before = first.config_get("*"), first.acl_users(), first.client_id()
    for client in (first, other):
        client.mset({b"\xff\xfe": 1, "logs:app": 1})
    script = first.script_load("return 1")
    first.function_load("#!lua name=mine\nredis.register_function('one', function() return 1 end)")
    first.execute_command("ACL", "SETUSER", "extra", "on", "nopass")
    first.execute_command("ACL", "SETUSER", platform.redis(SERVICE).user, "off")
    first.config_set("maxmemory", 1)
    first.client_pause(600_000, all=False)
    platform.reset()
    assert (first.config_get("*"), first.acl_users(), first.client_id()) == before
    assert (first.info("keyspace"), first.script_exists(script), first.function_list()) == ({}, [False], [])
    assert redis.Redis.from_url(platform.redis(SERVICE).url).set(f"{platform.redis(SERVICE).prefix}a", 1)


def test_blocked_redis_client_takes_nothing_from_the_next_test(platform: Platform) -> None:
    client, worker = cache(platform), cache(platform).connection_pool.get_connection()
    worker.send_command("BLPOP", "jobs", 0)
    assert poll(lambda: client.info("clients")["blocked_clients"], SystemClock(), deadline_s=DEADLINE_S)
    platform.reset()
    client.rpush("jobs", "mine")
    assert client.lpop("jobs") == b"mine"


@pytest.mark.parametrize(
    "command",
    [
        ("CONFIG", "SET", "requirepass", "other"),
        ("CLIENT", "PAUSE", "600000", "ALL"),
        ("REPLICAOF", "127.0.0.1", "6379"),  # itself, inside its container
    ],
)
def test_redis_that_locks_sim_out_comes_back(platform: Platform, command: tuple[str, ...]) -> None:
    cache(platform).set("old", 1)
    cache(platform).execute_command(*command)
    platform.reset()
    assert cache(platform).set("new", 1)
    assert cache(platform).keys() == [b"new"]


def administered_store(stack: DocumentedStack) -> Minio:
    facts = stack.plan.server("minio").facts
    keys = (stack.secrets[facts[fact]] for fact in ("access_key_secret", "secret_key_secret"))
    return s3_client(stack.engine.endpoint("minio", "s3"), next(keys), next(keys))


def test_versions_and_tags_stay_if_untouched_and_come_back_as_they_were(
    platform: Platform, stack: DocumentedStack
) -> None:
    store, name = administered_store(stack), platform.bucket(SERVICE).name
    fill_bucket(store, name)
    untouched, rewritten = dump_bucket(store, name), dump_bucket(store, name, with_ids=False)
    with as_start_up(stack):
        store.put_object(name, "letter", BytesIO(b"later"), 5)
        store.remove_object(name, "film")
        platform.reset()
        assert dump_bucket(store, name) == untouched
        stack.servers.object_store().clear(name, "")
        store.delete_bucket_tags(name)
        platform.reset()
        assert dump_bucket(store, name, with_ids=False) == rewritten


def test_buckets_come_back(platform: Platform, stack: DocumentedStack) -> None:
    store, name = administered_store(stack), platform.bucket(SERVICE).name
    owner, tags = stack.servers.object_store(), Tags()
    tags["colour"] = "red"
    store.put_object(name, "logo", BytesIO(b"logo"), 4, metadata={"author": "me"})

    def state() -> list[Any]:
        versions = [one.object_name for one in store.list_objects(name, include_version=True)]
        author = (store.stat_object(name, "logo").metadata or {}).get("x-amz-meta-author")
        uploads = store._list_multipart_uploads(name, prefix="big file").uploads
        labels = store.get_bucket_tags(name), store.get_object_tags(name, "logo")
        return [owner.buckets(), versions, author, uploads, labels, owner.lifecycle(name), bool(owner.policy("sav"))]

    before = state()
    with as_start_up(stack):
        for _ in range(2):
            owner.put(name, "new", b"new")
        owner.delete(name, "new")
        store._create_multipart_upload(name, "big file", {})
        store.set_object_tags(name, "logo", tags)
        store.set_bucket_tags(name, tags)
        store.delete_bucket_lifecycle(name)
        owner.set_policy("sav", public_read("sav"))
        owner.make_bucket("other")
        store._create_multipart_upload("other", "big file", {})
        platform.reset()
    assert state() == before
