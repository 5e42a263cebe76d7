"""Assigns metrics to scrape jobs by the name prefixes that exporters use. Pure functions.

The services' own metrics have no known prefix, so no statement is made about them.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from sim.topology.model import Topology
from sim.topology.promql import Series, alternatives

_OF_TARGET: Mapping[str, str] = {
    "rabbitmq_": "broker",
    "erlang_": "broker",
    "mysql_": "databases",
    "minio_": "object-store",
    "node_": "node",
    "kube_": "kube-state-metrics",
    "container_": "kubelet",
    "traefik_": "ingress",
    "certificate_renewal_": "certificates",
    "prometheus_": "prometheus",
    "alertmanager_": "alertmanager",
}
# Well-known metrics for which a topology cannot have a scrape job.
_OF_OTHERS: Mapping[str, str] = {
    "redis_": "redis_exporter",
    "pg_": "postgres_exporter",
    "mongodb_": "mongodb_exporter",
    "memcached_": "memcached_exporter",
    "elasticsearch_": "elasticsearch_exporter",
    "kafka_": "kafka_exporter",
    "nginx_": "the nginx exporter",
    "haproxy_": "HAProxy",
    "probe_": "blackbox_exporter",
    "kubelet_": "the kubelet",
    "apiserver_": "Kubernetes' API server",
    "argocd_": "Argo CD",
    "certmanager_": "cert-manager",
}


def target_of(metric: str) -> str:
    """The target type (``ScrapeJob.target``) that exports this metric; empty if the name does not tell."""
    return next((target for prefix, target in _OF_TARGET.items() if metric.startswith(prefix)), "")


def nobody_gives(topology: Topology, series: Series) -> str:
    """Why no scrape job of the topology can provide this series; empty if one may."""
    jobs = topology.monitoring.prometheus.scrape_jobs
    if series.job and series.job not in {job.name for job in jobs}:
        return f"no scrape job is called {series.job}"
    owner = next((name for prefix, name in _OF_OTHERS.items() if series.metric.startswith(prefix)), "")
    if owner:
        return f"{owner} exports it, and is not scraped"
    target = target_of(series.metric)
    if target and target not in {job.target for job in jobs}:
        return f"no scrape job has the target {target}"
    return ""


def spelled(lacking: Sequence[Series], why: str = "") -> str:
    """The message text: ``no target exports a, b (because …)``."""
    return f"no target exports {', '.join(map(str, lacking))}{f' ({why})' if why else ''}"


def never_firing(topology: Topology) -> Iterator[tuple[int, str]]:
    """Each rule that can never fire: its index, and the series that are missing."""
    for index, rule in enumerate(topology.monitoring.prometheus.rules):
        lacking = [[series for series in way if nobody_gives(topology, series)] for way in alternatives(rule.expr)]
        if lacking and all(lacking):
            yield index, spelled(lacking[0], nobody_gives(topology, lacking[0][0]))
