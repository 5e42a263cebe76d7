"""Prometheus, Alertmanager and the exporters (section 9): scrape jobs, alert rules and notification routes."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from sim.topology.fields import MAX_REPLICAS, DnsLabel, DurationS, Frozen, MemoryBytes, Port, Resources, Section


class ScrapeJob(Frozen):
    """A Prometheus scrape job. In the rendered manifests it is a ServiceMonitor, or a Probe for the databases."""

    name: str = Field(description="The label `job` of its series, to which alert expressions refer.")
    target: Literal[
        "microservices",
        "broker",
        "databases",
        "object-store",
        "node",
        "kube-state-metrics",
        "kubelet",
        "ingress",
        "certificates",
        "prometheus",
        "alertmanager",
    ] = Field(
        description="What it scrapes; sim generates the addresses. `microservices` includes the gateway, and"
        " `databases` are scraped through the MySQL exporter."
    )
    port: Port = Field(
        description="The port on which the target serves metrics. It must match the target's own port in this file."
    )
    path: str = Field(description="The HTTP path from which the metrics are read.")
    interval_s: DurationS = Field(alias="interval", description="The time between two scrapes.")
    section: Section = ""


class AlertRule(Frozen):
    """A Prometheus alerting rule."""

    name: str = Field(description="The unique name of the alert, which becomes its label `alertname`.")
    severity: Literal["critical", "warning", "info"] = Field(
        description="The label by which Alertmanager routes it. One of the `routes` must have this severity."
    )
    expr: str = Field(
        description="The PromQL condition. sim rejects invalid syntax, and warns if no scrape job provides its metrics."
    )
    for_s: DurationS = Field(
        alias="for", description="How long the condition must hold before the alert fires; `0s` fires at once."
    )
    summary: str = Field(description="The annotation `summary`, which notifications and reports show.")
    runbook: str = Field(
        default="", description="The annotation `runbook_url`: a URL or path at which to read what to do."
    )
    section: Section = ""


class AlertRoute(Frozen):
    """Where Alertmanager sends the alerts of one severity."""

    severity: Literal["critical", "warning", "info"] = Field(
        description="The alerts that take this route. Each severity may have only one route."
    )
    receiver: str = Field(description="The unique name of the Alertmanager receiver.")
    channels: tuple[Literal["email", "slack", "webhook"], ...] = Field(
        description="How the receiver is notified. A local stack captures the notifications (`sim alerts`); the"
        " rendered manifests read the addresses from your secret store."
    )


class Prometheus(Frozen):
    """The Prometheus servers."""

    name: DnsLabel = Field(description="The name of its Prometheus object and its Service.")
    image: str = Field(
        description="The Prometheus image. If it is not available, sim runs its own build and reports that."
    )
    port: Port = Field(description="The port of its HTTP API and web UI.")
    replicas: int = Field(
        ge=1, le=MAX_REPLICAS, description="The number of servers. Each scrapes all targets independently."
    )
    retention_s: DurationS = Field(alias="retention", description="How long samples are kept.")
    storage_bytes: MemoryBytes = Field(
        alias="storage", description="The size of each server's PersistentVolumeClaim in the rendered manifests."
    )
    resources: Resources = Field(description="The requests and limits of each server.")
    scrape_jobs: tuple[ScrapeJob, ...] = Field(
        alias="scrapeJobs", description="The targets from which it collects metrics."
    )
    rules: tuple[AlertRule, ...] = Field(description="The alerting rules that it evaluates.")
    section: Section = ""


class Alertmanager(Frozen):
    """The Alertmanager cluster."""

    name: DnsLabel = Field(description="The name of its Alertmanager object and its Service.")
    image: str = Field(
        description="The Alertmanager image. If it is not available, sim runs its own build and reports that."
    )
    port: Port = Field(description="The port of its HTTP API and web UI.")
    replicas: int = Field(
        ge=1, le=MAX_REPLICAS, description="The number of servers. They form a cluster that deduplicates notifications."
    )
    retention_s: DurationS = Field(
        alias="retention", description="How long expired silences and the notification log are kept."
    )
    storage_bytes: MemoryBytes = Field(
        alias="storage", description="The size of each server's PersistentVolumeClaim in the rendered manifests."
    )
    resources: Resources = Field(default=Resources(), description="The requests and limits of each server.")
    routes: tuple[AlertRoute, ...] = Field(
        description="One route for each severity. The last one also receives the alerts that match no route."
    )
    section: Section = ""


class Exporter(Frozen):
    """A Prometheus exporter."""

    name: DnsLabel = Field(description="The name of its workload and its Service.")
    image: str = Field(
        description="The exporter's image. If it is not available, sim runs its own build or a stand-in, and reports"
        " that."
    )
    port: Port = Field(description="The port on which it serves metrics. Its scrape job must have the same one.")
    resources: Resources = Field(default=Resources(), description="The requests and limits of its container.")
    section: Section = ""


class Monitoring(Frozen):
    """Metrics and alerts."""

    namespace: DnsLabel = Field(description="The namespace of all monitoring servers, one of `namespaces`.")
    prometheus: Prometheus = Field(description="The servers that scrape the metrics and evaluate the alerting rules.")
    alertmanager: Alertmanager = Field(description="The servers that route alerts to their receivers.")
    node_exporter: Exporter = Field(
        alias="nodeExporter",
        description="Provides the machine's CPU, memory and disk metrics. It is rendered as a DaemonSet.",
    )
    mysql_exporter: Exporter = Field(
        alias="mysqlExporter", description="The one exporter through which all MySQL servers are scraped."
    )
    kube_state_metrics: Exporter | None = Field(
        default=None,
        alias="kubeStateMetrics",
        description="Provides metrics about pods, such as their restarts. It runs with `sim up --with"
        " kube-state-metrics` and for the scenarios that need it; it is not rendered.",
    )
