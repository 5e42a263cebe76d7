"""The documented parts that need a Kubernetes cluster: ingress, backups, placement, autoscaling, rollout.

sim starts the ingress controller, Fail2Ban, Jaeger and a log agent (``servers``), and the vault on request. The others
are part of the topology because manifests for a cluster and the expected network isolation come from the same file as
the running servers.
"""

from __future__ import annotations

from typing import Annotated, Literal

from pydantic import Field

from sim.topology.fields import DnsLabel, DurationS, Frozen, Resources, Section

EnvironmentName = Annotated[str, Field(pattern=r"^[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$", max_length=63)]
"""A key of ``environments``, with a name chosen by the file's author, and a value of ``--env``."""


class RateLimit(Frozen):
    """A token bucket for each client."""

    requests_per_s: int = Field(
        alias="requestsPerSecond",
        ge=0,
        description="The sustained rate that one client may send. 0 turns the limit off.",
    )
    burst: int = Field(ge=1, description="How many requests one client may send at once.")


class Ban(Frozen):
    """A Fail2Ban jail.

    It bans a client for ``banTime`` when ``maxRetry`` of its requests within ``findTime`` got ``status``.
    """

    name: DnsLabel = Field(description="The name of the jail, which must be unique.")
    status: int = Field(ge=400, le=599, description="The HTTP status that counts as a failure in Traefik's access log.")
    path: str = Field(
        default="",
        pattern=r"^(/[A-Za-z0-9._~/-]*)?$",
        description="Only requests for this path and below it count. Default: all requests.",
    )
    max_retry: int = Field(alias="maxRetry", ge=1, description="The number of failures that causes a ban.")
    find_time_s: DurationS = Field(alias="findTime", ge=1, description="The time window in which failures are counted.")
    ban_time_s: DurationS = Field(alias="banTime", ge=1, description="How long the client's address stays blocked.")


class Ingress(Frozen):
    """The routes and middlewares of the ingress controller, which is always Traefik."""

    controller: str = Field(
        description="The name of the controller's Service, and its label `app.kubernetes.io/name` in a cluster."
    )
    namespace: DnsLabel = Field(
        description="The controller's namespace, one of `namespaces`. Its pods are the `ingress-controller` of"
        " network rules."
    )
    tls_termination: bool = Field(
        alias="tlsTermination",
        description="Whether Traefik serves HTTPS. This also renders a cert-manager Certificate for each"
        " environment's `ingressHost`.",
    )
    https_redirect: bool = Field(
        alias="httpsRedirect", description="Whether requests over plain HTTP are redirected to HTTPS."
    )
    routing: tuple[Literal["host", "path"], ...] = Field(
        description="Documentation only: routes always match `ingressHost` and `paths`."
    )
    paths: tuple[Annotated[str, Field(pattern=r"^/[A-Za-z0-9._~/-]*$")], ...] = Field(
        default=(),
        description="The path prefixes that are routed to the gateway; `/` matches only the root. Default: every path.",
    )
    balancing: tuple[Literal["wrr", "drr"], ...] = Field(
        description="Documentation only: Traefik always uses its default, weighted round robin."
    )
    health_checks: bool = Field(
        alias="healthChecks",
        description="Whether Traefik checks the gateway's pods in a local stack. In a cluster, the readiness probe"
        " does that.",
    )
    circuit_breaker: bool = Field(
        alias="circuitBreaker", description="Whether the route has Traefik's `circuitBreaker` middleware."
    )
    rate_limit: RateLimit | None = Field(
        default=None,
        alias="rateLimit",
        description="Adds Traefik's `rateLimit` middleware, which answers 429 before a request reaches the gateway.",
    )
    bans: tuple[Ban, ...] = Field(
        default=(), description="The jails of Fail2Ban. They take effect if `servers` has `fail2ban`."
    )
    certificate_issuer: str = Field(
        alias="certificateIssuer",
        description="The name of the ClusterIssuer in the rendered Certificates. A local stack uses its own"
        " certificate authority.",
    )
    section: Section = ""


class OtherServer(Frozen):
    """A server that needs only a name, an image and a port.

    It runs in a local stack; ``sim render kustomize`` does not write it.
    """

    name: DnsLabel = Field(description="Its DNS name, and its name in commands such as `sim logs`.")
    image: str = Field(default="", description="The image to run. Default: the one in sim's image lock.")
    port: int = Field(
        default=0,
        ge=0,
        le=65535,
        description="Its main port: HTTPS for Traefik, the UI for Jaeger, metrics for the log agent, the API for"
        " Vault. Only `fail2ban` has none.",
    )
    resources: Resources = Field(default=Resources(), description="The requests and limits of its container.")
    section: Section = ""


class Backups(Frozen):
    """The backups of the MySQL servers, for ``sim backup`` and the rendered CronJob."""

    environments: tuple[EnvironmentName, ...] = Field(
        description="The environments whose overlay has the CronJob `mysql-backup`, and to which `binaryLog` applies."
    )
    interval_s: DurationS = Field(
        alias="interval",
        description="The time between two full backups of `sim backup --schedule` and of the CronJob. The CronJob"
        " runs at least daily.",
    )
    target: str = Field(description="Documentation only: the kind of storage that holds the backups.")
    retention_s: DurationS = Field(
        alias="retention", description="How long the bucket keeps a backup, rounded to whole days."
    )
    point_in_time_recovery: bool = Field(
        alias="pointInTimeRecovery",
        description="Whether `sim verify` reports your manifests if they turn off a binary log that the topology"
        " keeps. To keep the log, set `binaryLog`.",
    )
    restore_test_interval_s: DurationS = Field(
        alias="restoreTestInterval", description="Documentation only: how often a restore should be tested."
    )
    bucket: DnsLabel = Field(
        default="backups", description="The private bucket in the object store that holds the backups. sim creates it."
    )
    binary_log: bool = Field(
        default=False,
        alias="binaryLog",
        description="Whether the MySQL servers of `environments` keep a binary log, even if their `args` turn it off."
        " Point-in-time recovery needs it.",
    )
    section: Section = ""

    @property
    def retention_days(self) -> int:
        """A bucket's expiry is in whole days."""
        return max(1, round(self.retention_s / 86_400))


