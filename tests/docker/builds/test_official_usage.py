"""What real servers tell of their use: where ids are, what they hold, who is connected and whose login fails."""

from __future__ import annotations

import base64
import json
import socket
import zlib
from contextlib import closing
from dataclasses import replace

import pytest

from sim.servers.discovered.container import Value
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.usage import Location, LocationRole
from sim.servers.discovered.usage_access import Rejections, Waits
from sim.servers.object_store.ledger import s3_server
from sim.servers.postgresql.ledger import open_session as postgresql_session
from sim.servers.rabbitmq.messaging.amqp import AmqpLogin, dial
from sim.servers.redis.discovered.connection import RedisConnection
from tests.docker.builds.official_ledgers_helpers import ledger_on
from tests.docker.builds.official_persistence_helpers import login_to, on_loopback, published, soon
from tests.docker.builds.official_usage_helpers import (
    SEARCH,
    fail_to_log_in,
    id_of,
    is_recognised,
    places_found,
    pod_access,
    usage_of,
)
from tests.docker.builds.single_server import output_of, started
from tests.docker.deadlines import DEADLINE_S

_PASSWORD = "opens-nothing-41c7"


def test_redis_tells_its_queues_from_its_stores_and_caches():
    usage = usage_of("redis")
    with ledger_on("redis", "redis:7-alpine", {}) as (server, login, ledger), closing(RedisConnection(login)) as client:
        pod = pod_access(server, login)
        ledger.write(id_of(99))
        client.ask_all([("SET", f"page:{id_of(1)}", "", "EX", 600), ("SET", "page:2", "", "EX", 600)])
        cache = usage.contents(pod)
        assert (cache.counts, cache.all_expires, cache.queue_signs) == ({"expiring key": 2}, True, ())

        task = {"body": base64.b64encode(id_of(4).encode()).decode(), "delivery_tag": "", "delivery_info": {}}
        replies = client.ask_all(
            [
                ("RPUSH", "done", id_of(2), id_of(2), f"{id_of(3)} {id_of(3)}"),
                ("RPUSH", "emails", json.dumps(task)),
                ("HSET", "unacked", "tag", json.dumps([task, "", "emails"])),
                ("HSET", "rq:job:3f2a", "status", "started", "data", zlib.compress(id_of(5).encode() * 9)),
                ("HSET", "rq:job:77c1", "status", "finished", "description", id_of(6)),
                *(("XADD", "events", f"1-{number}", "note", id_of(number)) for number in (7, 8, 9)),
                ("XGROUP", "CREATE", "events", "mailers", "1-7"),
                ("XREADGROUP", "GROUP", "mailers", "one", "COUNT", 1, "STREAMS", "events", ">"),
                ("SELECT", 3),
                ("HSET", f"order:{id_of(10)}", "note", id_of(10), "title", id_of(10)),
                ("SADD", "order:all", id_of(10)),
            ]
        )
        assert None not in replies
        assert places_found("redis", login) == {
            ("keys page:*", LocationRole.TRANSIENT): [1],
            ("list done", LocationRole.STORED): [2, 2, 3],
            ("list emails", LocationRole.QUEUED): [4],
            ("hash unacked", LocationRole.IN_FLIGHT): [4],
            ("keys rq:job:*", LocationRole.IN_FLIGHT): [5],
            ("keys rq:job:*", LocationRole.TRANSIENT): [6],
            ("stream events", LocationRole.TRANSIENT): [7],
            ("stream events", LocationRole.IN_FLIGHT): [8],
            ("stream events", LocationRole.QUEUED): [9],
            ("keys order:* in db 3", LocationRole.STORED): [10],
            ("set order:all in db 3", LocationRole.STORED): [10],
        }
        only = [("keys", "order:* in db 3"), ("keys", "page:*"), ("list", "done"), ("list", "gone")]
        found = places_found("redis", login, only=[Location(*named, LocationRole.STORED) for named in only])
        assert list(found.values()) == [[10], [1], [2, 2, 3], []]
        assert not usage.search(login, replace(SEARCH, max_bytes=100)).is_complete
        assert "it has the key unacked" in usage.contents(pod).queue_signs


