"""Applies the platform to a running cluster and waits for it; opens one that was applied before."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from sim.cluster.api import KubernetesApi
from sim.cluster.applying import Applier, in_order
from sim.cluster.inspection.parts import with_installed
from sim.cluster.manifests import ManifestsToApply
from sim.cluster.operators import certificates
from sim.cluster.operators.kinds import CERTIFICATES
from sim.cluster.operators.objects import secret_values
from sim.cluster.operators.real.installing import installed_operators
from sim.cluster.operators.secret_store import NAMESPACE, entry_name, stored_secrets
from sim.cluster.resources import SECRETS
from sim.cluster.running import RunningCluster
from sim.documented.backends.preparing import complete_plan
from sim.documented.containers.startup import Progress
from sim.documented.kubernetes.objects import beside_the_overlay, planned_objects
from sim.documented.kubernetes.stack import ClusterStack, SavedPlatform, load_platform, save_platform
from sim.documented.kubernetes.starting import wait_for_jobs, wait_for_rollouts, wait_for_servers
from sim.documented.kubernetes.under_test import ClusterAccess
from sim.documented.servers.rabbitmq.plan import COOKIE_SECRET
from sim.documented.servers.vault.entries import vault_places
from sim.errors import BadInput, Refused, Unreachable
from sim.stacks.saved import active_faults, freshness, state
from sim.stacks.saved.state import StackState
from sim.support.waiting import poll
from sim.topology.load import TopologyFile, parse_topology
from sim.topology.model import Topology
from sim.topology.plan.model import Plan

if TYPE_CHECKING:
    import docker

_RECORDING_DEADLINE_S = 60.0
_SHOWN_REFUSALS = 10


def deploy_platform(
    client: docker.DockerClient,
    running: RunningCluster,
    plan: Plan,
    images: Mapping[str, str],
    progress: Progress,
) -> ClusterStack:
    """Deploys the platform.

    ``images``: deployment → the user's own. Raises BadInput for refused manifests, NotReady for a server.
    """
    access = _access(running, images)
    cluster = running.cluster
    began = datetime.now(UTC).isoformat(timespec="seconds")
    secrets = platform_secrets(running.api, access.document.topology, plan.secret_names)
    saved = StackState(
        id=cluster.id,
        created_at=began,
        kept=running.keep,
        ready=False,
        configuration="",
        topology=cluster.topology,
        plan=plan,
        secrets=secrets,
    )
    manifests = platform_manifests(access, plan)
    earlier = load_platform(cluster)
    save_platform(cluster, earlier or SavedPlatform(saved, images))
    _apply(running, manifests)
    if earlier is not None:
        wait_for_rollouts(ClusterStack(client, access, saved), manifests.objects)
    spans = wait_for_servers(ClusterStack(client, access, saved), progress)
    stack = ClusterStack(client, access, replace(saved, spans=spans, ready=True, secrets=_secrets(running, plan)))
    stack.follow_pods()
    wait_for_jobs(stack, manifests.objects)
    stack.wait_for_cluster()
    state.save_authority(stack.saved)
    if earlier is None or not earlier.state.ready:
        contents = poll(
            stack.record_contents,
            stack.clock,
            deadline_s=_RECORDING_DEADLINE_S,
            retry=Unreachable,
        )
        freshness.save(stack.id, contents)
        save_platform(cluster, SavedPlatform(stack.saved, images))
    return stack


def platform_manifests(access: ClusterAccess, plan: Plan) -> ManifestsToApply:
    """What is applied for the plan."""
    manifests = access.manifests(access.overlay(plan.environment))
    objects = planned_objects(manifests.objects, plan, complete_plan(access.document, plan.environment))
    return replace(manifests, objects=[*objects, *beside_the_overlay(plan, access.document.topology)])


def saved_platform(running: RunningCluster) -> SavedPlatform:
    """Reads the saved platform. Raises BadInput unless the platform has come up on that cluster."""
    found = load_platform(running.cluster)
    if found is None or not found.state.ready:
        raise BadInput(
            f"sim has not deployed the platform on cluster {running.cluster.id}.",
            next_step=f"sim up --on kubernetes --stack {running.cluster.id}; or sim cluster status",
        )
    return found


def open_platform(client: docker.DockerClient, running: RunningCluster) -> ClusterStack:
    """Opens the platform's stack. Raises BadInput as :func:`saved_platform` does."""
    saved = saved_platform(running)
    secrets = _secrets(running, saved.state.plan)
    parts = with_installed(saved.state.plan.cluster_parts, installed_operators(running.api))
    plan = replace(saved.state.plan, cluster_parts=parts)
    stack = ClusterStack(client, _access(running, saved.images), replace(saved.state, plan=plan, secrets=secrets))
    stack.follow_pods()
    return stack


