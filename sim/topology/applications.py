"""The gateway and the microservices (section 3)."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from sim.topology.cluster import RateLimit
from sim.topology.fields import (
    DnsLabel,
    DurationS,
    Frozen,
    MemoryBytes,
    Port,
    Section,
)
from sim.topology.program import Program, ServiceDrill

ServiceDomain = Literal["core", "business", "support"]


class Objectives(Frozen):
    """The gateway's service level objectives.

    The throughput scenarios and ``sim capacity`` use them, and so does ``sim verify`` where ``sim.toml`` sets none.
    """

    p99_s: DurationS = Field(alias="p99", gt=0, description="The highest acceptable 99th percentile of response times.")
    error_share: float = Field(
        alias="errorShare", gt=0, lt=1, description="The highest acceptable fraction of failed requests: `0.01` is 1 %."
    )


class Tokens(Frozen):
    """The JWTs that the auth service signs and the gateway verifies."""

    issuer: str = Field(description="The `iss` of each access token. Both get it as `JWT_ISSUER`.")
    audience: str = Field(description="The `aud` of each access token. Both get it as `JWT_AUDIENCE`.")
    ttl_s: DurationS = Field(
        alias="ttl", ge=1, description="How long an access token is valid. The auth service gets it as `JWT_TTL_S`."
    )
    refresh_ttl_s: DurationS = Field(
        alias="refreshTtl",
        ge=1,
        description="How long a refresh token is valid. The auth service gets it as `JWT_REFRESH_TTL_S`.",
    )
    section: Section = ""


class Gateway(Program):
    """The API gateway, through which all requests enter the platform."""

    name: DnsLabel = Field(description="The name of its Deployment and its Service.")
    http_port: Port = Field(
        alias="httpPort",
        description="The port on which it serves the API. Services that implement the contract serve their health"
        " checks on the same port, unless they set their own.",
    )
    metrics_port: Port = Field(
        alias="metricsPort", description="The port on which it serves Prometheus metrics. It gets it as `METRICS_PORT`."
    )
    health_path: str = Field(
        default="/health",
        alias="healthPath",
        description="The path of Traefik's health check and of the rendered readiness probe. The services' contract"
        " requires `/health`; outside the contract, use `readiness.httpPath`.",
    )
    metrics_path: str = Field(
        default="/metrics",
        alias="metricsPath",
        description="The path at which a local stack's Prometheus scrapes your own image. A stand-in always uses"
        " `/metrics`.",
    )
    service_type: Literal["ClusterIP"] = Field(
        default="ClusterIP",
        alias="serviceType",
        description="Documentation only: its Service is always of the type `ClusterIP`.",
    )
    tracing: bool = Field(
        default=False,
        description="Whether it sends spans to Jaeger. This also makes it one of the `tracing-users` in network rules.",
    )
    rate_limit: RateLimit = Field(
        alias="rateLimit", description="The limit for each client, above which the gateway answers 429."
    )
    objectives: Objectives = Field(description="The response time and error rate that load tests must meet.")
    request_timeout_s: DurationS = Field(
        alias="requestTimeout", gt=0, description="How long it waits for a service before it answers 504."
    )
    max_in_flight: int = Field(
        alias="maxInFlight",
        ge=1,
        description="How many requests one gateway pod may have pending for one service. Further ones get 503.",
    )
    max_body_bytes: MemoryBytes = Field(
        alias="maxBodySize", ge=1, description="The largest request body that it accepts. A larger one gets 413."
    )
    duties: tuple[str, ...] = Field(default=(), description="Documentation only: what the gateway is responsible for.")
    section: Section = ""


class Service(Program):
    """One microservice. The gateway serves it at ``/api/<key>``, where ``<key>`` is its key in ``services``."""

    name: DnsLabel = Field(description="The name of its Deployment and its Service.")
    domain: ServiceDomain = Field(
        default="business", description="Documentation only: the group of services to which it belongs."
    )
    database: str | None = Field(
        default=None,
        description="Gives it a MySQL server and the `DB_*` variables. The value must be the service's own key, and"
        " `databases` needs an entry with that key.",
    )
    cache_use: str | None = Field(
        default=None,
        alias="cacheUse",
        description="What it keeps in Redis, in your own words. Any text gives it a Redis user and the `REDIS_*`"
        " variables.",
    )
    bucket: str | None = Field(
        default=None,
        description="Gives it this bucket, an access key and the `AWS_*` variables. The bucket's `owner` must be this"
        " service.",
    )
    depends_on: tuple[str, ...] = Field(
        default=(),
        alias="dependsOn",
        description="The keys of the services that it calls. For calls over HTTP, it gets their URLs and"
        " NetworkPolicies that allow the calls. A cycle among services that implement the contract is an error.",
    )
    http_port: Port | None = Field(
        default=None,
        alias="httpPort",
        description="The port on which it serves HTTP. Default: the gateway's if it implements the contract,"
        " otherwise its framework's.",
    )
    base_path: str | None = Field(
        default=None,
        alias="basePath",
        pattern=r"^/[A-Za-z0-9._~/-]*$",
        description="With `transport: http`, the gateway replaces the prefix `/api/<key>` with this path. Default:"
        " the path is unchanged.",
    )
    drill: ServiceDrill | None = Field(
        default=None,
        description="A journey of one write and one read, through the gateway. `journeys` in `sim.toml` can do more.",
    )
    tracing: bool = Field(
        default=False,
        description="Whether it sends spans to Jaeger. This also makes it one of the `tracing-users` in network rules.",
    )
    planned: bool = Field(
        default=False,
        description="Marks a service that is not implemented yet. It is still started and rendered, but `sim verify`"
        " does not require your manifests to have it.",
    )
    job: str = Field(
        default="", description="Documentation only: what the service does. Reports and the contract page show it."
    )
    metrics_port: Port = Field(
        default=9090,
        alias="metricsPort",
        description="The port on which it serves Prometheus metrics. It gets it as `METRICS_PORT`.",
    )
    health_path: str = Field(
        default="/health",
        alias="healthPath",
        description="The path of the rendered readiness probe. The services' contract requires `/health`; outside the"
        " contract, use `readiness.httpPath`.",
    )
    metrics_path: str = Field(
        default="/metrics",
        alias="metricsPath",
        description="The path at which a local stack's Prometheus scrapes your own image. A stand-in always uses"
        " `/metrics`.",
    )
    section: Section = ""
