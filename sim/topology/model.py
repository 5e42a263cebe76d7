"""The documented platform as immutable, validated data.

Each class corresponds to one component of the document; ``section`` is the section that describes it. Field names
include the unit (``memory_bytes``, ``interval_s``), while the YAML keys are those of Kubernetes (``memory: 512Mi``,
``interval: 30s``).
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Literal

from pydantic import Field

from sim.topology.cluster import (
    Autoscaler,
    Backups,
    DisruptionBudget,
    EnvironmentName,
    Ingress,
    Kustomize,
    NotSimulated,
    Observability,
    OtherServer,
    RateLimit,
    Runtime,
    Security,
    Spread,
    Sync,
)
from sim.topology.fields import (
    MAX_REPLICAS,
    Argument,
    DnsLabel,
    DurationS,
    Frozen,
    HostName,
    MemoryBytes,
    Port,
    ResourceList,
    Resources,
    Section,
)
from sim.topology.monitoring import (
    Alertmanager,
    AlertRoute,
    AlertRule,
    Exporter,
    Monitoring,
    Prometheus,
    ScrapeJob,
)
from sim.topology.program import Program, ServiceDrill

# The public names of this module, including those imported from its neighbours.
__all__ = [
    "AlertRoute",
    "AlertRule",
    "Alertmanager",
    "Autoscaler",
    "Backups",
    "DisruptionBudget",
    "DnsLabel",
    "DurationS",
    "EnvironmentName",
    "Exporter",
    "Frozen",
    "Ingress",
    "Kustomize",
    "MemoryBytes",
    "Monitoring",
    "NotSimulated",
    "Observability",
    "OtherServer",
    "Port",
    "Prometheus",
    "RateLimit",
    "ResourceList",
    "Resources",
    "Runtime",
    "ScrapeJob",
    "Section",
    "Security",
    "Spread",
    "Sync",
]

ClusterName = Literal["mysql-cluster", "redis-cluster", "object-store-cluster"]
ServiceDomain = Literal["core", "business", "support"]
NamespaceRole = Literal["main", "messaging", "monitoring", "gitops", "ingress"]

REPLACED_KINDS: Mapping[ClusterName, str] = {
    "mysql-cluster": "mysql",
    "redis-cluster": "redis",
    "object-store-cluster": "object-store",
}
"""Cluster → the kind of single server in whose place services can use it."""


class Namespace(Frozen):
    name: DnsLabel
    role: NamespaceRole
    section: Section = ""


class Probe(Frozen):
    """A documented kubelet probe, rendered for Compose and Kubernetes. sim itself checks readiness by protocol."""

    command: tuple[str, ...] | None = None
    http_path: str | None = Field(default=None, alias="httpPath")
    initial_delay_s: int = Field(alias="initialDelaySeconds", ge=0)
    period_s: int = Field(default=10, alias="periodSeconds", ge=1)


class Probes(Frozen):
    liveness: Probe | None = None
    readiness: Probe | None = None


class Environment(Frozen):
    """One Kustomize overlay (section 4), selected with ``--env``.

    ``clusters``: the planned clusters that its services use instead of the single servers.
    """

    namespace: DnsLabel
    replicas: int = Field(ge=1, le=MAX_REPLICAS)
    limits: ResourceList
    storage: Literal["emptyDir", "persistentVolume"]
    autoscaling: bool
    ingress_host: str = Field(alias="ingressHost")
    pod_security: Literal["baseline", "restricted"] | None = Field(default=None, alias="podSecurity")
    clusters: tuple[ClusterName, ...] = ()
    section: Section = ""


class Objectives(Frozen):
    """The gateway's service level objectives: the 99th percentile of response times, and the maximum error rate."""

    p99_s: DurationS = Field(alias="p99", gt=0)
    error_share: float = Field(alias="errorShare", gt=0, lt=1)


class Tokens(Frozen):
    """The JWTs that the auth service signs and the gateway verifies (section 3)."""

    issuer: str
    audience: str
    ttl_s: DurationS = Field(alias="ttl", ge=1)
    refresh_ttl_s: DurationS = Field(alias="refreshTtl", ge=1)
    section: Section = ""


