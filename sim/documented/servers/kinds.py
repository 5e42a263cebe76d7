"""The table of the kinds of servers that a topology can have. Importing it loads no driver and no planning."""

from __future__ import annotations

from collections.abc import Mapping

from sim.documented.servers.acme_server.kind import ACME_SERVER
from sim.documented.servers.alert_sink.kind import ALERT_SINK
from sim.documented.servers.alertmanager.kind import ALERTMANAGER
from sim.documented.servers.certificate_monitor.kind import CERTIFICATE_MONITOR
from sim.documented.servers.exporters.kind import MYSQL_EXPORTER, NODE_EXPORTER
from sim.documented.servers.fail2ban.kind import FAIL2BAN
from sim.documented.servers.gateway.kind import GATEWAY
from sim.documented.servers.jaeger.kind import JAEGER
from sim.documented.servers.kind import Kind
from sim.documented.servers.kube_state_metrics.kind import KUBE_STATE_METRICS
from sim.documented.servers.log_agent.kind import LOG_AGENT
from sim.documented.servers.mysql.kind import MYSQL
from sim.documented.servers.mysql_cluster.kind import MYSQL_CLUSTER
from sim.documented.servers.mysql_router.kind import MYSQL_ROUTER
from sim.documented.servers.object_store.kind import OBJECT_STORE
from sim.documented.servers.object_store_cluster.kind import OBJECT_STORE_CLUSTER
from sim.documented.servers.prometheus.kind import PROMETHEUS
from sim.documented.servers.rabbitmq.kind import RABBITMQ
from sim.documented.servers.redis.kind import REDIS
from sim.documented.servers.redis_cluster.kind import REDIS_CLUSTER
from sim.documented.servers.service.kind import SERVICE
from sim.documented.servers.traefik.kind import TRAEFIK
from sim.documented.servers.vault.kind import VAULT
from sim.topology.plan.model import Plan, ServerKind, ServerSpec

_TABLE = (
    RABBITMQ,
    MYSQL,
    OBJECT_STORE,
    REDIS,
    ALERT_SINK,
    ALERTMANAGER,
    NODE_EXPORTER,
    MYSQL_EXPORTER,
    PROMETHEUS,
    TRAEFIK,
    FAIL2BAN,
    GATEWAY,
    SERVICE,
    JAEGER,
    LOG_AGENT,
    VAULT,
    ACME_SERVER,
    CERTIFICATE_MONITOR,
    KUBE_STATE_METRICS,
    REDIS_CLUSTER,
    MYSQL_CLUSTER,
    MYSQL_ROUTER,
    OBJECT_STORE_CLUSTER,
)
KINDS: Mapping[ServerKind, Kind] = {kind.name: kind for kind in _TABLE}
"""In the order in which pods get their addresses."""

POD_OF_SIDECAR = {kind.name: kind.sidecar_of for kind in _TABLE if kind.sidecar_of}
TRACED_KINDS = frozenset(kind for kind, row in KINDS.items() if row.logs_requests)
TRACE_STORES = frozenset(kind for kind, row in KINDS.items() if row.stores_traces)
OWN_SOFTWARE: Mapping[str, str] = {
    **{row.image: row.own_software for row in KINDS.values() if row.own_software},
    "pause": "pause",
    "network-tools": "nftables",
}
"""Component → software, for each image that the topology does not name."""


def kinds_in(plan: Plan) -> tuple[Kind, ...]:
    """The kinds of which the plan has a server, in the table's order."""
    return tuple(kind for kind in KINDS.values() if plan.of_kind(kind.name))


def trace_stores(plan: Plan) -> tuple[ServerSpec, ...]:
    return tuple(server for server in plan.servers if server.kind in TRACE_STORES)


def components(plan: Plan, kind: ServerKind) -> Mapping[str, ServerSpec]:
    """Name → each server of that kind; a cluster counts once, by its first node."""
    servers, cluster = plan.of_kind(kind), KINDS[kind].cluster_name
    return {cluster: servers[0]} if cluster and servers else {server.name: server for server in servers}
