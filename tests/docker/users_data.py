"""What a user has in their cluster before sim comes: written, and read back, without any code of sim's.

Each server is reached by ``kubectl port-forward`` or ``kubectl exec``, so it may be in any cluster::

    data = UsersData(kubectl, "shop", mysql=Server("deploy/db", "root", password), redis=Server("deploy/cache", ...))
    data.seed()
    before = data.state()
    ...
    assert data.state() == before
"""

from __future__ import annotations

import io
import json
import re
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote

import minio
import minio.error
import redis
import urllib3

from sim.cluster.probing.own_pods import is_own

BUCKET, QUEUE, IDLE_QUEUE = "invoices", "invoices.waiting", "invoices.idle"
_ROWS = 50
_TIMEOUT_S = 120
_SEED_SQL = f"""
CREATE DATABASE books; CREATE TABLE books.invoices (id INT PRIMARY KEY, cents INT);
INSERT INTO books.invoices VALUES {", ".join(f"({n}, {n * 7})" for n in range(_ROWS))};
CREATE USER IF NOT EXISTS 'root'@'%' IDENTIFIED BY 'opens-nothing-1'; GRANT ALL ON *.* TO 'root'@'%';
CREATE USER 'accountant'@'%' IDENTIFIED BY 'opens-nothing-2'; GRANT SELECT ON books.* TO 'accountant'@'%';
"""  # noqa: S608 - numbers
_READ_SQL = """
SELECT * FROM books.invoices ORDER BY id; SHOW DATABASES;
SELECT table_schema, table_name FROM information_schema.tables
  WHERE table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') ORDER BY 1, 2;
SELECT user, host, MD5(authentication_string) FROM mysql.user ORDER BY 1, 2;
SELECT * FROM information_schema.user_privileges ORDER BY 1, 3;
SELECT * FROM information_schema.schema_privileges ORDER BY 1, 3, 4;
"""
_EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}


@dataclass(frozen=True)
class Server:
    """``workload`` as kubectl names it, and an administrator's login. ``namespace``, where it is not the platform's."""

    workload: str
    user: str
    password: str
    port: int = 0
    namespace: str = ""


