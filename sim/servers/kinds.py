"""The kinds of servers, one folder each: how they are planned, what they need, and where their other parts are.

Planning imports this table, so a part that needs a driver is given by name and imported when first used.
"""

from __future__ import annotations

from collections.abc import Container, Mapping

from sim.servers.acme_server.plan import plan_acme_server
from sim.servers.alert_sink.plan import plan_alert_sink
from sim.servers.alertmanager.plan import plan_alertmanagers
from sim.servers.certificate_monitor.plan import plan_certificate_monitor
from sim.servers.exporters.plan import plan_mysql_exporter, plan_node_exporter
from sim.servers.fail2ban.plan import READY as FAIL2BAN_READY
from sim.servers.fail2ban.plan import plan_fail2ban
from sim.servers.fail2ban.terminal import terminal as fail2ban_terminal
from sim.servers.gateway.variables import variables as gateway_variables
from sim.servers.jaeger.plan import plan_jaeger
from sim.servers.kind import ExecReadiness, HttpReadiness, Kind, Part
from sim.servers.kube_state_metrics.plan import plan_kube_state_metrics
from sim.servers.log_agent.plan import HEALTH, plan_log_agent
from sim.servers.mysql.plan import plan_mysql
from sim.servers.mysql.terminal import terminal as mysql_terminal
from sim.servers.mysql.variables import variables as mysql_variables
from sim.servers.mysql_cluster.plan import plan_nodes, plan_router
from sim.servers.mysql_cluster.policies import router_policies
from sim.servers.mysql_cluster.variables import node_variables, router_variables
from sim.servers.object_store.plan import plan_object_store
from sim.servers.object_store.variables import variables as object_store_variables
from sim.servers.object_store_cluster.plan import plan_object_store_cluster
from sim.servers.object_store_cluster.policies import store_cluster_policies
from sim.servers.object_store_cluster.variables import variables as object_store_cluster_variables
from sim.servers.prometheus.plan import plan_prometheuses
from sim.servers.rabbitmq.plan import HUNG_IMPORT, plan_rabbitmq
from sim.servers.rabbitmq.variables import variables as rabbitmq_variables
from sim.servers.redis.plan import plan_redis
from sim.servers.redis.terminal import terminal as redis_terminal
from sim.servers.redis.variables import variables as redis_variables
from sim.servers.redis_cluster.plan import plan_redis_cluster
from sim.servers.redis_cluster.policies import cluster_policies
from sim.servers.redis_cluster.terminal import terminal as redis_cluster_terminal
from sim.servers.redis_cluster.variables import variables as redis_cluster_variables
from sim.servers.service.plan import COMPONENT, plan_gateway, plan_services
from sim.servers.traefik.plan import PING_PATH, plan_traefik
from sim.servers.traefik.variables import variables as traefik_variables
from sim.servers.vault.plan import HEALTH as VAULT_HEALTH
from sim.servers.vault.plan import plan_vault
from sim.servers.vault.terminal import terminal as vault_terminal
from sim.servers.vault.variables import variables as vault_variables
from sim.topology.model import EnvironmentName, Topology
from sim.topology.plan.model import Plan, ServerKind, ServerSpec
from sim.topology.policy.objects import NetworkPolicy

_MIB = 2**20

