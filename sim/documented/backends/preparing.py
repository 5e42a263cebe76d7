"""Prepares a stack from a topology file: resolves images, creates the plan and checks the memory; starts nothing."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

from sim.documented.servers.kinds import KINDS
from sim.documented.servers.planning.budget import budget, does_not_fit
from sim.documented.servers.planning.differences import EVERY_SERVER, POLICIES
from sim.documented.servers.planning.pods import COMPONENTS, build_plan, server_kinds
from sim.documented.servers.service.plan import given_images
from sim.documented.topology.plan.backing import one_node_departure, with_one_broker_node
from sim.errors import BadInput, RigError
from sim.policies.objects import NetworkPolicy
from sim.servers.mysql.startup import server_flags
from sim.support.wording import Say
from sim.topology.load import TopologyFile
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import chosen_environment
from sim.topology.plan.model import Departure, Plan, ServerKind
from sim.topology.plan.resolver import by_deployment
from sim.topology.programs import programs
from sim.topology.resolved_image import ResolvedImage
from sim.topology.software import component_images
from sim.verdict import Fidelity

if TYPE_CHECKING:
    import docker

    from sim.documented.containers.lifecycle import StackSpec

_ANY_SUBNET = "192.0.2.0/24"
"""Until a stack starts: the range for documentation (RFC 5737); no packet is sent there."""


def _unresolved_images(real: Mapping[str, str]) -> Mapping[str, ResolvedImage]:
    """Placeholders for every component, and for the ``real`` images of services."""
    named = {**dict.fromkeys(COMPONENTS, ""), **real}
    return {
        name: ResolvedImage(name, image, image, "", name, "0", Fidelity.DOCUMENTED) for name, image in named.items()
    }


@dataclass(frozen=True, slots=True)
class StackOptions:
    """The stack that the user asked for.

    ``environment`` is one of the topology's, empty for its default. ``only`` lists services or servers; ``kinds`` are
    the server kinds that the scenarios need; ``images``: deployment → real image, instead of the stand-in or the
    topology's image; ``policies`` replace the topology's network policies; ``audit_policies`` counts what they would
    deny and drops nothing. ``backing`` starts what the services of ``only`` use, without the services;
    ``one_broker_node`` starts one RabbitMQ node instead of the cluster; ``also`` lists servers that run on request
    only.
    """

    topology_path: Path | None = None
    environment: EnvironmentName = "development"
    only: tuple[str, ...] = ()
    kinds: frozenset[ServerKind] | None = None
    environment_limits: bool = False
    enforce_limits: bool = True
    enforce_policies: bool = True
    name: str = ""
    images: Mapping[str, str] = field(default_factory=dict)
    policies: tuple[NetworkPolicy, ...] | None = None
    audit_policies: bool = False
    backing: bool = False
    one_broker_node: bool = False
    also: tuple[str, ...] = ()


def on_single_servers(document: TopologyFile, say: Say) -> TopologyFile:
    """Returns the topology without its clustered servers. They have no manifests, so no service may name them."""
    environments = dict(document.topology.environments)
    for name, environment in environments.items():
        if environment.clusters:
            say(f"{name}: its manifests have the single servers, not {', '.join(environment.clusters)}")
            environments[name] = environment.model_copy(update={"clusters": ()})
    return TopologyFile(document.text, document.topology.model_copy(update={"environments": environments}))


def planner(
    document: TopologyFile, options: StackOptions, images: Mapping[str, ResolvedImage], source_address: str = ""
) -> Callable[[str], Plan]:
    """Returns a function that creates the plan for a given subnet.

    ``images`` may lack components that no requested server runs. Raises BadInput for an unknown environment.
    """
    all_images = {**_unresolved_images(real_images(document.topology, options)), **images}
    environment = chosen_environment(document.topology, options.environment)
    topology = with_one_broker_node(document.topology) if options.one_broker_node else document.topology

    def plan_on(subnet: str) -> Plan:
        plan = build_plan(
            topology,
            environment,
            all_images,
            subnet,
            only=options.only,
            kinds=options.kinds,
            environment_limits=options.environment_limits,
            backing=options.backing,
            also=options.also,
            source_address=source_address,
        )
        plan = replace(plan, departures=_departures_with(options, plan, document.topology))
        policies = plan.policies if options.policies is None else options.policies
        return replace(plan, policies=policies, audit_policies=options.audit_policies)

    return plan_on


def _departures_with(options: StackOptions, plan: Plan, topology: Topology) -> tuple[Departure, ...]:
    """Adds the differences from the document that the user's options make."""
    departures = list(plan.departures)
    if options.one_broker_node:
        departures.append(one_node_departure(topology))
    if not options.enforce_limits:
        section = topology.environments[plan.environment].section
        departures.append(Departure(EVERY_SERVER, "no resource limit is applied", "--limits none", section))
    is_enforced = options.enforce_policies and not options.audit_policies
    if options.policies is not None or not is_enforced:
        what = "yours replace the documented ones" if is_enforced else "they block nothing"
        departures = [departure for departure in departures if departure.server != POLICIES]
        departures.append(Departure(POLICIES, what, "as requested", topology.security.network_policies.section))
    return tuple(departures)