class Gateway(Program):
    """The one way into the platform (section 3)."""

    name: DnsLabel
    http_port: Port = Field(alias="httpPort")
    metrics_port: Port = Field(alias="metricsPort")
    health_path: str = Field(default="/health", alias="healthPath")
    metrics_path: str = Field(default="/metrics", alias="metricsPath")
    service_type: Literal["ClusterIP"] = Field(default="ClusterIP", alias="serviceType")
    tracing: bool = False
    rate_limit: RateLimit = Field(alias="rateLimit")
    objectives: Objectives
    request_timeout_s: DurationS = Field(alias="requestTimeout", gt=0)
    max_in_flight: int = Field(alias="maxInFlight", ge=1)
    max_body_bytes: MemoryBytes = Field(alias="maxBodySize", ge=1)
    duties: tuple[str, ...] = ()
    section: Section = ""


class Service(Program):
    """One microservice (section 3). The gateway serves it at ``/api/<key>``."""

    name: DnsLabel = Field(description="Of its Deployment, and its DNS name.")
    domain: ServiceDomain = "business"
    database: str | None = Field(default=None, description="Its own key, if `databases` has an entry for it.")
    cache_use: str | None = Field(
        default=None, alias="cacheUse", description="What it keeps in Redis. Any text gives it an account there."
    )
    bucket: str | None = Field(default=None, description="The name of a bucket that it owns.")
    depends_on: tuple[str, ...] = Field(
        default=(),
        alias="dependsOn",
        description="Keys of the services that it calls. Among services that keep the contract a cycle is an error.",
    )
    http_port: Port | None = Field(
        default=None, alias="httpPort", description="Default: the framework's, or with the contract the gateway's."
    )
    base_path: str | None = Field(
        default=None,
        alias="basePath",
        pattern=r"^/[A-Za-z0-9._~/-]*$",
        description="What the gateway replaces `/api/<key>` by, over HTTP. Default: the path stays as it is.",
    )
    drill: ServiceDrill | None = Field(default=None, description="Adds the drill `failover/service-<key>`.")
    tracing: bool = False
    planned: bool = False
    job: str = ""
    metrics_port: Port = Field(default=9090, alias="metricsPort")
    health_path: str = Field(default="/health", alias="healthPath")
    metrics_path: str = Field(default="/metrics", alias="metricsPath")
    section: Section = ""


class Database(Frozen):
    """One of the 11 MySQL deployments: its name, schema and single user.

    Its key in the file is the name of the service that owns it: one database per service, one service per database.
    """

    deployment: DnsLabel
    schema_name: str = Field(alias="schema", pattern=r"^[a-z][a-z0-9_]*$", max_length=64)
    user: str = Field(pattern=r"^[a-z][a-z0-9_]*$", max_length=32)
    secret: DnsLabel
    volume_claim: DnsLabel | None = Field(default=None, alias="volumeClaim")
    host_names: tuple[HostName, ...] = Field(default=(), alias="hostNames", description="More DNS names.")
    section: Section = ""


class DatabaseCluster(Frozen):
    """The InnoDB cluster that section 5 plans. The bounds are those of group replication."""

    members: int = Field(ge=3, le=9)
    read_replicas: int = Field(default=0, ge=0, le=MAX_REPLICAS, alias="readReplicas")
    expel_timeout_s: int = Field(default=5, ge=0, le=3600, alias="expelTimeoutSeconds")


class DatabaseServer(Frozen):
    """The common settings of the 11 MySQL deployments (section 5)."""

    image: str
    args: tuple[Argument, ...]
    port: Port
    replicas: int = Field(ge=1, le=MAX_REPLICAS)
    data_path: str = Field(alias="dataPath")
    init_config_map: DnsLabel | None = Field(default=None, alias="initConfigMap")
    resources: Resources
    probes: Probes
    cluster: DatabaseCluster | None = None
    section: Section = ""


class Exchange(Frozen):
    name: str
    type: Literal["direct", "topic", "fanout", "headers"]
    purpose: str