KINDS: Mapping[ServerKind, Kind] = {
    "rabbitmq": Kind(
        plan=plan_rabbitmq,
        image="rabbitmq",
        memory_bytes=160 * _MIB,
        readiness=Part("sim.servers.rabbitmq.readiness:login_probe"),
        client=Part("sim.servers.rabbitmq.connect:client"),
        keeps_client=True,
        access=Part("sim.servers.rabbitmq.connect:access"),
        settings=Part("sim.servers.rabbitmq.connect:settings"),
        wait_for_cluster=Part("sim.servers.rabbitmq.readiness:wait_for_cluster"),
        hung_start=HUNG_IMPORT,
        variables=rabbitmq_variables,
        data=Part("sim.servers.rabbitmq.data:BrokerPart"),
        cluster_name="the broker",
        fake_metrics=Part("sim.servers.rabbitmq.fake.cluster:page"),
        rotator=Part("sim.servers.rabbitmq.rotation:RabbitRotator"),
        workload="StatefulSet",
        web_page=("management", "/"),
    ),
    "mysql": Kind(
        plan=plan_mysql,
        image="mysql",
        memory_bytes=260 * _MIB,
        readiness=Part("sim.servers.mysql.readiness:login_probe"),
        client=Part("sim.servers.mysql.connect:client"),
        access=Part("sim.servers.mysql.connect:access"),
        settings=Part("sim.servers.mysql.connect:settings"),
        variables=mysql_variables,
        terminal=mysql_terminal,
        data=Part("sim.servers.mysql.data:DatabasePart"),
        rotator=Part("sim.servers.mysql.rotation:MySqlRotator"),
        runs_as=(999, 999),
    ),
    "object-store": Kind(
        plan=plan_object_store,
        image="object-store",
        memory_bytes=120 * _MIB,
        readiness=Part("sim.servers.object_store.readiness:login_probe"),
        client=Part("sim.servers.object_store.connect:client"),
        access=Part("sim.servers.object_store.connect:access"),
        set_up=Part("sim.servers.object_store.connect:set_up"),
        variables=object_store_variables,
        console=("minio", "console"),
        data=Part("sim.servers.object_store.data:ObjectsPart"),
        fake_metrics=Part("sim.servers.fake.scrape:process_page"),
        rotator=Part("sim.servers.object_store.rotation:S3Rotator"),
    ),
    "redis": Kind(
        plan=plan_redis,
        image="redis",
        memory_bytes=16 * _MIB,
        readiness=Part("sim.servers.redis.readiness:login_probe"),
        client=Part("sim.servers.redis.connect:client"),
        access=Part("sim.servers.redis.connect:access"),
        settings=Part("sim.servers.redis.connect:settings"),
        variables=redis_variables,
        terminal=redis_terminal,
        data=Part("sim.servers.redis.data:CachePart"),
        rotator=Part("sim.servers.redis.rotation:RedisRotator"),
        runs_as=(999, 1000),
    ),
    "alert-sink": Kind(
        plan=plan_alert_sink,
        image="alert-sink",
        memory_bytes=32 * _MIB,
        readiness=HttpReadiness("http", "/deliveries"),
        client=Part("sim.servers.alert_sink.connect:client"),
        fake_metrics=Part("sim.servers.alert_sink.fake:page"),
        own_software="alert-sink",
    ),
    "alertmanager": Kind(
        plan=plan_alertmanagers,
        image="alertmanager",
        memory_bytes=32 * _MIB,
        readiness=HttpReadiness("http", "/-/ready"),
        client=Part("sim.servers.alertmanager.connect:client"),
        settings=Part("sim.servers.alertmanager.connect:settings"),
        console=("alertmanager", "http"),
        fake_metrics=Part("sim.servers.alertmanager.fake:page"),
        workload="StatefulSet",
    ),
    "node-exporter": Kind(
        plan=plan_node_exporter,
        image="node-exporter",
        memory_bytes=16 * _MIB,
        readiness=HttpReadiness("metrics", "/"),
        client=Part("sim.servers.exporters.connect:client"),
        fake_metrics=Part("sim.servers.exporters.fake:node_page"),
        workload="DaemonSet",
    ),
    "mysql-exporter": Kind(
        plan=plan_mysql_exporter,
        image="mysql-exporter",
        memory_bytes=16 * _MIB,
        readiness=HttpReadiness("metrics", "/"),
        client=Part("sim.servers.exporters.connect:client"),
        fake_metrics=Part("sim.servers.exporters.fake:mysql_page"),
    ),
    "prometheus": Kind(
        plan=plan_prometheuses,
        image="prometheus",
        memory_bytes=80 * _MIB,
        readiness=HttpReadiness("http", "/-/ready"),
        client=Part("sim.servers.prometheus.connect:client"),
        console=("prometheus", "http"),
        fake_metrics=Part("sim.servers.prometheus.fake:page"),
        workload="StatefulSet",
    ),
    "traefik": Kind(
        plan=plan_traefik,
        image="traefik",
        memory_bytes=40 * _MIB,
        readiness=HttpReadiness("metrics", PING_PATH),
        client=Part("sim.servers.traefik.connect:client"),
        variables=traefik_variables,
        fake_metrics=Part("sim.servers.traefik.fake:page"),
        logs_requests=True,
    ),
    "fail2ban": Kind(
        plan=plan_fail2ban,
        image="fail2ban",
        memory_bytes=20 * _MIB,
        readiness=ExecReadiness(FAIL2BAN_READY),
        client=Part("sim.servers.fail2ban.connect:client"),
        settings=Part("sim.servers.fail2ban.connect:settings"),
        fake=Part("sim.servers.fail2ban.fake:FakeFail2Ban"),
        terminal=fail2ban_terminal,
    ),
    "gateway": Kind(
        plan=plan_gateway,
        image=COMPONENT,
        memory_bytes=40 * _MIB,
        readiness=Part("sim.servers.service.readiness:health_probe"),
        client=Part("sim.servers.gateway.connect:client"),
        keeps_client=True,
        variables=gateway_variables,
        fake_metrics=Part("sim.servers.service.fake.clients:page"),
        web_page=("http", "/docs"),
        logs_requests=True,
    ),
    "service": Kind(
        plan=plan_services,
        image=COMPONENT,
        memory_bytes=48 * _MIB,
        readiness=Part("sim.servers.service.readiness:health_probe"),
        client=Part("sim.servers.service.connect:client"),
        fake_metrics=Part("sim.servers.service.fake.clients:page"),
        own_software="sim-service",
        logs_requests=True,
    ),
    "jaeger": Kind(
        plan=plan_jaeger,
        image="jaeger",
        memory_bytes=40 * _MIB,
        readiness=HttpReadiness("http", "/api/services"),
        client=Part("sim.servers.jaeger.connect:client"),
        fake=Part("sim.servers.jaeger.fake:FakeJaeger"),
        console=("jaeger", "http"),
    ),
    "log-agent": Kind(
        plan=plan_log_agent,
        image="log-agent",
        memory_bytes=12 * _MIB,
        readiness=HttpReadiness("http", HEALTH),
        client=Part("sim.servers.log_agent.connect:client"),
        fake=Part("sim.servers.log_agent.fake:FakeLogAgent"),
        own_software="syslog-ng",
        workload="DaemonSet",
    ),
    "vault": Kind(
        plan=plan_vault,
        image="vault",
        memory_bytes=100 * _MIB,
        readiness=HttpReadiness("http", VAULT_HEALTH),
        client=Part("sim.servers.vault.connect:client"),
        fake=Part("sim.servers.vault.fake:client"),
        set_up=Part("sim.servers.vault.connect:set_up"),
        variables=vault_variables,
        terminal=vault_terminal,
        on_request=True,
    ),
    "acme-server": Kind(
        plan=plan_acme_server,
        image="acme-server",
        memory_bytes=16 * _MIB,
        readiness=Part("sim.servers.acme_server.readiness:root_probe"),
        client=Part("sim.servers.acme_server.connect:client"),
        fake=Part("sim.servers.acme_server.fake:FakeAcmeServer"),
        on_request=True,
        own_software="pebble",
    ),
    "certificate-monitor": Kind(
        plan=plan_certificate_monitor,
        image="alert-sink",
        memory_bytes=16 * _MIB,
        readiness=HttpReadiness("metrics", "/"),
        client=Part("sim.servers.exporters.connect:client"),
        on_request=True,
        fake_metrics=Part("sim.servers.certificate_monitor.fake:page"),
    ),
    "kube-state-metrics": Kind(
        plan=plan_kube_state_metrics,
        image="kube-state-metrics",
        memory_bytes=32 * _MIB,
        readiness=HttpReadiness("metrics", "/healthz"),
        client=Part("sim.servers.exporters.connect:client"),
        on_request=True,
        fake_metrics=Part("sim.servers.kube_state_metrics.fake:page"),
    ),
    "redis-cluster": Kind(
        plan=plan_redis_cluster,
        image="redis",
        memory_bytes=16 * _MIB,
        readiness=Part("sim.servers.redis.readiness:login_probe"),
        client=Part("sim.servers.redis_cluster.connect:client"),
        fake=Part("sim.servers.redis_cluster.fake:FakeRedisCluster"),
        wait_for_cluster=Part("sim.servers.redis_cluster.connect:wait_for_cluster"),
        cluster_variables=redis_cluster_variables,
        terminal=redis_cluster_terminal,
        policies=cluster_policies,
        on_request=True,
        data=Part("sim.servers.redis_cluster.data:CacheClusterPart"),
        cluster_name="the cache cluster",
        workload="StatefulSet",
    ),
    "mysql-cluster": Kind(
        plan=plan_nodes,
        image="mysql",
        memory_bytes=500 * _MIB,
        readiness=Part("sim.servers.mysql_cluster.readiness:node_probe"),
        client=Part("sim.servers.mysql.connect:client"),
        set_up=Part("sim.servers.mysql_cluster.connect:set_up"),
        variables=node_variables,
        terminal=mysql_terminal,
        on_request=True,
        workload="StatefulSet",
    ),
    "mysql-router": Kind(
        plan=plan_router,
        image="mysql-router",
        memory_bytes=16 * _MIB,
        readiness=Part("sim.servers.mysql.readiness:login_probe"),
        client=Part("sim.servers.mysql_cluster.connect:client"),
        fake=Part("sim.servers.mysql_cluster.fake:FakeSqlCluster"),
        variables=router_variables,
        policies=router_policies,
        data=Part("sim.servers.mysql_cluster.data:ClusterPart"),
        on_request=True,
        own_software="mysql-router",
    ),
    "object-store-cluster": Kind(
        plan=plan_object_store_cluster,
        image="object-store-cluster",
        memory_bytes=120 * _MIB,
        readiness=Part("sim.servers.object_store.readiness:login_probe"),
        client=Part("sim.servers.object_store_cluster.connect:client"),
        fake=Part("sim.servers.object_store_cluster.fake:FakeStoreNode"),
        set_up=Part("sim.servers.object_store_cluster.connect:set_up"),
        wait_for_cluster=Part("sim.servers.object_store_cluster.connect:wait_for_cluster"),
        cluster_variables=object_store_cluster_variables,
        on_request=True,
        policies=store_cluster_policies,
        optional_image=True,
        data=Part("sim.servers.object_store_cluster.data:StoreClusterPart"),
        cluster_name="the store cluster",
        workload="StatefulSet",
    ),
}
"""In the order in which pods get their addresses."""

TRACED_KINDS = frozenset(kind for kind, row in KINDS.items() if row.logs_requests)
OWN_SOFTWARE: Mapping[str, str] = {
    **{row.image: row.own_software for row in KINDS.values() if row.own_software},
    "pause": "pause",
    "network-tools": "nftables",
}
"""Component → software, for each image that the topology does not name."""


def components(plan: Plan, kind: ServerKind) -> Mapping[str, ServerSpec]:
    """Name → each server of that kind; a cluster counts once, by its first node."""
    servers, cluster = plan.of_kind(kind), KINDS[kind].cluster_name
    return {cluster: servers[0]} if cluster and servers else {server.name: server for server in servers}


def added_policies(topology: Topology, environment: EnvironmentName, pods: Container[str]) -> tuple[NetworkPolicy, ...]:
    """The network policies that a stack with these pods needs beyond the documented ones."""
    return tuple(one for row in KINDS.values() if row.policies for one in row.policies(topology, environment, pods))
