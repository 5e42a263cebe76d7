"""The plan: every pod, container, address and file of one stack, fixed before anything starts.

The same plan is started by a runtime and rendered to Compose. It contains secrets only as ``${NAME}`` placeholders;
each stack has its own values.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from sim.policies.objects import NetworkPolicy
from sim.topology.resolved_image import ResolvedImage

ServerKind = str
"""A key of :data:`sim.documented.servers.kinds.KINDS`."""

LOOPBACK = "127.0.0.1"
"""Where a stack's ports are published."""

ENDPOINT_HOST = "AWS_ENDPOINT_HOST"
"""``host:port`` of the object store, for clients that take no URL."""

PLACEHOLDER = re.compile(r"\$\{([A-Z][A-Z0-9_]*)\}")
"""A placeholder for a secret. Any other dollar sign belongs to the file's own syntax (``$labels`` in Prometheus)."""


@dataclass(frozen=True, slots=True)
class PortSpec:
    """``published`` ports can be reached from this machine: on ``host_port``, or on any free port when it is None."""

    name: str
    number: int
    published: bool = True
    host_port: int | None = None


@dataclass(frozen=True, slots=True)
class FileSpec:
    """A file copied into the container before it starts; ``content`` may hold ``${SECRET}`` placeholders."""

    path: str
    content: str
    mode: int = 0o644


@dataclass(frozen=True, slots=True)
class Limits:
    memory_bytes: int | None = None
    cpu_cores: float | None = None


@dataclass(frozen=True, slots=True)
class Healthcheck:
    """The documented probe, for Compose. sim itself checks readiness with each server's own protocol."""

    command: tuple[str, ...]
    start_period_s: float
    interval_s: float


@dataclass(frozen=True, slots=True)
class ReadinessCheck:
    """A GET of ``path`` on the port named ``port``, a connection to that port, or a command. None of them: it runs."""

    port: str = ""
    path: str = ""
    command: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class ProgramSpec:
    """What the topology says about the gateway or a service beyond the services' contract.

    ``templates`` are its own variables with their references, ``given`` the values of sim's: a program on this machine
    gets the same variables with other addresses. ``readiness`` None is the contract's. ``migration`` runs to its end in
    the pod before the server's container starts.
    """

    given: Mapping[str, str]
    templates: Mapping[str, str]
    readiness: ReadinessCheck | None = None
    migration: tuple[str, ...] = ()
    keeps_contract: bool = True


SHARED_VOLUME: Mapping[str, str] = {"type": "tmpfs", "device": "tmpfs", "o": "size=16m,mode=0777"}
"""Options of the volume behind ``shared_path``. The containers of a pod run as different users, so all may write."""

POD_GRACE_S = 30.0
"""Default time between SIGTERM and SIGKILL when a pod is stopped (``terminationGracePeriodSeconds``)."""


