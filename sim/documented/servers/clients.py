"""The typed clients of one running stack."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, cast

from sim.clock import Clock, SystemClock
from sim.documented.servers.connector import Connector
from sim.documented.servers.exporters import connect as metrics
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.live import live_of
from sim.documented.servers.mysql.backup.dumping import MySqlDumpClient
from sim.documented.servers.mysql_cluster.dumping import ClusterDumpClient
from sim.documented.servers.mysql_cluster.plan import APP as MYSQL_CLUSTER
from sim.documented.servers.mysql_cluster.plan import ROUTER as MYSQL_ROUTER
from sim.documented.servers.service import connect as service
from sim.servers.endpoint import Endpoint, EndpointLookup, Exec, ExecStream, LocalSocket
from sim.servers.settings import ServerSettings
from sim.topology.plan.model import Plan, ServerKind, ServerSpec

if TYPE_CHECKING:
    from sim.documented.servers.alert_sink.client import SinkServer
    from sim.documented.servers.alertmanager.client import AlertmanagerServer
    from sim.documented.servers.exporters.client import MetricsExporter
    from sim.documented.servers.gateway.client import GatewayClient, ServiceClient
    from sim.documented.servers.mysql.access import MySqlAccess
    from sim.documented.servers.object_store.access import S3Access
    from sim.documented.servers.prometheus.client import PrometheusServer
    from sim.documented.servers.rabbitmq.access import RabbitAccess
    from sim.documented.servers.rabbitmq.client import RabbitCluster
    from sim.documented.servers.redis.access import RedisAccess
    from sim.documented.servers.traefik.client import TraefikServer
    from sim.servers.discovered.usage import IdSearch, SearchResult
    from sim.servers.mysql.client import MySqlServer
    from sim.servers.object_store.client import S3Server
    from sim.servers.redis.client import RedisServer


class LiveServers:
    """Implements :class:`sim.servers.protocol.Servers` for real servers. Creating one opens no connection."""

    modelled = False

    def __init__(
        self,
        plan: Plan,
        endpoint: EndpointLookup,
        secrets: Mapping[str, str],
        execute: Exec,
        stream: ExecStream,
        *,
        clock: Clock | None = None,
        local_socket: LocalSocket = lambda *_: None,
    ) -> None:
        self._plan = plan
        self.connector = Connector(plan, endpoint, secrets, execute, stream, clock or SystemClock(), local_socket)
        self._kept: dict[str, Any] = {}

    def client(self, name: str) -> Any:
        """The client that the server's kind has in :data:`sim.documented.servers.kinds.KINDS`."""
        server = self._plan.server(name)
        live = live_of(KINDS[server.kind])
        if name in self._kept:
            return self._kept[name]
        client = live.client(self.connector, server)
        if live.keeps_client:
            self._kept[name] = client
        return client

    def sql(self, name: str) -> MySqlServer:
        return cast("MySqlServer", self.client(self._named(name, "mysql").name))

    def dump_client(self, name: str) -> MySqlDumpClient:
        if name == MYSQL_CLUSTER:
            return ClusterDumpClient(self.client(MYSQL_ROUTER), self.connector)
        server = self._named(name, "mysql")
        password = self.connector.secret(server, "root_password_secret")
        return MySqlDumpClient(name, password, self.connector.execute, self.connector.stream)

    def broker(self) -> RabbitCluster:
        return cast("RabbitCluster", self.client(self._first("rabbitmq").name))

    def object_store(self) -> S3Server:
        return cast("S3Server", self.client(self._first("object-store").name))

    def cache(self) -> RedisServer:
        return cast("RedisServer", self.client(self._first("redis").name))

    def sql_access(self, name: str) -> MySqlAccess:
        return cast("MySqlAccess", self._access(self._named(name, "mysql")))

    def broker_access(self) -> RabbitAccess:
        return cast("RabbitAccess", self._access(self._first("rabbitmq")))

    def store_access(self) -> S3Access:
        return cast("S3Access", self._access(self._first("object-store")))

    def cache_access(self) -> RedisAccess:
        return cast("RedisAccess", self._access(self._first("redis")))

    def settings(self, name: str) -> ServerSettings | None:
        """The settings of a server, or of the cluster it belongs to; None for a kind without changeable settings."""
        server = self._plan.server(name)
        settings = live_of(KINDS[server.kind]).settings
        return settings(self.connector, server) if settings else None

    def prometheus(self, name: str) -> PrometheusServer:
        return cast("PrometheusServer", self.client(self._named(name, "prometheus").name))

    def alertmanager(self, name: str) -> AlertmanagerServer:
        return cast("AlertmanagerServer", self.client(self._named(name, "alertmanager").name))

    def alert_sink(self) -> SinkServer:
        return cast("SinkServer", self.client(self._first("alert-sink").name))

    def exporter(self, name: str) -> MetricsExporter:
        """Any server of the plan with a ``metrics`` port."""
        return metrics.client(self.connector, self._plan.server(name))

    def gateway(self, name: str = "") -> GatewayClient:
        chosen = self._named(name, "gateway") if name else self._first("gateway")
        return cast("GatewayClient", self.client(chosen.name))

    def ingress(self) -> TraefikServer:
        return cast("TraefikServer", self.client(self._first("traefik").name))

    def service(self, name: str) -> ServiceClient:
        server = self._plan.server(name)
        if server.kind not in {"gateway", "service"}:
            raise KeyError(f"{name} is a {server.kind}, neither a service nor the gateway")
        return service.client(self.connector, server)

    def endpoint(self, name: str, port: str) -> Endpoint:
        return self.connector.endpoint(name, port)

    def search(self, name: str, search: IdSearch) -> SearchResult:
        server = self._plan.server(name)
        search_in = live_of(KINDS[server.kind]).search
        if search_in is None:
            raise KeyError(f"{name} is a {server.kind}, which cannot be searched")
        return search_in(self.connector, server, search)

    def storage_hosts(self) -> Mapping[str, str]:
        found: dict[str, str] = {}
        for store in self._plan.of_kind("object-store"):
            port = store.port("s3")
            reached = str(self.connector.endpoint(store.name, port.name))
            found |= {f"{host}:{port.number}": reached for host in (store.name, store.address, *store.aliases)}
        return found

    def secret(self, name: str) -> str:
        return self.connector.secrets[name]

    def _access(self, server: ServerSpec) -> Any:
        """The client that tries what any credentials may do; raises KeyError for a kind without one."""
        access = live_of(KINDS[server.kind]).access
        if access is None:
            raise KeyError(f"{server.name} is a {server.kind}, which has no access checks")
        return access(self.connector, server)

    def _named(self, name: str, kind: ServerKind) -> ServerSpec:
        server = self._plan.server(name)
        if server.kind != kind:
            raise KeyError(f"{name} is a {server.kind}, not a {kind}")
        return server

    def _first(self, kind: ServerKind) -> ServerSpec:
        servers = self._plan.of_kind(kind)
        if not servers:
            raise KeyError(f"no {kind} in this plan")
        return servers[0]
