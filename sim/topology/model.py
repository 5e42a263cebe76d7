"""The documented platform as immutable, validated data.

Each class corresponds to one component of the document; ``section`` is the section that describes it. Field names
include the unit (``memory_bytes``, ``interval_s``), while the YAML keys are those of Kubernetes (``memory: 512Mi``,
``interval: 30s``).
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Literal

from pydantic import Field

from sim.topology.applications import Gateway, Objectives, Service, ServiceDomain, Tokens
from sim.topology.cluster import (
    Autoscaler,
    Backups,
    DisruptionBudget,
    EnvironmentName,
    Ingress,
    Kustomize,
    NotSimulated,
    OtherServer,
    RateLimit,
    Runtime,
    Spread,
    Sync,
)
from sim.topology.data_servers import (
    Broker,
    Bucket,
    Cache,
    Database,
    DatabaseCluster,
    DatabaseServer,
    Exchange,
    ObjectStore,
    Probe,
    Probes,
)
from sim.topology.fields import (
    MAX_REPLICAS,
    DnsLabel,
    DurationS,
    Frozen,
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
from sim.topology.observability import Observability
from sim.topology.security import Security

# The public names of this module, including those imported from its neighbours.
__all__ = [
    "AlertRoute",
    "AlertRule",
    "Alertmanager",
    "Autoscaler",
    "Backups",
    "Broker",
    "Bucket",
    "Cache",
    "Database",
    "DatabaseCluster",
    "DatabaseServer",
    "DisruptionBudget",
    "DnsLabel",
    "DurationS",
    "EnvironmentName",
    "Exchange",
    "Exporter",
    "Frozen",
    "Gateway",
    "Ingress",
    "Kustomize",
    "MemoryBytes",
    "Monitoring",
    "NotSimulated",
    "ObjectStore",
    "Objectives",
    "Observability",
    "OtherServer",
    "Port",
    "Probe",
    "Probes",
    "Prometheus",
    "RateLimit",
    "ResourceList",
    "Resources",
    "Runtime",
    "ScrapeJob",
    "Section",
    "Security",
    "Service",
    "ServiceDomain",
    "Spread",
    "Sync",
    "Tokens",
]

ClusterName = Literal["mysql-cluster", "redis-cluster", "object-store-cluster"]
NamespaceRole = Literal["main", "messaging", "monitoring", "gitops", "ingress"]

REPLACED_KINDS: Mapping[ClusterName, str] = {
    "mysql-cluster": "mysql",
    "redis-cluster": "redis",
    "object-store-cluster": "object-store",
}
"""Cluster → the kind of single server in whose place services can use it."""


class Namespace(Frozen):
    """A Kubernetes namespace of the platform."""

    name: DnsLabel = Field(
        description="The name by which `broker`, `objectStore`, `monitoring` and `ingress` refer to it."
    )
    role: NamespaceRole = Field(
        description="Each role occurs at most once. `main` is required: it is the namespace of the Kustomize base,"
        " which each environment renames. `gitops` holds the Argo CD Applications. The other roles are documentation"
        " only."
    )
    section: Section = ""


class Environment(Frozen):
    """One environment, selected with ``--env`` and rendered as a Kustomize overlay."""

    namespace: DnsLabel = Field(
        description="The namespace of the gateway, the services, their databases and the cache. Each environment"
        " needs its own."
    )
    replicas: int = Field(ge=1, le=MAX_REPLICAS, description="The number of pods of the gateway and of each service.")
    limits: ResourceList = Field(
        description="The limits of the gateway and each service, which the overlay also uses as their requests. A"
        " local stack applies only the memory limit; `--limits environment` applies both, to the servers too."
    )
    storage: Literal["emptyDir", "persistentVolume"] = Field(
        description="Where servers keep their data. With `emptyDir` it is lost when a pod is replaced; with"
        " `persistentVolume` it survives, and the overlay has PersistentVolumeClaims."
    )
    autoscaling: bool = Field(
        description="Whether the top-level `autoscaling` applies here: the overlay then has HorizontalPodAutoscalers,"
        " and `sim capacity` models them."
    )
    ingress_host: str = Field(
        alias="ingressHost",
        description="The host name that the ingress routes to the gateway, and for which its certificate is issued.",
    )
    pod_security: Literal["baseline", "restricted"] | None = Field(
        default=None,
        alias="podSecurity",
        description="The Pod Security Standard that the rendered namespace enforces. Without it, none is enforced.",
    )
    clusters: tuple[ClusterName, ...] = Field(
        default=(),
        description="Clustered servers that the services use in place of the single ones. Local stacks only: `sim"
        " render compose` rejects such an environment, and `sim render kustomize` writes the single servers.",
    )
    section: Section = ""


Damage = Literal["does-not-start", "loses-data", "exposes-data", "unclear"]
"""What a contradiction does to a deployment of the document as it is written, worst first."""


class Contradiction(Frozen):
    """A point on which the platform's document contradicts itself or current software.

    It appears in reports, and changes no server.
    """

    id: str = Field(description="A unique label, such as `C4`, to which reports and a network rule's `resolves` refer.")
    what: str = Field(description="The contradiction, in a sentence or two.")
    default: str = Field(description="How this topology resolves it.")
    damage: Damage = Field(
        default="unclear",
        description="What happens if the document is deployed as written. `does-not-start` includes a part that cannot"
        " reach what it needs, or cannot be moved to another node. Reports ask for a change unless it is `unclear`.",
    )
    change: str = Field(default="", description="That change in a few words, for the summary. Default: `default`.")
    rendered: bool = Field(default=True, description="Whether `sim render kustomize` writes that change.")
    section: Section = ""


class Topology(Frozen):
    """The top level of the file."""

    schema_version: Literal[1] = Field(alias="schema", description="The version of the file format.")
    promises: Literal["ecommerce"] | None = Field(
        default=None,
        description="The platform whose promises this topology must keep: `sim run` fails one that it gives up."
        " `extends: ecommerce` sets it. Without it, a topology promises only what it has.",
    )
    name: DnsLabel = Field(
        description="The platform's name in reports, and the label `app.kubernetes.io/part-of` of the rendered objects."
    )
    kubernetes: str = Field(
        description="Documentation only: the Kubernetes version that the platform targets. It does not select the"
        " version of sim's clusters."
    )
    cluster_domain: str = Field(
        alias="clusterDomain", description="The cluster's DNS suffix, as in `<service>.<namespace>.svc.cluster.local`."
    )
    namespaces: tuple[Namespace, ...] = Field(
        description="The namespaces that other keys may refer to. Each environment adds its own."
    )
    environments: dict[EnvironmentName, Environment] = Field(
        min_length=1, description="The environments, by the name that `--env` takes."
    )
    gateway: Gateway = Field(description="The API gateway, which routes `/api/<key>` to each service.")
    tokens: Tokens = Field(description="The JWTs with which clients authenticate at the gateway.")
    services: dict[str, Service] = Field(
        description="The microservices, by key. The key is the service's path at the gateway, and its name in"
        " commands and elsewhere in this file. `gateway` and `others` are reserved."
    )
    database_server: DatabaseServer = Field(
        alias="databaseServer", description="The image, arguments and resources that all MySQL servers share."
    )
    databases: dict[str, Database] = Field(
        description="One MySQL server for each service that needs one, by the key of that service."
    )
    broker: Broker = Field(description="The RabbitMQ cluster that all services share.")
    object_store: ObjectStore = Field(alias="objectStore", description="The S3 server and its buckets.")
    cache: Cache | None = Field(
        default=None,
        description="The Redis server. Without it, no service may have `cacheUse`, and `servers` may not have a"
        " `log-agent`.",
    )
    monitoring: Monitoring = Field(description="Prometheus, Alertmanager and the exporters.")
    servers: dict[str, OtherServer] = Field(
        default_factory=dict,
        description="Additional servers of a local stack, by kind: `traefik` (needs `ingress`), `fail2ban` (needs"
        " `traefik` and `ingress.bans`), `jaeger` and `log-agent` (needs `cache`).",
    )
    runtime: Runtime | None = Field(default=None, description="Documentation only: what the services are written in.")
    ingress: Ingress | None = Field(
        default=None,
        description="How Traefik routes external traffic to the gateway. Without it, no IngressRoute or Certificate"
        " is rendered.",
    )
    security: Security = Field(
        description="NetworkPolicies, RBAC, the requirements for pods, and where Secrets come from."
    )
    backups: Backups | None = Field(
        default=None, description="The backups of the MySQL servers. Without it, no backup CronJob is rendered."
    )
    observability: Observability = Field(
        default=Observability(), description="The ServiceMonitor, dashboards, traces and logs."
    )
    spread: Spread = Field(default=Spread(), description="How pods are distributed over zones and nodes.")
    kustomize: Kustomize | None = Field(
        default=None,
        description="The folders that `sim render kustomize` writes. Default: `base`, `overlays` and `manifests`"
        " below `k8s`.",
    )
    not_simulated: tuple[NotSimulated, ...] = Field(
        default=(),
        alias="notSimulated",
        description="Documentation only: components that a local stack does not run. Reports list them.",
    )
    autoscaling: tuple[Autoscaler, ...] = Field(
        default=(), description="The HorizontalPodAutoscalers, for the environments that have `autoscaling: true`."
    )
    disruption_budgets: tuple[DisruptionBudget, ...] = Field(
        default=(),
        alias="disruptionBudgets",
        description="The PodDisruptionBudgets. The `drain` fault respects them too.",
    )
    gitops: tuple[Sync, ...] = Field(default=(), description="One Argo CD Application is rendered for each entry.")
    contradictions: tuple[Contradiction, ...] = Field(
        default=(),
        description="Documentation only: where the platform's document contradicts itself or current software."
        " Reports list them.",
    )