def available_kinds(topology: Topology, environment: EnvironmentName) -> set[ServerKind]:
    """The kinds of servers that a stack of this environment can have."""
    return server_kinds(topology, environment, _unresolved_images(given_images(topology)), _ANY_SUBNET)


def complete_plan(document: TopologyFile, environment: EnvironmentName) -> Plan:
    """The environment's complete stack, with the servers that run on request only, and without images."""
    return planner(document, StackOptions(environment=environment, kinds=frozenset(KINDS)), {})(_ANY_SUBNET)


def real_images(topology: Topology, options: StackOptions) -> Mapping[str, str]:
    """Deployment → reference. The user's images take precedence over the topology's."""
    return {**given_images(topology), **options.images}


def check_names(
    document: TopologyFile, options: StackOptions, images: Mapping[str, ResolvedImage] | None = None
) -> Plan:
    """Checks all names before connecting to an engine. Raises BadInput for one that the topology does not have.

    Returns the plan, from which everything else is read until the stack starts. Its images may be placeholders.
    """
    by_deployment(options.images, document.topology)
    plan = planner(document, options, images or {})(_ANY_SUBNET)
    unused = options.images.keys() - {server.app for server in plan.servers}
    if unused:
        what = f"An image for {min(unused)} would change nothing: this stack does not run it."
        raise BadInput(what, next_step="omit it")
    return plan


def prepare(
    client: docker.DockerClient, document: TopologyFile, options: StackOptions, say: Say, planned: Plan | None = None
) -> StackSpec:
    """Gets the images, creates the plan, checks the memory. ``planned`` is what :func:`check_names` returned.

    Raises BadInput for unknown names, RigError when an image or memory is lacking.
    """
    from sim.engine.tunnel.route import open_route  # noqa: PLC0415 - the engine's libraries load only when one is used

    images = prepare_images(client, document, options, say, planned)
    return stack_spec(document, options, images, open_route(client).source_address)


def prepare_images(
    client: docker.DockerClient,
    document: TopologyFile,
    options: StackOptions,
    say: Say,
    planned: Plan | None = None,
    *,
    beside: Sequence[Plan] = (),
) -> Mapping[str, ResolvedImage]:
    """Gets all images and checks that the stack fits into memory, together with those ``beside`` it.

    Raises RigError when an image or memory is lacking.
    """
    from sim.engine.connection import warn_of_podman  # noqa: PLC0415 - as above

    warn_of_podman(client, say)
    planned = planned or planner(document, options, {})(_ANY_SUBNET)
    real = real_services(client, document.topology, options, planned, say)
    images = {**images_for(document.topology, options, say, planned=planned), **real}
    check_budget(client, planned, beside)
    return images


