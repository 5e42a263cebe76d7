"""Builds the plan from the topology: the one place that decides which servers a stack has."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from sim.documented.servers.kinds import KINDS
from sim.documented.servers.object_store.plan import metrics_endpoint
from sim.documented.servers.planner import added_policies, planner_of
from sim.documented.servers.planning.differences import stack_differences
from sim.documented.topology.plan.access import COORDINATOR, has_coordinator
from sim.documented.topology.plan.backing import backing_servers, replaces_coordinator, services_named
from sim.documented.topology.plan.draft import PlanDraft
from sim.documented.topology.plan.order import start_order, with_dependencies
from sim.documented.topology.plan.policies import documented_policies
from sim.errors import BadInput
from sim.topology.model import EnvironmentName, Topology
from sim.topology.plan.model import PLACEHOLDER, Departure, Plan, ServerKind, ServerSpec
from sim.topology.plan.resolver import deployment_or_none, servers_to_start
from sim.topology.programs import host_names
from sim.topology.resolved_image import ResolvedImage

COMPONENTS = (*dict.fromkeys(kind.image for kind in KINDS.values()), "pause", "network-tools")
"""Every image that a stack may need."""


def build_plan(
    topology: Topology,
    environment: EnvironmentName,
    images: Mapping[str, ResolvedImage],
    subnet: str,
    *,
    only: Sequence[str] = (),
    kinds: frozenset[ServerKind] | None = None,
    environment_limits: bool = False,
    backing: bool = False,
    also: Sequence[str] = (),
    source_address: str = "",
) -> Plan:
    """Plans the servers of ``environment`` on ``subnet`` (a /24).

    ``images`` has one image per component and, by deployment name, the real image of each service that has one.
    ``only`` names services or servers: the plan then has only those and what they need. ``kinds`` selects servers of
    those kinds and their dependencies. ``backing`` plans the servers that the services of ``only`` use, without the
    services: the user's own program replaces them. ``also`` names servers that run on request only.
    ``environment_limits`` applies the environment's limits to databases and other infrastructure, too. Raises BadInput
    for a name that is not in the topology.
    """
    declares_queues = backing and not replaces_coordinator(topology, only)
    draft = PlanDraft(
        topology, environment, images, subnet, environment_limits, None, declares_queues, backing, source_address
    )
    servers = _plan_servers(draft)

    replaced = services_named(topology, servers, only) if backing else ()
    named = _names_without_services(topology, only, replaced)
    chosen = backing_servers(servers, replaced)
    if named or not replaced:
        chosen |= _choose(topology, servers, named, kinds)
    if also:
        chosen |= _choose(topology, servers, also, None)
    if chosen != _default_servers(servers):
        # Plan again, now knowing which servers will run, so that monitoring is configured only for those.
        draft = PlanDraft(
            topology, environment, images, subnet, environment_limits, chosen, declares_queues, backing, source_address
        )
        servers = _plan_servers(draft)
    running = tuple(server for server in servers if server.name in chosen)

    secret_names: set[str] = set()
    for server in (*running, *replaced):
        secret_names |= secret_names_of(server)
    store_metrics_port = metrics_endpoint(images["object-store"], topology.object_store.api_port)[0]
    return Plan(
        platform=topology.name,
        environment=environment,
        namespace=draft.environment.namespace,
        cluster_domain=topology.cluster_domain,
        subnet=subnet,
        source_address=source_address,
        servers=start_order(running),
        secret_names=tuple(sorted(secret_names)),
        departures=(*_departures_of(running, draft), *stack_differences(topology, environment, running)),
        pause_image=images["pause"],
        tools_image=images["network-tools"],
        policies=(
            *documented_policies(topology, environment, store_metrics_port),
            *added_policies(topology, environment, chosen),
        ),
    )


def _departures_of(servers: Sequence[ServerSpec], draft: PlanDraft) -> list[Departure]:
    """Returns the draft's departures that name one of these servers, its application or its kind."""
    names: set[str] = set()
    for server in servers:
        names |= {server.name, server.app, server.kind}
    return [departure for departure in draft.departures if departure.server in names]


def server_kinds(
    topology: Topology, environment: EnvironmentName, images: Mapping[str, ResolvedImage], subnet: str
) -> set[ServerKind]:
    """The kinds of which this environment has a server, also those that run on request only."""
    return {server.kind for server in _plan_servers(PlanDraft(topology, environment, images, subnet))}


def _plan_servers(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """Plans the servers of every kind. Raises BadInput for an entry of ``servers`` that no kind has planned."""
    servers: list[ServerSpec] = []
    for kind in KINDS.values():
        servers += planner_of(kind)(draft)
    for kind_name, entry in draft.topology.servers.items():
        if not any(server.kind == kind_name and server.name == entry.name for server in servers):
            raise BadInput(
                f"servers.{kind_name}: no server of that kind is planned from this section.",
                next_step="remove it, or see CONTRIBUTING.md on how to add a kind of server",
            )
    further_names = host_names(draft.topology)
    for index, server in enumerate(servers):
        if server.app in further_names:
            # In front, because the last alias is the fully qualified name.
            servers[index] = replace(server, aliases=(*further_names[server.app], *server.aliases))
    return tuple(servers)


def secret_names_of(server: ServerSpec) -> set[str]:
    """Returns the names of the secrets whose values the server or its clients need."""
    texts = [*server.environment.values(), *(file.content for file in server.files)]
    if server.program:
        texts += server.program.given.values()
    names = {value for key, value in server.facts.items() if key.endswith("_secret")}
    for text in texts:
        names.update(PLACEHOLDER.findall(text))
    return names


def _choose(
    topology: Topology, servers: Sequence[ServerSpec], only: Sequence[str], kinds: frozenset[ServerKind] | None
) -> frozenset[str]:
    """Returns the names of the servers that ``only`` or else ``kinds`` selects, and of their dependencies."""
    selected: list[str] = []
    if only:
        for name in only:
            selected += _needed_by(topology, servers, name)
    elif kinds is not None:
        selected = [server.name for server in servers if server.kind in kinds]
    else:
        selected = sorted(_default_servers(servers))
    dependencies = {server.name: (*server.after, server.pod) for server in servers}
    return with_dependencies(selected, dependencies)


def _default_servers(servers: Sequence[ServerSpec]) -> frozenset[str]:
    """The servers of a stack without ``only`` and ``kinds``, apart from clusters that its services use."""
    return frozenset(server.name for server in servers if not KINDS[server.kind].on_request)


def _names_without_services(
    topology: Topology, names: Sequence[str], services: Sequence[ServerSpec]
) -> tuple[str, ...]:
    """Returns the names that do not stand for one of these services."""
    apps = {service.app for service in services}
    return tuple(name for name in names if deployment_or_none(name, topology) not in apps)


def _needed_by(topology: Topology, servers: Sequence[ServerSpec], given: str) -> tuple[str, ...]:
    """The names of the servers that ``given`` stands for, and of those that they cannot run without.

    A service also needs the service that declares its queues, and a cluster's node needs the other nodes.
    """
    needed = list(servers_to_start(given, servers))
    if any(server.kind == "service" and server.keeps_contract for server in needed) and has_coordinator(topology):
        needed += [server for server in servers if server.app == topology.services[COORDINATOR].name]
    # A single node would wait for the others until it times out.
    clustered = {server.kind for server in needed if KINDS[server.kind].cluster_name}
    needed += [server for server in servers if server.kind in clustered]
    return tuple(server.name for server in needed)
