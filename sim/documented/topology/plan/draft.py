"""The shared input for planning each server: the topology, the environment, the images and a pool of addresses."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from sim.errors import BadInput
from sim.topology.model import Environment, EnvironmentName, Resources, Topology
from sim.topology.plan.model import Departure, Healthcheck, Limits
from sim.topology.resolved_image import ResolvedImage

# Host .1 is the bridge, .2 the DNS server. Pods start at .10; the addresses in between are spare.
FIRST_POD_HOST = 10
LAST_POD_HOST = 249
FIRST_FREE_HOST = LAST_POD_HOST + 1
"""The first address for pods that are started later and are in no plan."""


@dataclass(frozen=True, slots=True)
class Differences:
    """Declares how one server, or all servers of a kind, differ from the document."""

    server: str
    section: str
    declared: list[Departure]

    def departure(self, what: str, reason: str, *settings: str) -> None:
        self.declared.append(Departure(self.server, what, reason, self.section, settings=settings))

    def correction(self, contradiction: str, what: str, reason: str, *settings: str) -> None:
        reason = f"{reason} ({contradiction})"
        self.declared.append(
            Departure(
                self.server,
                what,
                reason,
                self.section,
                kind="correction",
                contradiction=contradiction,
                settings=settings,
            )
        )

    def plumbing(self, what: str, *settings: str) -> None:
        reason = "it runs outside a cluster; no result depends on this"
        self.declared.append(Departure(self.server, what, reason, self.section, kind="plumbing", settings=settings))


@dataclass(slots=True)
class PlanDraft:
    """Collects deviations from the topology and allocates addresses while one plan is built; discarded afterwards.

    ``running`` names the servers this stack will start, None for all: monitoring is configured only for those.
    ``declares_queues``: RabbitMQ's definitions declare the services' queues, because no service of this stack does.
    ``backing``: the servers are for a user's own tests, without the services that use them.
    ``object_store_address`` and ``ingress_address`` are known once these are planned, which comes before the services.
    The latter stays empty in a stack without an ingress.
    """

    topology: Topology
    environment_name: EnvironmentName
    images: Mapping[str, ResolvedImage]
    subnet: str
    environment_limits: bool = False
    running: frozenset[str] | None = None
    declares_queues: bool = False
    backing: bool = False
    source_address: str = ""
    """See :attr:`.Plan.source_address`."""
    object_store_address: str = ""
    ingress_address: str = ""
    departures: list[Departure] = field(default_factory=list)
    _addresses: dict[str, str] = field(init=False, default_factory=dict)
    _hosts: Iterator[int] = field(init=False)

    def __post_init__(self) -> None:
        self._hosts = iter(range(FIRST_POD_HOST, LAST_POD_HOST + 1))

    @property
    def environment(self) -> Environment:
        return self.topology.environments[self.environment_name]

    @property
    def persistent(self) -> bool:
        return self.environment.storage == "persistentVolume"

    def next_address(self) -> str:
        """The next free pod address. Raises BadInput when the subnet has none left."""
        host = next(self._hosts, None)
        if host is None:
            raise BadInput(
                f"The topology has more servers than {self.subnet} has pod addresses"
                f" ({LAST_POD_HOST - FIRST_POD_HOST + 1}).",
                next_step="fewer replicas in the topology",
            )
        return str(ipaddress.ip_network(self.subnet)[host])

    def address_of(self, server: str) -> str:
        """For a server whose address another one needs before it is planned itself."""
        if server not in self._addresses:
            self._addresses[server] = self.next_address()
        return self._addresses[server]

    def runs(self, server: str) -> bool:
        return self.running is None or server in self.running

    def requested(self, server: str) -> bool:
        """For a server that runs on request only: whether this stack was asked for it."""
        return self.running is not None and server in self.running

    def names(self, service: str, namespace: str) -> tuple[str, ...]:
        """The DNS names of a Kubernetes Service, from relative to fully qualified ("DNS for Services and Pods")."""
        fqdn = f"{service}.{namespace}.svc.{self.topology.cluster_domain}"
        return (f"{service}.{namespace}", f"{service}.{namespace}.svc", fqdn)

    def add_deviation(self, server: str, what: str, reason: str, section: str) -> None:
        self.departures.append(Departure(server, what, reason, section))

    def differences_of(self, server: str, section: str) -> Differences:
        return Differences(server, section, self.departures)

    def limits(self, resources: Resources) -> tuple[Limits, Limits]:
        """(requests, limits): the component's own or, with ``environment_limits``, the environment's (section 4)."""
        requests = Limits(resources.requests.memory_bytes, resources.requests.cpu_cores)
        documented = resources.limits
        if self.environment_limits:
            documented = self.environment.limits
            requests = Limits(documented.memory_bytes, documented.cpu_cores)
        return requests, Limits(documented.memory_bytes, documented.cpu_cores)


def secret_name(*parts: str) -> str:
    """``("auth-service-mysql", "root-password")`` → ``AUTH_SERVICE_MYSQL_ROOT_PASSWORD``, a valid name in a .env file.

    A DNS label may begin with a digit, a variable name may not.
    """
    name = "_".join(parts).upper().replace("-", "_")
    return name if name[0].isalpha() else f"N{name}"


def open_port_check(port: int) -> Healthcheck:
    """A TCP probe, as the RabbitMQ cluster operator has; the topology defines none. The image must have bash."""
    return Healthcheck(("bash", "-c", f"exec 3<>/dev/tcp/127.0.0.1/{port}"), 10.0, 10.0)


def pod_name(deployment: str) -> str:
    """The name of a Deployment's single pod.

    It differs from the Service's name, because container engines resolve a container's host name in every namespace.
    """
    return f"{deployment}-0"