@dataclass(frozen=True, slots=True)
class ServerSpec:
    """One server: one pod with one main container.

    ``name`` is the name in the topology (``auth-service-mysql``, ``rabbitmq-cluster-server-0``). ``aliases`` are fully
    qualified Kubernetes names on the pod network; when several servers share one, it resolves to all their addresses.
    ``after`` names servers that must be ready first. ``facts`` are what a client needs to know (schema, user, vhost);
    they hold the *names* of secrets, never values. ``labels`` are the pod's. With ``replaces_entrypoint``, ``command``
    is the whole command line and the image's entrypoint is not used; an empty ``command`` means the image's own.
    ``confined`` means no capabilities, a read-only root file system, and ``/tmp`` in memory. ``container_logs`` is the
    folder in which the server finds the log files of the stack's containers.

    ``sidecar_of`` names the server whose pod this one shares: its network, its address, and the folder ``shared_path``,
    which is in memory. ``capabilities`` are added to those that the engine gives every container.
    """

    name: str
    kind: ServerKind
    namespace: str
    app: str
    hostname: str
    address: str
    aliases: tuple[str, ...]
    image: ResolvedImage
    command: tuple[str, ...]
    environment: Mapping[str, str]
    files: tuple[FileSpec, ...]
    ports: tuple[PortSpec, ...]
    requests: Limits
    limits: Limits
    section: str
    replaces_entrypoint: bool = False
    confined: bool = False
    reads_control_groups: bool = False
    sidecar_of: str = ""
    shared_path: str | None = None
    capabilities: tuple[str, ...] = ()
    container_logs: str | None = None
    data_path: str | None = None
    persistent: bool = False
    healthcheck: Healthcheck | None = None
    ready_timeout_s: float = 120.0
    """How long it may go without progress while it starts."""
    stop_grace_s: float = POD_GRACE_S
    start_cost_cpu_s: float = 0.5
    after: tuple[str, ...] = ()
    not_before: tuple[str, ...] = ()
    """Servers that it waits for if the stack has them: until then it would only log errors."""
    facts: Mapping[str, str] = field(default_factory=dict)
    labels: Mapping[str, str] = field(default_factory=dict)
    program: ProgramSpec | None = None

    @property
    def keeps_contract(self) -> bool:
        """For the gateway and services: False for a program with a transport of its own."""
        return self.program is None or self.program.keeps_contract

    @property
    def pod(self) -> str:
        """The server that the pod is named after."""
        return self.sidecar_of or self.name

    def port(self, name: str) -> PortSpec:
        """Raises KeyError when the server has no such port."""
        for port in self.ports:
            if port.name == name:
                return port
        raise KeyError(f"{self.name} has no port named {name!r}")


@dataclass(frozen=True, slots=True)
class Departure:
    """A difference between a running server and what the document's manifests would give. All are reported.

    A ``correction`` resolves the ``contradiction``; ``plumbing``, such as a path or a port, changes no result.
    ``settings`` are the settings, accounts and policies it explains: glob patterns for ``name`` or ``name=value``.
    """

    server: str
    what: str
    reason: str
    section: str
    kind: Literal["departure", "correction", "plumbing"] = "departure"
    contradiction: str = ""
    settings: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Plan:
    """``subnet`` is the pod network; ``servers`` are in start order: dependencies, then the slowest-starting first.

    ``policies`` are the documented network policies and the additional ones they need. The container of ``pause_image``
    owns each pod's network namespace. ``tools_image`` runs commands in that namespace where sim itself lacks the
    permission; it is None in plans stored by older versions. With ``audit_policies`` the policies drop nothing, and
    count what they would have denied. ``cluster_parts``: on Kubernetes, its control plane and what stands in for the
    rest of a cluster.
    """

    platform: str
    environment: str
    namespace: str
    cluster_domain: str
    subnet: str
    servers: tuple[ServerSpec, ...]
    secret_names: tuple[str, ...]
    departures: tuple[Departure, ...]
    pause_image: ResolvedImage
    tools_image: ResolvedImage | None = None
    policies: tuple[NetworkPolicy, ...] = ()
    audit_policies: bool = False
    cluster_parts: tuple[ResolvedImage, ...] = ()
    source_address: str = ""
    """Where the pods see this machine's connections come from, unless that is the bridge's address."""

    @property
    def pods(self) -> tuple[ServerSpec, ...]:
        """The servers that have an address of their own: all but sidecars."""
        return tuple(server for server in self.servers if not server.sidecar_of)

    @property
    def users_images(self) -> dict[str, str]:
        """Deployment → its image, for the gateway and the services that run the user's own."""
        return {one.app: one.image.reference for one in self.servers if one.image.component == f"service:{one.app}"}

    def server(self, name: str) -> ServerSpec:
        """Raises KeyError when the plan has no such server."""
        for server in self.servers:
            if server.name == name:
                return server
        raise KeyError(f"no server named {name!r} in this plan")

    def of_kind(self, kind: ServerKind) -> tuple[ServerSpec, ...]:
        return tuple(s for s in self.servers if s.kind == kind)
