"""Protocols for scenarios that use the platform's servers; the same for real and for modelled servers.

Methods return the server's answer, and raise :class:`sim.errors.Unreachable` when there was none. A refusal (wrong
password, access denied) is an answer and is returned, never raised. Times are in seconds, sizes in bytes.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from sim.servers.answers import AccessAnswer
from sim.servers.discovered.usage import IdSearch, SearchResult
from sim.servers.endpoint import Endpoint
from sim.servers.ledger_store import LedgerStore
from sim.servers.protocols.access_protocol import BrokerAccess, CacheAccess, SqlAccess, StoreAccess
from sim.servers.protocols.dump_protocol import DumpClient
from sim.servers.protocols.http_protocol import HttpGateway, ServiceEndpoint
from sim.servers.protocols.ingress_protocol import IngressServer
from sim.servers.protocols.messaging_protocol import BrokerCluster
from sim.servers.protocols.monitoring_protocol import AlertServer, AlertSink, ExporterServer, MetricsServer


@dataclass(frozen=True, slots=True)
class MySqlAccount:
    """One row of ``mysql.user``."""

    user: str
    host: str
    plugin: str


class SqlSession(Protocol):
    """One connection that stays open; used by one thread only."""

    def transact(self, statements: Sequence[tuple[str, Sequence[Any]]]) -> None:
        """Run all statements in one transaction and commit; results are discarded. Raises Refused, Unreachable."""
        ...

    def close(self) -> None: ...


class CacheSession(Protocol):
    """One connection that stays open; used by one thread only."""

    def pipeline(self, values: Mapping[str, str]) -> None:
        """Set and read back every key in one round trip. Raises Refused when a value differs, Unreachable."""
        ...

    def close(self) -> None: ...


class SqlServer(Protocol):
    """One MySQL server. Administration uses its local socket, as the documented probe does, never a remote login."""

    name: str

    def login(self, user: str, password: str, database: str | None = None) -> AccessAnswer: ...
    def version(self) -> str: ...
    def variables(self, *names: str) -> Mapping[str, str]: ...
    def schemas(self) -> tuple[str, ...]: ...
    def accounts(self) -> tuple[MySqlAccount, ...]: ...
    def grants(self, user: str, host: str = "%") -> tuple[str, ...]: ...
    def now_s(self) -> float:
        """The server's clock, as Unix time."""
        ...

    def round_trip(self, user: str, password: str, database: str, value: str) -> str:
        """Create a table, insert ``value``, commit, read it back over a second connection, drop the table."""
        ...

    def session(self, user: str, password: str, database: str) -> SqlSession: ...
    def create_account(self, user: str, password: str, schema: str) -> None:
        """For control tests: create an account with access to ``schema``. Always followed by :meth:`drop_account`."""
        ...

    def drop_account(self, user: str) -> None: ...
    def change_password(self, user: str, password: str) -> None:
        """The current password stays valid beside the new one until :meth:`discard_old_password`."""
        ...

    def discard_old_password(self, user: str) -> None: ...
    def sessions(self) -> Mapping[str, int]:
        """Open connections by user, without the one that runs this query."""
        ...

    def count(self, schema: str, table: str) -> int:
        """Rows committed in a table. Raises Refused when there is no such table."""
        ...

    def ledger_store(self, schema: str, table: str) -> LedgerStore:
        """Ledger entries as rows of a separate table, created by the first write; uses the application account."""
        ...

    def damage_ledger(self, schema: str, table: str) -> None:
        """Run a faulty migration on a ledger's table: it adds a column, and deletes a part of every entry."""
        ...

    def set_global(self, name: str, value: str) -> None:
        """For control tests: set a global variable until the next restart."""
        ...


@dataclass(frozen=True, slots=True)
class ObjectAnswer:
    """An S3 answer: HTTP status, S3 error code (empty when none), body and version id when there is one."""

    status: int
    code: str = ""
    body: bytes = b""
    version_id: str = ""

    @property
    def accepted(self) -> bool:
        return 200 <= self.status < 300