@dataclass(frozen=True)
class UsersData:
    """``kubectl`` is the command with its kubeconfig. Servers that are None are left out."""

    kubectl: Sequence[str]
    namespace: str
    mysql: Server | None = None
    redis: Server | None = None
    rabbitmq: Server | None = None
    store: Server | None = None

    def seed(self) -> None:
        """Also what sim takes for too wide: root@%, guest, the vhost /, a public bucket."""
        if self.mysql:
            self.sql(_SEED_SQL)
        if self.redis:
            with self._cache() as cache:
                cache.mset({f"invoice:{n}": n for n in range(_ROWS)})
                cache.execute_command("ACL", "SETUSER", "accountant", "on", ">opens-nothing-3", "~*", "+@all")
        if self.rabbitmq:
            with self.broker() as ask:
                ask("PUT", "vhosts/%2F", {})
                ask("PUT", "users/guest", {"password": "opens-nothing-4", "tags": "administrator"})
                for user in ("guest", self.rabbitmq.user):
                    ask("PUT", f"permissions/%2F/{user}", _EVERYTHING)
                self.add_queue(ask, "/", IDLE_QUEUE, messages=0)
                self.add_queue(ask, "/", QUEUE, messages=3)
        if self.store:
            with self._objects() as store:
                store.make_bucket(BUCKET)
                store.put_object(BUCKET, "2026/1.pdf", io.BytesIO(b"invoice"), len(b"invoice"))
                public = {"Effect": "Allow", "Principal": "*", "Action": ["s3:GetObject"]}
                statements = [public | {"Resource": [f"arn:aws:s3:::{BUCKET}/*"]}]
                store.set_bucket_policy(BUCKET, json.dumps({"Version": "2012-10-17", "Statement": statements}))

    def state(self) -> dict[str, Any]:
        """Rows, messages, keys, objects and accounts, with whatever sim has left among them; and each controller."""
        found: dict[str, Any] = {"controllers": self.controllers()}
        if self.mysql:
            found["mysql"] = self.sql(_READ_SQL).splitlines()
        if self.redis:
            with self._cache() as cache:
                keys = {key: cache.dump(key) for key in cache.scan_iter()}
                found["redis"] = {"keys": keys, "users": sorted(cache.acl_list())}
        if self.rabbitmq:
            found["rabbitmq"] = self._messages()
        if self.store:
            with self._objects() as store:
                found["store"] = {each.name: _bucket(store, each.name) for each in store.list_buckets()}
        return found

    def controllers(self) -> dict[str, Any]:
        """The spec of each that is not sim's."""
        servers = filter(None, (self.mysql, self.redis, self.rabbitmq, self.store))
        return {
            f"{namespace}/{each['kind']}/{each['metadata']['name']}": each["spec"]
            for namespace in {self.namespace, *(each.namespace or self.namespace for each in servers)}
            for each in json.loads(self._run(namespace, "get", "deploy,sts,ds", "-o", "json"))["items"]
            if not is_own(each)
        }

    def sql(self, statements: str) -> str:
        assert self.mysql is not None
        client = ("env", f"MYSQL_PWD={self.mysql.password}", "mysql", f"-u{self.mysql.user}", "-N", "-e", statements)
        return self._run(self.mysql.namespace, "exec", self.mysql.workload, "--", *client)

    @contextmanager
    def broker(self) -> Iterator[Any]:
        """Gives ``ask(method, path, body)`` for the management API."""
        assert self.rabbitmq is not None
        login = urllib3.make_headers(basic_auth=f"{self.rabbitmq.user}:{self.rabbitmq.password}")
        with self._forwarded(self.rabbitmq, 15672) as port:

            def ask(method: str, path: str, body: object = None) -> Any:
                url = f"http://127.0.0.1:{port}/api/{path}"
                answer = urllib3.request(method, url, json=body, headers=login, timeout=_TIMEOUT_S)
                assert answer.status < 300, (method, path, answer.data)
                return answer.json() if answer.data else None

            yield ask

    @staticmethod
    def add_queue(ask: Any, vhost: str, name: str, *, messages: int, kind: str = "classic") -> None:
        where = quote(vhost, safe="")
        ask("PUT", f"queues/{where}/{name}", {"durable": True, "arguments": {"x-queue-type": kind}})
        for number in range(messages):
            message = {"routing_key": name, "payload": f"invoice {number}", "payload_encoding": "string"}
            sent = ask("POST", f"exchanges/{where}/amq.default/publish", message | {"properties": {"delivery_mode": 2}})
            assert sent["routed"]

    def _messages(self) -> dict[str, Any]:
        """Queues are counted by the node itself: the management API is seconds late, and reading would redeliver."""
        assert self.rabbitmq is not None
        with self.broker() as ask:
            defined = ask("GET", "definitions")
        parts = ("users", "vhosts", "permissions", "policies", "queues", "exchanges", "bindings")
        found: dict[str, Any] = {
            part: sorted(json.dumps(each, sort_keys=True) for each in defined[part]) for part in parts
        }
        for vhost in defined["vhosts"]:
            count = ("rabbitmqctl", "-s", "list_queues", "-p", vhost["name"], "name", "messages")
            listed = self._run(self.rabbitmq.namespace, "exec", self.rabbitmq.workload, "--", *count)
            found[f"messages in {vhost['name']}"] = sorted(listed.splitlines())
        return found

    @contextmanager
    def _cache(self) -> Iterator[Any]:
        assert self.redis is not None
        login: dict[str, Any] = {"username": self.redis.user or None, "password": self.redis.password or None}
        with self._forwarded(self.redis, 6379) as port, redis.Redis("127.0.0.1", port, **login) as client:
            yield client

    @contextmanager
    def _objects(self) -> Iterator[Any]:
        assert self.store is not None
        with self._forwarded(self.store, 9000) as port:
            login = {"access_key": self.store.user, "secret_key": self.store.password}
            yield minio.Minio(f"127.0.0.1:{port}", secure=False, region="us-east-1", **login)  # type: ignore[arg-type]

    @contextmanager
    def _forwarded(self, server: Server, usual_port: int) -> Iterator[int]:
        forward = ("port-forward", "--address=127.0.0.1", server.workload, f":{server.port or usual_port}")
        command = [*self.kubectl, "-n", server.namespace or self.namespace, *forward]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            try:
                assert process.stdout is not None
                said = process.stdout.readline()
                listening = re.search(r"127\.0\.0\.1:(\d+)", said)
                assert listening, said
                yield int(listening[1])
            finally:
                process.terminate()

    def _run(self, namespace: str, *arguments: str) -> str:
        command = [*self.kubectl, "-n", namespace or self.namespace, *arguments]
        done = subprocess.run(command, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout


def _bucket(store: Any, name: str) -> dict[str, Any]:
    try:
        policy = json.loads(store.get_bucket_policy(name))
    except minio.error.S3Error as error:
        policy = error.code
    objects = store.list_objects(name, recursive=True)
    return {"policy": policy, "objects": {each.object_name: each.etag for each in objects if not each.is_dir}}