def test_redis_tells_its_consumers_from_its_rejected_clients():
    usage = usage_of("redis")
    with started("redis:7-alpine", command=["--requirepass", _PASSWORD], **on_loopback(6379)) as server:
        login = replace(login_to(server, 6379), account=Credentials(password=Value(_PASSWORD)))
        pod, endpoint = pod_access(server, login), login.route()
        assert soon(lambda: usage.rejections(pod)) == Rejections([])
        with (
            socket.create_connection((endpoint.host, endpoint.port)) as worker,
            socket.create_connection((endpoint.host, endpoint.port)) as stranger,
        ):
            before = len(usage.sessions(pod))
            worker.sendall(f"AUTH {_PASSWORD}\r\nBLPOP nothing 0\r\n".encode())
            stranger.sendall(b"GET a\r\n")
            assert is_recognised("redis", stranger.recv(100).decode())
            sessions = soon(lambda: usage.sessions(pod), lambda found: len(found) > before)
            assert [session.waits for session in sessions].count(Waits.JOBS) == len(sessions) - before == 1
            assert usage.contents(pod).queue_signs == ("its clients take entries with BLPOP",)
        assert is_recognised("redis", fail_to_log_in("redis", login))
        assert [rejection.address for rejection in usage.rejections(pod).known] == [sessions[0].address]

        server.exec_run(["redis-cli", "-a", _PASSWORD, "-r", "100", "-i", "0.1", "get", "a"], detach=True)
        assert usage.overhear(login, 2.0) == {"127.0.0.1"}

        with usage.watch_pushes(login, SEARCH) as pushed_to:
            for command in (f"-n 2 rpush jobs {id_of(1)}", "-n 2 lpop jobs", "rpush others 1", f"set kept {id_of(1)}"):
                server.exec_run(["redis-cli", "-a", _PASSWORD, *command.split()])
        assert pushed_to == {Location("list", "jobs in db 2", LocationRole.QUEUED)}


def test_each_shard_of_a_redis_cluster_is_searched():
    ports = (7000, 7001, 7002)
    start = "redis-server --port $p --cluster-enabled yes --cluster-config-file $p.conf"
    command = ["sh", "-c", f"for p in {' '.join(map(str, ports))}; do {start} & done; wait"]
    with started("redis:7-alpine", command=command, **on_loopback(*ports)) as nodes:
        for port in ports:
            output_of(nodes, "redis-cli", "-p", str(port), "ping")
        nodes.exec_run(["redis-cli", "--cluster", "create", *(f"127.0.0.1:{port}" for port in ports), "--cluster-yes"])
        for port in ports:
            assert soon(lambda port=port: ":ok" in output_of(nodes, "redis-cli", "-p", str(port), "cluster", "info"))
        writes = "; ".join(f"redis-cli -c -p 7000 set order:{id_of(number)} 1" for number in range(12))
        output_of(nodes, "sh", "-c", writes)
        login = replace(login_to(nodes, ports[0]), peers=lambda _: [published(nodes, port) for port in ports])
        assert places_found("redis", login) == {("keys order:*", LocationRole.STORED): list(range(12))}


_TABLES = f"""
CREATE TABLE orders (id int, note varchar(40), extra json, scan {{binary}});
INSERT INTO orders VALUES (1, '{id_of(1)} {id_of(1)}', NULL, NULL), (2, '{id_of(1)}', '["{id_of(2)}"]', '{id_of(3)}');
CREATE VIEW recent AS SELECT note FROM orders;
CREATE TABLE audit_log (line text);
INSERT INTO audit_log VALUES ('{id_of(1)}');
CREATE TABLE jobs (payload text, state varchar(20));
INSERT INTO jobs VALUES ('{id_of(4)}', 'new'), ('{id_of(5)}', 'running'), ('{id_of(6)}', 'completed');
CREATE TABLE counters (id int);
CREATE TABLE leases (order_id int, since timestamp);
INSERT INTO leases VALUES (2, '2001-01-01 01:01:01');
"""  # noqa: S608 - constants


def _assert_tables_are_searched(software, server, login):
    assert places_found(software, login) == {
        ("table other.orders", LocationRole.STORED): [1, 1, 2, 3],
        ("table other.audit_log", LocationRole.TRANSIENT): [1],
        ("table other.jobs", LocationRole.QUEUED): [4],
        ("table other.jobs", LocationRole.IN_FLIGHT): [5],
        ("table other.jobs", LocationRole.TRANSIENT): [6],
    }
    only = [Location("table", name, LocationRole.STORED) for name in ("other.jobs", "other.gone", "gone.orders")]
    assert list(places_found(software, login, only=only).values()) == [[4, 5, 6], [], []]
    assert not usage_of(software).search(login, replace(SEARCH, max_bytes=100)).is_complete
    assert usage_of(software).contents(pod_access(server, login)).counts == {"table": 5, "row": 7}
    assert usage_of(software).search(login, SEARCH).keys[id_of(3)] == {"2"}
    by_keys = usage_of(software).search(login, replace(SEARCH, counts_other_jobs=True, keys={"2": [id_of(3)]}))
    assert by_keys.counts[Location("table", "other.leases", LocationRole.STORED)] == {id_of(3): 1}