class Runtime(Frozen):
    """What the services are written in. To run an application, set its own ``framework``."""

    framework: str = Field(description="Documentation only: the services' framework and its version.")
    php: str = Field(description="Documentation only: the services' PHP version.")
    section: Section = ""


class Spread(Frozen):
    """The placement of pods on zones and nodes."""

    over_zones: bool = Field(
        default=False,
        alias="overZones",
        description="Renders a preferred topology spread constraint by zone for the gateway and the services. A local"
        " stack then has three zones for the zone faults, instead of one.",
    )
    prefer_different_nodes: bool = Field(
        default=False,
        alias="preferDifferentNodes",
        description="Renders a preferred topology spread constraint by node for the gateway and the services.",
    )
    databases_pinned_to_zone: bool = Field(
        default=False,
        alias="databasesPinnedToZone",
        description="Documentation only: whether each database stays in the zone of its volume.",
    )
    broker_anti_affinity: bool = Field(
        default=False,
        alias="brokerAntiAffinity",
        description="Renders a required pod anti-affinity, so that each RabbitMQ pod needs its own node.",
    )
    section: Section = ""


class Kustomize(Frozen):
    """The folders of the rendered manifests, relative to the output folder."""

    base: str = Field(description="The folder of the base that all overlays share.")
    overlays: dict[EnvironmentName, str] = Field(
        description="The folder of each environment's overlay. Default: `k8s/overlays/<environment>`."
    )
    manifests: tuple[str, ...] = Field(
        description="The folders of the shared parts. sim recognizes each by its last component: `messaging`,"
        " `monitoring`, `security` or `argocd`."
    )
    section: Section = ""


class NotSimulated(Frozen):
    """A component of the platform that a local stack does not run."""

    name: str = Field(description="The component's unique name in reports.")
    what: str = Field(description="What it does in the real platform.")
    reason: str = Field(description="Why it does not run, and what takes its place.")
    section: Section = ""


class Autoscaler(Frozen):
    """A HorizontalPodAutoscaler (HPA)."""

    service: str = Field(
        description="The key of the service to scale, or `gateway`, or `others` for all that have no entry."
    )
    min_replicas: int = Field(
        alias="minReplicas",
        ge=1,
        description="The fewest pods to which it scales down. It takes the place of the environment's `replicas`.",
    )
    max_replicas: int = Field(
        alias="maxReplicas", ge=1, description="The most pods to which it scales up; at least `minReplicas`."
    )
    cpu_percent: int = Field(
        alias="cpuPercent",
        ge=1,
        le=100,
        description="The target for average CPU utilization, as a percentage of the pods' requests.",
    )
    memory_percent: int = Field(
        alias="memoryPercent",
        ge=1,
        le=100,
        description="The target for average memory utilization, as a percentage of the pods' requests.",
    )
    section: Section = ""


class DisruptionBudget(Frozen):
    """A PodDisruptionBudget (PDB). It is rendered only for environments in which it allows at least one eviction."""

    service: str = Field(description="The key of the service whose pods it protects, or `gateway`.")
    min_available: int = Field(
        alias="minAvailable", ge=0, description="The number of pods that must stay Ready during an eviction."
    )
    unhealthy_pod_eviction_policy: Literal["IfHealthyBudget", "AlwaysAllow"] = Field(
        default="IfHealthyBudget",
        alias="unhealthyPodEvictionPolicy",
        description="`AlwaysAllow` lets a pod that is not Ready be evicted at any time; `IfHealthyBudget` only while"
        " `minAvailable` is met.",
    )
    section: Section = ""

    def allows_eviction(self, healthy: int, *, ready: bool) -> bool:
        """Whether the Eviction API allows one pod, ``ready`` or not, to be evicted while ``healthy`` pods are ready.

        Evicting an unready pod does not reduce the healthy ones, so it is allowed if their number meets the budget.
        With ``minAvailable: 0`` that exception does not apply: like any eviction it then needs a disruption left in the
        budget (``pkg/registry/core/pod/storage/eviction.go``).
        """
        if not ready:
            if self.unhealthy_pod_eviction_policy == "AlwaysAllow":
                return True
            if 0 < self.min_available <= healthy:
                return True
        return healthy > self.min_available


class Sync(Frozen):
    """The sync policy of one environment's Argo CD Application."""

    environment: EnvironmentName = Field(description="The key in `environments` whose overlay the Application deploys.")
    automated: bool = Field(description="Whether Argo CD syncs each commit without being asked.")
    prune: bool = Field(description="Whether an automated sync deletes objects that are no longer in Git.")
    self_heal: bool = Field(
        alias="selfHeal", description="Whether an automated sync reverts changes that were made in the cluster."
    )
    approval: bool = Field(
        default=False,
        description="States that self-healing should wait for an approval. Argo CD has no such setting, so nothing is"
        " rendered; the scenario `kubernetes/gitops-approval` shows what happens instead.",
    )
    section: Section = ""
