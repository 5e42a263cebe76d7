"""The plan of the platform on a cluster: which of a stack's servers it has there, and with which images."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING

from sim.cluster.documented_images import resolve_documented
from sim.cluster.inspection.parts import cluster_parts
from sim.documented.backends.preparing import StackOptions, check_budget, check_names, planner, real_services
from sim.documented.kubernetes.objects import OUTSIDE_THE_OVERLAY
from sim.documented.render.documented import documented_images
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.planning.pods import COMPONENTS
from sim.engine.images.golden import image_id
from sim.engine.images.layers import exported
from sim.errors import BadInput
from sim.support.wording import Say
from sim.topology.load import TopologyFile
from sim.topology.plan.model import Departure, Plan, ServerKind
from sim.topology.plan.resolver import servers_to_start

if TYPE_CHECKING:
    import docker

KINDS_ON_A_CLUSTER: frozenset[ServerKind] = frozenset(name for name, kind in KINDS.items() if kind.on_kubernetes)
_ABSENT = "it does not run", "the rendered overlay does not have it"
_BESIDE = ("sim deploys it, without access to the node's files", "the rendered overlay does not have it")


def check_options(options: StackOptions) -> None:
    """Rejects an option that the rendered overlay decides instead. Raises BadInput."""
    given = {
        "--limits": options.environment_limits or not options.enforce_limits,
        "--policies": options.policies is not None,
        "--no-policies": not options.enforce_policies,
        "--audit": options.audit_policies,
        "--with": bool(options.also),
    }
    for option in (option for option, used in given.items() if used):
        raise BadInput(
            f"{option} does not work on Kubernetes: the rendered overlay is applied as it is.",
            next_step=f"omit {option}; or sim cluster up, then kubectl apply -k of a tree that you have edited",
        )


def checked_plan(document: TopologyFile, options: StackOptions) -> Plan:
    """Returns the plan, without images.

    Raises BadInput for unknown names, and for servers that a cluster does not have.
    """
    planned = check_names(document, options)
    if clusters := document.topology.environments[planned.environment].clusters:
        raise BadInput(
            f"The environment {planned.environment} uses {', '.join(clusters)}, for which no manifests are rendered.",
            next_step="another --env, or omit --on kubernetes",
        )
    for name in options.only:
        for server in servers_to_start(name, planned.servers):
            if server.kind not in KINDS_ON_A_CLUSTER:
                raise BadInput(f"The rendered overlay has no {server.app}.", next_step="omit --on kubernetes")
    return _on_a_cluster(planned)


def prepare_plan(
    client: docker.DockerClient, document: TopologyFile, options: StackOptions, say: Say
) -> Callable[[str], Plan]:
    """Get the images that the nodes will run and check the memory. Returns a function from the subnet to the plan."""
    planned = checked_plan(document, options)
    check_budget(client, planned)
    images = dict(documented_images(document.topology))
    for component in sorted({server.image.component for server in planned.servers} & set(COMPONENTS)):
        found = resolve_documented(client, document.topology, images[component].reference, say)
        images[component] = replace(found, component=component) if found else images[component]
    images |= real_services(client, document.topology, options, planned, say)
    for component in {server.image.component for server in planned.servers} & images.keys():
        if found_id := image_id(client, images[component].reference):
            exported(client, found_id)  # now, while no pod competes for the cores
    plan_on = planner(document, options, images)
    return lambda subnet: replace(_on_a_cluster(plan_on(subnet)), cluster_parts=cluster_parts(client))


def _on_a_cluster(plan: Plan) -> Plan:
    kept = tuple(server for server in plan.servers if server.kind in KINDS_ON_A_CLUSTER)
    absent = [server for server in plan.servers if server.kind not in KINDS_ON_A_CLUSTER]
    absent_names = {server.name for server in absent}
    departures = (
        *(Departure(server.name, *_ABSENT, server.section) for server in absent),
        *(Departure(server.name, *_BESIDE, server.section) for server in kept if server.kind in OUTSIDE_THE_OVERLAY),
        *(departure for departure in plan.departures if departure.server not in absent_names),
    )
    return replace(plan, servers=kept, departures=departures)
