"""What a cluster has beside Prometheus: service discovery, dashboards, traces and logs (section 9)."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from sim.topology.fields import (
    MAX_REPLICAS,
    DnsLabel,
    DurationS,
    Frozen,
    MemoryBytes,
    Port,
    Resources,
    Section,
)


class ServiceMonitor(Frozen):
    """The rendered ServiceMonitor for the gateway and the services. A local stack uses ``scrapeJobs`` instead."""

    name: DnsLabel = Field(description="The name of the ServiceMonitor object.")
    selector: dict[str, str] = Field(
        description="The labels by which it selects Services. The rendered Services get these labels."
    )
    port_name: str = Field(
        alias="portName", description="The name of the Service port to scrape. The rendered Services call it `metrics`."
    )
    path: str = Field(description="The HTTP path from which the metrics are read.")
    interval_s: DurationS = Field(alias="interval", description="The time between two scrapes.")
    section: Section = ""


class Grafana(Frozen):
    """The Grafana that your cluster provides. sim neither starts nor renders it."""

    name: DnsLabel = Field(description="Documentation only, but no other server may have this name.")
    port: Port = Field(description="Documentation only: the port of its web UI.")
    replicas: int = Field(ge=1, le=MAX_REPLICAS, description="Documentation only: the number of its pods.")
    storage_bytes: MemoryBytes = Field(alias="storage", description="Documentation only: the size of its volume.")
    resources: Resources = Field(description="Documentation only: its requests and limits.")
    data_sources: tuple[str, ...] = Field(
        alias="dataSources", description="Documentation only: the servers that it queries."
    )
    dashboards: tuple[str, ...] = Field(
        description="Documentation only: the rendered dashboards are always the same five."
    )
    section: Section = ""


class Jaeger(Frozen):
    """The Jaeger that your cluster provides."""

    name: DnsLabel = Field(
        description="Its label `app.kubernetes.io/name`, which the NetworkPolicies select unless `servers` has a"
        " `jaeger`."
    )
    spans: tuple[str, ...] = Field(description="Documentation only: what is traced.")
    section: Section = ""


class FluentBit(Frozen):
    """The Fluent Bit that your cluster provides."""

    name: DnsLabel = Field(
        description="Its label `app.kubernetes.io/name`, which the NetworkPolicies select unless `servers` has a"
        " `log-agent`."
    )
    kind: Literal["DaemonSet"] = Field(description="Documentation only: the kind of its workload.")
    sources: tuple[str, ...] = Field(description="Documentation only: the logs that it collects.")
    sink: str = Field(description="Documentation only, but it must be the name of a server: where the logs are sent.")
    section: Section = ""


class Observability(Frozen):
    """Service discovery, dashboards, traces and logs in a cluster."""

    service_monitor: ServiceMonitor | None = Field(
        default=None,
        alias="serviceMonitor",
        description="How Prometheus finds the gateway and the services. Default: as the scrape job with the target"
        " `microservices` says.",
    )
    grafana: Grafana | None = Field(
        default=None, description="If it is set, sim's Grafana dashboards are rendered as ConfigMaps."
    )
    jaeger: Jaeger | None = Field(
        default=None, description="The `jaeger` of network rules. To run one in a local stack, add it to `servers`."
    )
    fluentbit: FluentBit | None = Field(
        default=None,
        alias="fluentBit",
        description="The `fluentbit` of network rules. To collect logs in a local stack, add `log-agent` to `servers`.",
    )
