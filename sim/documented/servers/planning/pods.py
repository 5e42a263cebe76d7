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
from sim.topology.plan.model import PLACEHOLDER, Plan, ServerKind, ServerSpec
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
    """Plan the servers of ``environment`` on ``subnet`` (a /24).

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
    servers = _servers(draft)
    replaced = services_named(topology, servers, only) if backing else ()
    named_servers = _without(topology, replaced, only)
    chosen = backing_servers(servers, replaced)
    if named_servers or not replaced:
        chosen |= _chosen(topology, servers, named_servers, kinds)
    if also:
        chosen |= _chosen(topology, servers, also, None)
    if chosen != _default_servers(servers):
        # Plan again, now knowing which servers will run, so that monitoring is configured only for those.
        draft = PlanDraft(
            topology, environment, images, subnet, environment_limits, chosen, declares_queues, backing, source_address
        )
        servers = _servers(draft)
    kept = tuple(server for server in servers if server.name in chosen)
    secrets = {name for server in (*kept, *replaced) for name in secret_names_of(server)}
    named = {server.name for server in kept} | {server.app for server in kept} | {server.kind for server in kept}
    return Plan(
        platform=topology.name,
        environment=environment,
        namespace=draft.environment.namespace,
        cluster_domain=topology.cluster_domain,
        subnet=subnet,
        source_address=source_address,
        servers=start_order(kept),
        secret_names=tuple(sorted(secrets)),
        departures=(
            *(d for d in draft.departures if d.server in named),
            *stack_differences(topology, environment, kept),
        ),
        pause_image=images["pause"],
        tools_image=images["network-tools"],
        policies=documented_policies(
            topology, environment, metrics_endpoint(images["object-store"], topology.object_store.api_port)[0]
        )
        + added_policies(topology, environment, chosen),
    )


def server_kinds(
    topology: Topology, environment: EnvironmentName, images: Mapping[str, ResolvedImage], subnet: str
) -> set[ServerKind]:
    """The kinds of which this environment has a server, also those that run on request only."""
    return {server.kind for server in _servers(PlanDraft(topology, environment, images, subnet))}


def _servers(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    planned = tuple(server for kind in KINDS.values() for server in planner_of(kind)(draft))
    for kind, documented in draft.topology.servers.items():
        if documented.name not in {server.name for server in planned if server.kind == kind}:
            raise BadInput(
                f"servers.{kind}: no server of that kind is planned from this section.",
                next_step="remove it, or see CONTRIBUTING.md on how to add a kind of server",
            )
    more = host_names(draft.topology)
    # In front, because the last alias is the fully qualified name.
    return tuple(replace(s, aliases=(*more[s.app], *s.aliases)) if s.app in more else s for s in planned)


def secret_names_of(server: ServerSpec) -> set[str]:
    """The secrets whose values the server or its clients need."""
    texts = [*server.environment.values(), *(file.content for file in server.files)]
    texts += server.program.given.values() if server.program else ()
    found = {name for text in texts for name in PLACEHOLDER.findall(text)}
    return found | {value for key, value in server.facts.items() if key.endswith("_secret")}


def _chosen(
    topology: Topology, servers: Sequence[ServerSpec], only: Sequence[str], kinds: frozenset[ServerKind] | None
) -> frozenset[str]:
    after = {server.name: (*server.after, server.pod) for server in servers}
    if only:
        return with_dependencies([name for given in only for name in _needed_by(topology, servers, given)], after)
    if kinds is not None:
        return with_dependencies([server.name for server in servers if server.kind in kinds], after)
    return with_dependencies(sorted(_default_servers(servers)), after)


def _default_servers(servers: Sequence[ServerSpec]) -> frozenset[str]:
    """The servers of a stack without ``only`` and ``kinds``, apart from clusters that its services use."""
    return frozenset(server.name for server in servers if not KINDS[server.kind].on_request)


def _without(topology: Topology, services: Sequence[ServerSpec], names: Sequence[str]) -> tuple[str, ...]:
    """``names`` without the services' own pods."""
    apps = {service.app for service in services}
    return tuple(name for name in names if deployment_or_none(name, topology) not in apps)


def _needed_by(topology: Topology, servers: Sequence[ServerSpec], given: str) -> tuple[str, ...]:
    """The names of the servers that ``given`` stands for, and of those that they cannot run without.

    A service also needs the service that declares its queues, and a cluster's node needs the other nodes.
    """
    found = list(servers_to_start(given, servers))
    if any(server.kind == "service" and server.keeps_contract for server in found) and has_coordinator(topology):
        found += [server for server in servers if server.app == topology.services[COORDINATOR].name]
    # A single node would wait for the others until it times out.
    clustered = {server.kind for server in found if KINDS[server.kind].cluster_name}
    found += [server for server in servers if server.kind in clustered]
    return tuple(server.name for server in found)