@pytest.mark.parametrize(("software", "reference"), [("mysql", "mysql:8.0"), ("mariadb", "mariadb:11.4")])
def test_mysql_is_searched_in_every_schema_and_tells_of_its_clients(software, reference):
    variables = {f"MYSQL_{name}": "till" for name in ("USER", "DATABASE")}
    variables |= {"MYSQL_PASSWORD": _PASSWORD, "MYSQL_ROOT_PASSWORD": _PASSWORD}
    files = {
        "docker-entrypoint-initdb.d/1.sql": f"CREATE DATABASE other; USE other; {_TABLES}".format(
            binary="blob"
        ).encode()
    }
    with ledger_on(software, reference, variables, files) as (server, login, ledger):
        usage, pod = usage_of(software), pod_access(server, login)
        ledger.write(id_of(99))
        _assert_tables_are_searched(software, server, login)
        sessions = soon(lambda: usage.sessions(pod), lambda found: any(session.idle_s >= 1 for session in found))
        assert len(sessions) == 2

        assert is_recognised(software, fail_to_log_in(software, login))
        rejections = usage.rejections(pod)
        assert rejections.may_be_more
        assert (sessions[0].address in {rejection.address for rejection in rejections.known}) is (software == "mariadb")


def test_postgresql_is_searched_in_every_database_and_tells_of_its_clients():
    script = f"CREATE DATABASE other;\n\\c other\n{_TABLES}".format(binary="bytea")
    files = {"docker-entrypoint-initdb.d/1.sql": script.encode()}
    with ledger_on("postgresql", "postgres:16-alpine", {"POSTGRES_PASSWORD": _PASSWORD}, files) as (
        server,
        login,
        ledger,
    ):
        usage, pod = usage_of("postgresql"), pod_access(server, login)
        ledger.write(id_of(99))
        _assert_tables_are_searched("postgresql", server, login)
        with postgresql_session(login, "") as fetch:
            fetch("LISTEN jobs")
            assert [session.waits for session in usage.sessions(pod)].count(Waits.NOTIFICATIONS) == 1

        assert usage.rejections(pod) == Rejections([])
        assert is_recognised("postgresql", fail_to_log_in("postgresql", login))
        assert soon(lambda: usage.rejections(pod).may_be_more)
        with postgresql_session(login, "") as fetch:
            fetch("ALTER SYSTEM SET log_line_prefix = '%m [%p] %r '")
            fetch("SELECT pg_reload_conf()")
        known = soon(lambda: fail_to_log_in("postgresql", login) and usage.rejections(pod).known)
        assert known[0].address == usage.sessions(pod)[0].address


def _counts(backlogs):
    return {backlog.queue: (backlog.waiting, backlog.in_flight, backlog.consumers) for backlog in backlogs}


def _positions(backlogs):
    return {backlog.queue: backlog.position for backlog in backlogs}


