"""Ledgers on the user's servers: in a scratch table, queue, key prefix or bucket, with the manifests' credentials."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Mapping
from contextlib import closing
from functools import cache
from typing import Any

from sim.backends.kubernetes.resources import name_of
from sim.clock import Clock
from sim.errors import SimError, Unreachable
from sim.history import Outcome
from sim.manifests.discover.model import Server, ServerKind, Service, ServicePort, Value
from sim.run.verify.live.deployed import Deployed
from sim.run.verify.live.view import Backend, controller_of
from sim.servers.endpoint import Endpoint
from sim.servers.ledger_store import LedgerStore
from sim.servers.messaging_protocol import OperationResult
from sim.servers.mysql import driver as mysql
from sim.servers.mysql.ledger_store import MySqlLedgerStore
from sim.servers.object_store.client import S3Server
from sim.servers.object_store.ledger_store import ObjectLedgerStore
from sim.servers.rabbitmq.amqp import AmqpLogin, dial
from sim.servers.rabbitmq.ledger_store import QueueLedgerStore
from sim.servers.redis import client as redis
from sim.servers.redis.ledger_store import RedisLedgerStore
from sim.support.waiting import poll

SCRATCH = "sim_verify"
SCRATCH_BUCKET = "sim-verify"
_OBJECT_BYTES = 1024
_NO_BACKEND_S = 0.2
"""For how long a connection waits for an endpoint: writers would otherwise spin while a server is down."""

Route = Callable[[], Endpoint]
"""Where the next connection goes. Raises Unreachable."""


def has_one_writer(server: Server) -> bool:
    """The pods of a MySQL or Redis StatefulSet are a primary, the first, and its replicas."""
    is_stateful = controller_of(server.workload)[0] == "StatefulSet"
    return is_stateful and server.kind in {ServerKind.MYSQL, ServerKind.REDIS}


def backends_of(platform: Deployed, server: Server) -> list[Backend]:
    """The server's pods to which its Service leads now; without a Service, those that are ready."""
    pods = platform.view.pods(server.workload)
    if leading := _service_of(server):
        found = [each for each in platform.view.backends(*leading) if each.pod in set(map(name_of, pods))]
    else:
        ready = platform.view.ready_pods(server.workload)
        found = [Backend(name_of(pod), pod["status"]["podIP"], server.port) for pod in ready]
    return [each for each in found if each.pod.endswith("-0")] if has_one_writer(server) else found


def _service_of(server: Server) -> tuple[Service, ServicePort] | None:
    ports = ((service, port) for service in server.services for port in service.ports if not service.headless)
    return next((each for each in ports if each[1].target_in(server.workload) == server.port), None)


def route_to(platform: Deployed, server: Server, pod: str = "", *, direct: bool = False) -> Route:
    """First to the first backend, which is the one that drills hit, and then through the Service; or only to ``pod``.

    ``direct``: from this process, so that no port-forward slows it.
    """
    turns, leading = itertools.count(), _service_of(server)

    def route() -> Endpoint:
        found = poll(
            lambda: [each for each in backends_of(platform, server) if pod in {"", each.pod}],
            platform.recorder.clock,
            deadline_s=_NO_BACKEND_S,
        )
        if not found:
            raise Unreachable(f"{server.workload.name} has no ready pod.")
        turn = next(turns)
        backend = found[turn % len(found)]
        if direct and (endpoint := platform.cluster.endpoint(backend.address, backend.port)):
            return endpoint
        if turn and leading and found == platform.view.backends(*leading):
            return platform.relay.endpoint(platform.view.address_of(leading[0]), leading[1].number)
        return platform.relay.endpoint(backend.address, backend.port)

    return route


def ledger_store(server: Server, route: Route, name: str, clock: Clock) -> LedgerStore:
    """``name`` (lower-case letters) tells it from the server's other ledgers. Connects when it is first used."""
    account, label = server.credentials, server.workload.name
    match server.kind:
        case ServerKind.MYSQL:
            return MySqlLedgerStore(
                f"{SCRATCH}_{name}", lambda: _mysql(server, route()), lambda: mysql.map_driver_errors(label)
            )
        case ServerKind.RABBITMQ:
            login = AmqpLogin(_text(account.user), _text(account.password), _text(account.database) or "/")
            return QueueLedgerStore(f"{SCRATCH}_{name}", lambda wait_s: dial(label, route(), login, wait_s), clock)
        case ServerKind.REDIS:
            return _KeyLedgerStore(server, route, f"{SCRATCH}:{name}:")
        case ServerKind.OBJECT_STORE:
            return _BucketLedgerStore(s3_server(server, route), f"{name}/")


def s3_server(server: Server, route: Route) -> S3Server:
    account = server.credentials
    return S3Server(server.workload.name, route, access_key=_text(account.user), secret_key=_text(account.password))


def _text(value: Value | None) -> str:
    return (value.text or "") if value else ""


def _mysql(server: Server, endpoint: Endpoint) -> mysql.Connection:
    """As the application's user in its schema; else as root, in a schema of sim's."""
    account = server.credentials
    if _text(account.user) not in {"", "root"} and _text(account.database):
        return mysql.open_connection(endpoint, _text(account.user), _text(account.password), _text(account.database))
    connection = mysql.open_connection(endpoint, "root", _text(account.root_password), None)
    try:
        for statement in (f"CREATE DATABASE IF NOT EXISTS {SCRATCH}", f"USE {SCRATCH}"):
            mysql.fetch(server.workload.name, connection, statement)
    except SimError:
        with closing(connection):
            raise
    return connection


class _KeyLedgerStore(RedisLedgerStore):
    """Keeps its connection until it fails, as applications do."""

    def __init__(self, server: Server, route: Route, prefix: str) -> None:
        super().__init__(prefix, self._on_connection)
        self._name = server.workload.name
        self._client = cache(lambda: redis.client_of(route(), _text(server.credentials.password) or None))

    def _on_connection(self, work: Callable[[Any], Any]) -> Any:
        try:
            with redis.map_driver_errors(self._name):
                return work(self._client())
        except SimError:
            self.close()
            raise

    def close(self) -> None:
        if self._client.cache_info().currsize:
            self._client().close()
        self._client.cache_clear()


class _BucketLedgerStore(ObjectLedgerStore):
    """Makes its bucket whenever that may be missing, so writes go on with a server that has lost it."""

    def __init__(self, server: S3Server, prefix: str) -> None:
        super().__init__(server, SCRATCH_BUCKET, prefix, _OBJECT_BYTES)
        self._server = server
        self._has_bucket = False

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        try:
            if not self._has_bucket:
                self._server.make_bucket(SCRATCH_BUCKET)
        except SimError as error:
            return OperationResult(id, Outcome.FAILED, f"{error.what} {error.evidence}")
        written = super().write(id)
        self._has_bucket = written.outcome is Outcome.OK
        return written

    def inventory(self) -> Mapping[str, bool]:
        self._server.make_bucket(SCRATCH_BUCKET)
        return super().inventory()