class ObjectStore(Protocol):
    """The S3 endpoint; ``anonymous_*`` send no credentials."""

    name: str

    def buckets(self) -> tuple[str, ...]: ...
    def put(self, bucket: str, key: str, body: bytes) -> ObjectAnswer: ...
    def get(self, bucket: str, key: str) -> ObjectAnswer: ...
    def delete(self, bucket: str, key: str, *, every_version: bool = False) -> ObjectAnswer:
        """``every_version`` also deletes older versions and delete markers of ``key``."""
        ...

    def versions(self, bucket: str, key: str) -> tuple[str, ...]: ...
    def versioning(self, bucket: str) -> bool: ...
    def lifecycle(self, bucket: str) -> Mapping[str, int]:
        """Rule id → days after which noncurrent versions, or all, expire."""
        ...

    def keys(self, bucket: str, prefix: str) -> tuple[str, ...]: ...
    def clear(self, bucket: str, prefix: str) -> int:
        """Delete every object under ``prefix``, with all versions; returns how many there were."""
        ...

    def make_private_bucket(self, bucket: str, expiry_days: int) -> None:
        """A bucket that only the administrator can read, whose objects expire. Idempotent."""
        ...

    def remove_bucket(self, bucket: str) -> None:
        """Remove an empty bucket. Raises Refused for any other."""
        ...

    def anonymous_get(self, bucket: str, key: str) -> ObjectAnswer: ...
    def anonymous_put(self, bucket: str, key: str, body: bytes) -> ObjectAnswer: ...
    def anonymous_list(self, bucket: str) -> ObjectAnswer: ...
    def presigned_get(self, bucket: str, key: str, expires_s: int, *, tampered: bool = False) -> ObjectAnswer: ...
    def wrong_key_get(self, bucket: str, key: str) -> ObjectAnswer: ...
    def ledger_store(self, bucket: str, prefix: str) -> LedgerStore:
        """Ledger entries as objects with that key prefix."""
        ...

    def console(self) -> ObjectAnswer:
        """``GET /`` on the documented console port."""
        ...


class CacheServer(Protocol):
    """One Redis server."""

    name: str

    def authenticate(self, password: str | None) -> AccessAnswer:
        """PING after AUTH with ``password``, or without AUTH when None."""
        ...

    def version(self) -> str: ...
    def config(self, *names: str) -> Mapping[str, str]: ...
    def set(self, key: str, value: str, expires_s: int | None = None) -> None: ...
    def get(self, key: str) -> str | None: ...
    def delete(self, *keys: str) -> None: ...
    def time_to_live_s(self, key: str) -> int: ...
    def ledger_store(self, prefix: str) -> LedgerStore:
        """Ledger entries as keys with that prefix."""
        ...

    def configure(self, name: str, value: str) -> None:
        """For control tests: set a directive until the next restart."""
        ...

    def session(self) -> CacheSession: ...
    def stream_round_trip(self, stream: str, fields: Mapping[str, str]) -> Mapping[str, str]:
        """XADD then XREAD one entry, then delete the stream."""
        ...


class Servers(Protocol):
    """Typed clients of one running stack. Methods raise KeyError for a name that the plan does not have.

    ``modelled``: the servers are simulated in this process, so more threads give no more throughput.
    """

    modelled: bool

    def client(self, name: str) -> Any:
        """The client of any server, for kinds without a method of their own below."""
        ...

    def sql(self, name: str) -> SqlServer: ...
    def dump_client(self, name: str) -> DumpClient:
        """What backs up and restores one MySQL server."""
        ...

    def broker(self) -> BrokerCluster: ...
    def object_store(self) -> ObjectStore: ...
    def cache(self) -> CacheServer: ...
    def sql_access(self, name: str) -> SqlAccess: ...
    def broker_access(self) -> BrokerAccess: ...
    def store_access(self) -> StoreAccess: ...
    def cache_access(self) -> CacheAccess: ...
    def prometheus(self, name: str) -> MetricsServer: ...
    def alertmanager(self, name: str) -> AlertServer: ...
    def alert_sink(self) -> AlertSink: ...
    def exporter(self, name: str) -> ExporterServer: ...
    def gateway(self, name: str = "") -> HttpGateway:
        """One pod of the gateway; the first if no name is given."""
        ...

    def ingress(self) -> IngressServer: ...
    def service(self, name: str) -> ServiceEndpoint:
        """One pod of a service, or of the gateway."""
        ...

    def endpoint(self, name: str, port: str) -> Endpoint:
        """Where this process reaches the server's port of that name."""
        ...

    def search(self, name: str, search: IdSearch) -> SearchResult:
        """Where a database, a cache or an object store has a journey's ids. It changes nothing."""
        ...

    def storage_hosts(self) -> Mapping[str, str]:
        """``host:port`` in a signed URL → ``host:port`` at which this process reaches the object store."""
        ...

    def secret(self, name: str) -> str:
        """The value of one of the plan's secrets; never written to a history or a report."""
        ...