def stack_spec(
    document: TopologyFile, options: StackOptions, images: Mapping[str, ResolvedImage], source_address: str = ""
) -> StackSpec:
    """The specification of the stack to start, with these images."""
    from sim.documented.containers.lifecycle import StackSpec  # noqa: PLC0415 - the engine's libraries load only when one is used

    plan_on = functools.cache(planner(document, options, images, source_address))
    return StackSpec(options.name, document.text, plan_on, options.enforce_limits, options.enforce_policies)


def real_services(
    client: docker.DockerClient, topology: Topology, options: StackOptions, planned: Plan, say: Say
) -> Mapping[str, ResolvedImage]:
    """Builds or pulls the real images of the services that this stack runs. Raises RigError without one."""
    running = {server.app for server in planned.servers}
    given = {name: image for name, image in real_images(topology, options).items() if name in running}
    if not given:
        return {}
    from sim.engine.images.custom import resolve_custom  # noqa: PLC0415 - only for those who have real images
    from sim.engine.images.own_build import build_own  # noqa: PLC0415

    # An image on the command line takes precedence over a build in the topology.
    builds = {
        program.name: program
        for program in programs(topology).values()
        if program.build and program.name not in options.images
    }
    images = {}
    for name, reference in given.items():
        if name in builds:
            images[name] = build_own(client, builds[name], say)
        else:
            images[name] = resolve_custom(client, name, reference, offline=False, say=say)
    return images


def images_for(
    topology: Topology, options: StackOptions, say: Say, *, golden: bool = True, planned: Plan | None = None
) -> Mapping[str, ResolvedImage]:
    """Gets every image that the servers need. With ``golden``, MySQL's has an initialised data directory."""
    from sim.engine.images.ensure import ensure_images  # noqa: PLC0415

    planned = planned or planner(TopologyFile("", topology), options, {})(_ANY_SUBNET)
    images = dict(ensure_images(_components(planned), say=say, named=component_images(topology)))
    if golden and "mysql" in images:
        from sim.engine.images.golden import golden_mysql  # noqa: PLC0415

        flags = server_flags(images["mysql"], topology.database_server.args)
        images["mysql"] = golden_mysql(images["mysql"], flags, say)
    return images


def missing_optional_images(topology: Topology, kinds: Iterable[ServerKind], say: Say) -> Mapping[ServerKind, RigError]:
    """Gets the images of the kinds whose image is optional. Returns the error for each that is not available."""
    optional = [kind for kind in sorted(kinds) if KINDS[kind].optional_image]
    if not optional:
        return {}
    from sim.engine.connection import connect  # noqa: PLC0415
    from sim.engine.images.ensure import ensure_images  # noqa: PLC0415 - the engine's libraries load only when one is used

    client = connect()
    missing = {}
    for kind in optional:
        try:
            ensure_images([KINDS[kind].image], say=say, client=client, named=component_images(topology))
        except RigError as error:
            missing[kind] = error
    return missing


def _components(planned: Plan) -> Sequence[str]:
    """Returns the components of the image lock that the plan needs."""
    needed = {server.image.component for server in planned.servers}
    return (*sorted(needed & set(COMPONENTS)), "pause", "network-tools")


def check_budget(client: docker.DockerClient, plan: Plan, beside: Sequence[Plan] = ()) -> None:
    """Raises RigError with a table when this plan and those ``beside`` it do not fit into the host's free memory."""
    from sim.engine.host import available_memory_bytes  # noqa: PLC0415

    available_bytes, cpus = available_memory_bytes(client)
    memory = budget(plan, available_bytes, cpus, beside)
    if not memory.fits:
        advice = "a smaller --jobs" if beside else "sim up --only auth,orders for a part of it"
        raise RigError(
            does_not_fit(memory),
            evidence="\n" + memory.table(),
            next_step=f"{advice}, or free some memory (sim sweep)",
        )