def heal_platform(stack: ClusterStack) -> None:
    """Heal the faults that a dead sim process has left. The caller holds the cluster's lock."""
    active_faults.heal(stack.id, stack.engine, active_faults.is_orphaned, stack.wait_ready)


def _access(running: RunningCluster, images: Mapping[str, str]) -> ClusterAccess:
    text = running.cluster.topology
    return ClusterAccess(running, TopologyFile(text, parse_topology(text, "the cluster's topology")), images)


def _apply(running: RunningCluster, manifests: ManifestsToApply) -> None:
    applier = Applier(running.api, "sim")
    refusals = []
    for wanted in in_order(manifests.objects):
        try:
            applier.apply(wanted)
        except Refused as error:
            refusals.append((wanted, error.evidence))
    if refusals:
        raise BadInput(
            f"The API server rejected {len(refusals)} of the overlay's {len(manifests.objects)} objects.",
            evidence="\n".join(manifests.refusal(*refusal) for refusal in refusals[:_SHOWN_REFUSALS]),
            next_step="sim render kustomize DIR writes these files; they follow from the topology",
        )


def _secrets(running: RunningCluster, plan: Plan) -> dict[str, str]:
    """The store's, but for those that operators make: the broker's cookie and the ingress' certificate."""
    api = running.api
    topology = parse_topology(running.cluster.topology, "the cluster's topology")
    found = platform_secrets(api, topology, plan.secret_names)
    for node in plan.of_kind("rabbitmq")[:1]:
        for cookie in secret_values(api.get(SECRETS, node.namespace, f"{node.app}-erlang-cookie")).values():
            found[COOKIE_SECRET] = cookie
    for ingress in plan.of_kind("traefik"):
        for certificate in api.items(CERTIFICATES, plan.namespace)[:1]:
            values = secret_values(api.get(SECRETS, plan.namespace, certificate["spec"]["secretName"]))
            parts = (certificates.KEY, certificates.CERTIFICATE, certificates.AUTHORITY)
            pem = "".join(values.get(part, "") for part in parts)
            found[ingress.facts["certificate_secret"]] = pem.replace("\n", "\\n")
    return found


def platform_secrets(api: KubernetesApi, topology: Topology, names: Iterable[str]) -> dict[str, str]:
    """Returns the plan's secrets by name, from the store that stands in for Vault on a cluster.

    An earlier release kept all in one entry, called like the platform. Its values carry over: volumes depend on them.
    """
    earlier = secret_values(api.get(SECRETS, NAMESPACE, entry_name(topology.name)))
    by_entry: dict[str, dict[str, str]] = {}
    for name, place in vault_places(topology, names).items():
        by_entry.setdefault(place.path, {})[place.name] = name
    secrets: dict[str, str] = {}
    for path, wanted in by_entry.items():
        carried_over = {property_: earlier[name] for property_, name in wanted.items() if name in earlier}
        values = stored_secrets(api, path, wanted, carried_over)
        secrets |= {name: values[property_] for property_, name in wanted.items()}
    return secrets
