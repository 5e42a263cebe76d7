"""The scenarios that test each promise of the document, by name pattern.

A topology that gives a promise up fails every run that selects one of them.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from fnmatch import fnmatchcase

from sim.scenario import Scenario

_OF_THE_BROKER = (
    *("conformance/broker-*", "failover/broker-*", "failover/consumer-*", "failover/shop-broker-*"),
    *("failover/game-day", "throughput/broker-loss", "platform/service-trouble"),
)
_OF_THE_BUCKETS = (
    *("conformance/object-store-*", "isolation/buckets-*", "isolation/customers", "as-written/private-attachments"),
    *("platform/sav", "platform/products", "platform/newsletters"),
)
_OF_THE_POLICIES = (
    *("isolation/*edges*", "isolation/*-under-policies", "isolation/mutations-network", "isolation/scraping"),
    *("isolation/gateway-and-services", "isolation/own-database-only", "isolation/broker-ports"),
    *("isolation/into-the-gateway", "edge/gateway-from-traefik-only", "kubernetes/network-policies"),
    *("as-written/*-access", "as-written/gateway-to-broker", "as-written/store-isolation"),
    *("as-written/policy-namespace", "as-written/peer-discovery"),
)
_OF_THE_ALERTS = (
    *("conformance/prometheus-alert-rules", "alerts/*", "failover/database-alert", "observability/board*"),
    *("observability/state-crash-loop", "edge/certificate-expired", "edge/certificate-revoked"),
)
_ALL_SERVERS = "conformance/servers-running"
_OF_THE_OVERLAYS = "kubernetes/manifests"

TESTED_BY: Mapping[str, tuple[str, ...]] = {
    "environments.*": (_ALL_SERVERS, _OF_THE_OVERLAYS),
    "environments.*.replicas": ("platform/replicas", "kubernetes/*-rollout", "kubernetes/rolling-update"),
    "environments.*.storage": ("failover/*-power-loss", "kubernetes/backups"),
    "environments.*.autoscaling": ("kubernetes/autoscaler", "throughput/autoscaling-live"),
    "environments.*.podSecurity": ("kubernetes/pod-security",),
    "ingress*": ("edge/*", "kubernetes/cert-manager"),
    "gateway.*": ("contract/api-gateway", "platform/gateway-errors"),
    "gateway.serviceType": ("isolation/into-the-gateway", "edge/gateway-from-traefik-only"),
    "gateway.objectives*": ("throughput/*",),
    "*.tracing": ("observability/tracing-*",),
    "services.*": (_ALL_SERVERS,),
    "services.*.dependsOn": _OF_THE_POLICIES,
    "services.*.bucket": _OF_THE_BUCKETS,
    "services.*.cacheUse": ("isolation/cache-*", "secrets/rotation-*"),
    "database*": (_ALL_SERVERS, "conformance/databases-*", "isolation/databases", "failover/mysql-*"),
    "broker.*": _OF_THE_BROKER,
    "broker.replicas": (_ALL_SERVERS, "failover/zone-loss", "failover/drain-budget"),
    "objectStore.*": _OF_THE_BUCKETS,
    "cache*": ("conformance/cache-*", "failover/*cache*", "failover/game-day", "as-written/redis-persistence"),
    "monitoring.prometheus.r[!u]*": ("conformance/prometheus-*", "failover/monitoring-replicas"),
    "monitoring.prometheus.scrapeJobs": ("conformance/prometheus-*", "kubernetes/monitoring", "edge/certificate-*"),
    "monitoring.prometheus.rules.*": _OF_THE_ALERTS,
    "monitoring.alertmanager.*": ("conformance/alertmanager-*", "failover/monitoring-replicas", "alerts/*"),
    "servers.*": (_ALL_SERVERS,),
    "servers.jaeger": ("as-written/*-access",),
    "servers.log-agent": ("as-written/*-access",),
    "observability.*": ("observability/*", "kubernetes/prometheus-operator"),
    "security.networkPolicies.*": _OF_THE_POLICIES,
    "security.accessControl*": ("kubernetes/roles", "kubernetes/service-accounts", "kubernetes/tokens"),
    "security.podSecurity*": ("kubernetes/pod-security", "kubernetes/admission-rules", "kubernetes/gatekeeper"),
    "security.externalSecrets*": ("secrets/*", "kubernetes/external-secrets"),
    "backups*": (
        *("recovery/*backup*", "recovery/binary-log", "recovery/dropped-table", "recovery/bad-migration"),
        *("recovery/lost-volume", "recovery/one-instant", "kubernetes/backups"),
        *("conformance/databases-binary-log", "as-written/point-in-time-recovery"),
    ),
    "spread.*": ("kubernetes/spread", "*/zone-loss", "kubernetes/node-loss"),
    "autoscaling.*": ("kubernetes/autoscaler", "throughput/autoscaling-live"),
    "disruptionBudgets.*": ("*/drain-*",),
    "gitops.*": ("kubernetes/gitops-*",),
}
"""A pattern of keys in a topology → patterns of scenarios."""

_KEYS_OF_KINDS: Mapping[str, str] = {
    "redis": "cache",
    "traefik": "servers.traefik",
    "fail2ban": "servers.fail2ban",
    "jaeger": "servers.jaeger",
    "log-agent": "servers.log-agent",
    "kube-state-metrics": "monitoring.kubeStateMetrics",
    "node-exporter": "monitoring.nodeExporter",
    "mysql-exporter": "monitoring.mysqlExporter",
}
"""Where a topology can do without a kind of server."""


def with_promises(scenario: Scenario) -> Scenario:
    """The scenario with the promises that it tests, and those of the servers and services that it needs."""
    keys = [key for key, names in TESTED_BY.items() if any(fnmatchcase(scenario.name, name) for name in names)]
    keys += [_KEYS_OF_KINDS[kind] for kind in scenario.needs if kind in _KEYS_OF_KINDS]
    keys += [required.key for required in scenario.requires if required.key]
    return replace(scenario, promises=tuple(dict.fromkeys(keys)))