class Broker(Frozen):
    """The RabbitMQ cluster (section 6)."""

    name: DnsLabel
    namespace: DnsLabel
    image: str
    replicas: int = Field(ge=1, le=MAX_REPLICAS)
    vhost: str
    partition_handling: Literal["autoheal", "ignore", "pause_minority"] = Field(alias="partitionHandling")
    default_queue_type: Literal["quorum", "classic", "stream"] = Field(alias="defaultQueueType")
    plugins: tuple[str, ...]
    config: dict[str, str]
    amqp_port: Port = Field(alias="amqpPort")
    management_port: Port = Field(alias="managementPort")
    metrics_port: Port = Field(alias="metricsPort")
    distribution_port: Port = Field(alias="distributionPort")
    epmd_port: Port = Field(alias="epmdPort")
    exchanges: tuple[Exchange, ...]
    dead_letter_exchange: str = Field(alias="deadLetterExchange")
    message_ttl_s: DurationS = Field(alias="messageTtl")
    storage_bytes: MemoryBytes = Field(alias="storage")
    resources: Resources
    host_names: tuple[HostName, ...] = Field(default=(), alias="hostNames", description="More DNS names.")
    section: Section = ""


class Bucket(Frozen):
    name: DnsLabel
    purpose: str
    owner: str
    policy: Literal["public-read", "private"]
    versioning: bool
    noncurrent_expiry_days: int = Field(alias="noncurrentExpiryDays", ge=1)
    section: Section = ""


class ObjectStore(Frozen):
    """MinIO, currently a single node (section 7)."""

    name: DnsLabel
    namespace: DnsLabel
    image: str
    api_port: Port = Field(alias="apiPort")
    console_port: Port = Field(alias="consolePort")
    replicas: int = Field(ge=1, le=MAX_REPLICAS)
    planned_replicas: int = Field(alias="plannedReplicas", ge=1, le=MAX_REPLICAS)
    storage_bytes: MemoryBytes = Field(alias="storage")
    resources: Resources
    buckets: tuple[Bucket, ...]
    host_names: tuple[HostName, ...] = Field(default=(), alias="hostNames", description="More DNS names.")
    section: Section = ""


class Cache(Frozen):
    """Redis, currently one instance (section 8)."""

    name: DnsLabel
    image: str
    port: Port
    data_path: str = Field(alias="dataPath")
    args: tuple[Argument, ...]
    resources: Resources
    probes: Probes
    planned_masters: int | None = Field(default=None, alias="plannedMasters", ge=1)
    planned_replicas: int | None = Field(default=None, alias="plannedReplicas", ge=1, le=MAX_REPLICAS)
    host_names: tuple[HostName, ...] = Field(default=(), alias="hostNames", description="More DNS names.")
    section: Section = ""


class Contradiction(Frozen):
    """A contradiction in the document, or between it and current software, and how the default topology resolves it."""

    id: str
    what: str
    default: str
    section: Section = ""


class Topology(Frozen):
    """The whole documented platform. Fields with a default may be omitted; the platform then lacks that part."""

    schema_version: Literal[1] = Field(alias="schema")
    name: DnsLabel
    kubernetes: str
    cluster_domain: str = Field(alias="clusterDomain")
    namespaces: tuple[Namespace, ...]
    environments: dict[EnvironmentName, Environment] = Field(min_length=1)
    gateway: Gateway
    tokens: Tokens
    services: dict[str, Service]
    database_server: DatabaseServer = Field(alias="databaseServer")
    databases: dict[str, Database]
    broker: Broker
    object_store: ObjectStore = Field(alias="objectStore")
    cache: Cache | None = None
    monitoring: Monitoring
    servers: dict[str, OtherServer] = Field(default_factory=dict)
    """By kind, a key of :data:`sim.servers.kinds.KINDS`."""
    runtime: Runtime | None = None
    ingress: Ingress | None = None
    security: Security
    backups: Backups | None = None
    observability: Observability = Observability()
    spread: Spread = Spread()
    kustomize: Kustomize | None = None
    not_simulated: tuple[NotSimulated, ...] = Field(default=(), alias="notSimulated")
    autoscaling: tuple[Autoscaler, ...] = ()
    disruption_budgets: tuple[DisruptionBudget, ...] = Field(default=(), alias="disruptionBudgets")
    gitops: tuple[Sync, ...] = ()
    contradictions: tuple[Contradiction, ...] = ()