@pytest.mark.parametrize("reference", ["rabbitmq:3.12-management", "rabbitmq:4.0-management"])
def test_rabbitmq_tells_its_backlogs_at_once_and_who_consumes_them(reference):
    usage = usage_of("rabbitmq")
    variables = {"RABBITMQ_DEFAULT_USER": "till", "RABBITMQ_DEFAULT_PASS": _PASSWORD}
    with started(reference, environment=variables, **on_loopback(5672, 15672)) as server:
        account = Credentials(Value("till"), Value(_PASSWORD))
        login = replace(login_to(server, 5672), account=account)
        pod, amqp = pod_access(server, login), AmqpLogin("till", _PASSWORD, "/")
        with closing(soon(lambda: dial("broker", login.route(), amqp, DEADLINE_S))) as link:
            for queue, kind in (("classic", "classic"), ("quorum", "quorum"), ("sim_verify_test", "classic")):
                link.declare_queue(queue, {"x-queue-type": kind}, timeout_s=DEADLINE_S)
                for _ in range(3):
                    link.send("", queue, b"", persistent=True, headers=None)
            assert [session.waits for session in usage.sessions(pod)] == [Waits.NOTHING]
            for queue in ("classic", "quorum"):
                link.consume(queue, prefetch=1, timeout_s=DEADLINE_S)
            assert link.pump(lambda: len(link.received) == 2, DEADLINE_S)

            backlogs = {"classic": (2, 1, 1), "quorum": (2, 1, 1)}
            assert _counts(usage.backlogs(pod)) == backlogs
            (session,) = usage.sessions(pod)
            assert (session.waits, session.queues, session.heartbeat_s) == (Waits.JOBS, ("classic", "quorum"), 60)
            assert usage.contents(pod).counts == {"queue": 2, "message": 6}

            by_api = replace(pod, command=None)
            assert soon(lambda: _counts(usage.backlogs(by_api)) == backlogs)
            assert soon(
                lambda: [(one.port, one.queues) for one in usage.sessions(by_api)] == [(session.port, session.queues)]
            )

            for queue in backlogs:
                before = _positions(usage.backlogs(pod))
                link.send("", queue, b"", persistent=True, headers=None)
                assert link.pump(lambda before=before: _positions(usage.backlogs(pod)) != before, DEADLINE_S)
                assert _positions(usage.backlogs(pod)) == before | {queue: before[queue] + 1}
            assert soon(lambda: _positions(usage.backlogs(by_api)) == {"classic": 4, "quorum": 4})
            link._channel.basic_consume("classic", lambda *_: None, auto_ack=True)
            assert link.pump(lambda: _positions(usage.backlogs(pod))["classic"] is None, DEADLINE_S)

        assert not usage.rejections(pod).known
        assert is_recognised("rabbitmq", fail_to_log_in("rabbitmq", login))
        assert [rejection.address for rejection in soon(lambda: usage.rejections(pod).known)] == [session.address]


def test_the_names_and_the_contents_of_objects_are_searched():
    variables = {"MINIO_ROOT_USER": "till", "MINIO_ROOT_PASSWORD": _PASSWORD}
    with ledger_on("object-store", "minio/minio", variables, command=["server", "/data"]) as (server, login, ledger):
        ledger.write(id_of(99))
        store = s3_server(login)
        store.make_bucket("uploads")
        for key, body in ((f"3f/{id_of(1)}.txt", id_of(1)), ("b", id_of(2)), ("c", id_of(2)), ("logs/today", id_of(1))):
            store.put("uploads", key, body.encode())
        assert places_found("object-store", login) == {
            ("bucket uploads", LocationRole.STORED): [1, 2, 2],
            ("bucket uploads/logs", LocationRole.TRANSIENT): [1],
        }
        only = [Location("bucket", name, LocationRole.STORED) for name in ("uploads", "gone")]
        assert list(places_found("object-store", login, only=only).values()) == [[1, 2, 2], []]
        assert usage_of("object-store").contents(pod_access(server, login)).counts == {"bucket": 1, "object": 4}
        assert is_recognised("object-store", fail_to_log_in("object-store", login))


@pytest.mark.parametrize("image", ["mysql:8.0", "mariadb:11.4"])
def test_mysql_tells_whom_it_rejects_while_it_is_watched(image):
    software = image.partition(":")[0]
    variables = {"MYSQL_RANDOM_ROOT_PASSWORD": "yes", "MYSQL_USER": "shop", "MYSQL_PASSWORD": _PASSWORD}
    with started(image, environment=variables | {"MYSQL_DATABASE": "shop"}, **on_loopback(3306)) as server:
        account = Credentials(Value("shop"), Value(_PASSWORD), Value("shop"), root_user=Value("root"))
        pod = pod_access(server, replace(login_to(server, 3306), account=account))
        soon(lambda: usage_of(software).rejections(pod))

        def rejections_of(user, statement):
            with usage_of(software).watch_rejections(pod) as rejections:
                server.exec_run([software, "-h127.0.0.1", f"-u{user}", f"-p{_PASSWORD}", "-e", statement])
            return {(rejection.address, rejection.text) for rejection in rejections}

        denied = "Access denied for user 'web'@'127.0.0.1' (using password: YES)"
        assert rejections_of("web", "USE shop") == {("127.0.0.1", denied)}
        denied = "Access denied for user 'shop'@'%' to database 'blog'"
        assert rejections_of("shop", "USE blog") == {("127.0.0.1", denied)}
        assert rejections_of("shop", "USE shop") == set()
