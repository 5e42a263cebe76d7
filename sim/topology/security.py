"""NetworkPolicies, RBAC, the requirements for pods, and the source of Secrets (section 10)."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from sim.topology.cluster import EnvironmentName, OtherServer
from sim.topology.fields import (
    DnsLabel,
    DurationS,
    Frozen,
    Port,
    Section,
)

# The possible ends of a network rule. Each name is a group of pods, which follows from the rest of the file.
Peer = Literal[
    "every-pod",
    "cluster-dns",
    "ingress-controller",
    "gateway",
    "microservices",
    "own-database",
    "broker",
    "broker-nodes",
    "cache",
    "cache-users",
    "object-store",
    "object-store-metrics",
    "bucket-users",
    "tracing-users",
    "jaeger",
    "fluentbit",
    "prometheus",
    "mysql-exporter",
    "databases",
    "metrics-endpoints",
    "monitoring-namespace",
]


class NetworkRule(Frozen):
    """Traffic that is allowed.

    It becomes an egress NetworkPolicy for the sources and an ingress one for the destinations, wherever those are
    isolated.
    """

    name: DnsLabel = Field(description="A unique name, with which the names of its NetworkPolicies begin.")
    sources: tuple[Peer, ...] = Field(
        alias="from",
        min_length=1,
        description="The groups of pods that may open connections. `cache-users`, `bucket-users` and `tracing-users`"
        " are the applications that have `cacheUse`, `bucket` or `tracing`.",
    )
    destinations: tuple[Peer, ...] = Field(
        alias="to",
        min_length=1,
        description="The groups of pods that they may connect to. `own-database` is each service's own MySQL server;"
        " `metrics-endpoints` are the gateway and the services.",
    )
    ports: tuple[Port, ...] = Field(
        min_length=1, description="The destination ports. sim warns of a port on which the destination does not listen."
    )
    protocols: tuple[Literal["TCP", "UDP"], ...] = Field(
        default=("TCP",), description="The protocols that are allowed on each of the ports."
    )
    resolves: str | None = Field(
        default=None,
        description="The `id` of the contradiction that made this rule necessary. Its text becomes the annotation"
        " `sim/added` of the NetworkPolicies.",
    )
    section: Section = ""


class NetworkPolicies(Frozen):
    """All traffic of an environment's namespace is denied in both directions, except what the rules allow.

    ``sim up`` enforces this, and ``sim render`` writes it as NetworkPolicies.
    """

    default_deny: DnsLabel = Field(
        alias="defaultDeny", description="The name of the NetworkPolicy that denies all traffic."
    )
    rules: tuple[NetworkRule, ...] = Field(
        description="The traffic that is allowed. sim adds rules for the calls and ports of your own applications."
    )
    section: Section = ""


class Role(Frozen):
    """The RBAC permissions of one group of users."""

    name: DnsLabel = Field(description="The group in your identity provider that the rendered RoleBindings refer to.")
    access: Literal["read", "full"] = Field(
        description="`read` binds the ClusterRole `view`, and `full` binds `admin`. Both also cover the platform's"
        " custom resources."
    )
    environments: tuple[EnvironmentName, ...] = Field(
        description="The environments in whose namespaces the group has these permissions."
    )


class AccessControl(Frozen):
    """The ServiceAccounts and RoleBindings of the rendered manifests."""

    service_account_per_service: bool = Field(
        alias="serviceAccountPerService",
        description="Whether the gateway and each service get their own ServiceAccount instead of `default`.",
    )
    automount_token: bool = Field(
        alias="automountToken", description="The `automountServiceAccountToken` of the gateway and the services."
    )
    roles: tuple[Role, ...] = Field(description="The groups of users that get RoleBindings.")
    section: Section = ""


class PodSecurity(Frozen):
    """Requirements for pods, rendered as a ValidatingAdmissionPolicy.

    Each environment sets its Pod Security Standard separately.
    """

    privileged: bool = Field(
        description="Whether privileged containers are allowed. With `false` the policy rejects them."
    )
    host_namespaces: bool = Field(
        alias="hostNamespaces",
        description="Whether `hostNetwork`, `hostPID` and `hostIPC` are allowed. With `false` the policy rejects them.",
    )
    read_only_root: bool = Field(
        alias="readOnlyRoot",
        description="Documentation only: the rendered containers have a read-only root file system wherever sim knows"
        " that it works.",
    )
    run_as_non_root: bool = Field(
        alias="runAsNonRoot",
        description="With `true`, the policy rejects a container that has neither `runAsNonRoot` nor a `runAsUser`"
        " other than 0.",
    )
    section: Section = ""


class ExternalSecrets(Frozen):
    """The settings of the rendered ExternalSecrets."""

    store: DnsLabel = Field(
        description="The name of the SecretStore that they refer to. Your cluster must provide it in each namespace."
    )
    backends: tuple[str, ...] = Field(
        description="Documentation only: the products that may be behind the SecretStore."
    )
    refresh_s: DurationS = Field(
        alias="refreshInterval", description="Their `refreshInterval`: how often the operator reads the store again."
    )
    vault: OtherServer | None = Field(
        default=None, description="The Vault server that `sim up --with vault` and the `secrets` scenarios start."
    )
    section: Section = ""


class Security(Frozen):
    """Who may connect to what, and with which permissions."""

    network_policies: NetworkPolicies = Field(
        alias="networkPolicies", description="The traffic that is allowed; all other traffic of the services is denied."
    )
    access_control: AccessControl | None = Field(
        default=None,
        alias="accessControl",
        description="ServiceAccounts and RBAC. Default: a ServiceAccount for each service, without a token, and no"
        " RoleBindings.",
    )
    pod_security: PodSecurity | None = Field(
        default=None,
        alias="podSecurity",
        description="What the API server must reject in a pod. Without it, no ValidatingAdmissionPolicy is rendered.",
    )
    external_secrets: ExternalSecrets | None = Field(
        default=None,
        alias="externalSecrets",
        description="Where Secrets come from. Default: the SecretStore `vault-backend`, read every hour.",
    )

    @property
    def vault(self) -> OtherServer | None:
        return self.external_secrets.vault if self.external_secrets else None
