"""Applies the manifests or finds their workloads, waits for each, and tries each port of each Service."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from itertools import chain

from sim.cluster.cache import Cache
from sim.cluster.drilled import DrilledCluster
from sim.cluster.probing.relay import relay_in
from sim.cluster.resources import NETWORK_POLICIES
from sim.history import History
from sim.manifests.discover.inventory import Inventory
from sim.stacks.saved.cluster_state import APPLIED_FILE
from sim.support.stored_files import HISTORY_FILE
from sim.verify.checks.judge import VerifyEvidence
from sim.verify.cluster import held_pods
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.existing_workloads import find_workloads
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.view import WorkloadView
from sim.verify.context import Verification
from sim.verify.deployment import egress_block
from sim.verify.deployment.adaptations import Adapted, Supply, adapt
from sim.verify.deployment.applying import AdaptedManifests
from sim.verify.deployment.cluster_source import drilled_cluster, installed_operators
from sim.verify.deployment.confinement import (
    Confinement,
    confine,
    use_loaded_images,
    why_not_applied,
    with_applied_labels,
)
from sim.verify.deployment.helm.installer import Installer
from sim.verify.deployment.helm.releases import releases_in
from sim.verify.deployment.image_supply import supply_for
from sim.verify.deployment.inspection import inspect_servers
from sim.verify.deployment.machine_size import size_warning
from sim.verify.deployment.operators.adapting import adapt_to_operators, available_operators
from sim.verify.deployment.operators.ignored import ignored_fields
from sim.verify.deployment.operators.starting import Operators
from sim.verify.deployment.placement import crowd_one_node
from sim.verify.deployment.readiness_delays import shorten_delays
from sim.verify.deployment.reuse import Earlier, mark_inputs
from sim.verify.deployment.service_ports import try_services
from sim.verify.deployment.startup import Startup
from sim.verify.events import operations as ops
from sim.verify.events.copies import FIRST_COPY
from sim.verify.images import images_of
from sim.verify.report.time_spent import RunPhase
from sim.verify.saved.inventory import Places, reduced


@contextmanager
def deployed(context: Verification) -> Iterator[Deployed]:
    """Yields the workloads on their cluster, once each is ready or has its cause in the history.

    For ``context.once``.
    """
    cluster = context.once(drilled_cluster)
    state = context.state
    state.kept_cluster = cluster.kept.id if cluster.kept else ""
    state.stopwatch.begin(RunPhase.STARTING, "sim's own pods")
    with ExitStack() as undo:
        # The file gets the lines of further copies when the report is saved.
        file = context.folder / HISTORY_FILE if state.copy == FIRST_COPY else None
        history = undo.enter_context(closing(History(file, context.hooks.on_observation)))
        state.histories.append(history)
        stopping = threading.Event()
        undo.callback(stopping.set)
        view = WorkloadView(Cache(cluster.api, stopping, cluster.namespaces))
        view.wait_until_synced()
        cluster.image_for(cluster.probe_image)  # now, or the kubelet's pull may give up on a busy machine
        state.origin_s = state.origin_s or state.clock.now_s()
        state.deployed_inventories.append(context.inventory)
        recorder = Recorder(history, state.clock, state.origin_s, ops.STARTS, copy=state.copy)
        platform = Deployed(
            cluster=cluster,
            relay=undo.enter_context(relay_in(cluster)),
            view=view,
            recorder=recorder,
            inventory=context.inventory,
            provided={},
            say=context.say,
            note=context.note,
            supplies=context.supplies,
            stopwatch=state.stopwatch,
            meter=undo.enter_context(cluster.metering()),
        )
        places = Places(lambda object_id, path: platform.inventory.locate(object_id, *path))
        state.evidence = lambda: VerifyEvidence.from_history(
            chain(*state.histories), reduced(platform.inventory, places), context.topology
        )
        undo.enter_context(platform.symptoms.in_background())
        if context.hooks.attach:
            context.hooks.attach(platform)
            Startup(context, platform, AdaptedManifests(platform, objects={})).only_wait()
        elif cluster.capabilities.deploys_workloads:
            _deploy(context, platform)
        else:
            _find_existing(context, platform)
        state.stopwatch.begin(RunPhase.CHECKING, "the workloads")
        if not context.hooks.is_for_developer:  # the start has waited for the ports of the pods that are new
            try_services(platform)
        if cluster.capabilities.deploys_workloads:
            inspect_servers(platform)
        state.is_deployed = True
        context.hooks.on_started(platform)
        if cluster.kept:
            context.hooks.on_deployed(context, platform)
        yield platform
        context.say("cleaning up")


def _deploy(context: Verification, platform: Deployed) -> None:
    """Adapts the manifests to the cluster and its images, and starts them."""
    cluster = platform.cluster
    platform.stopwatch.begin(RunPhase.STARTING, "images")
    supply = supply_for(context, cluster, context.inventory, platform.recorder)
    context.hooks.on_images_supplied(supply.chosen)
    platform.stopwatch.begin(RunPhase.STARTING, "the workloads")
    adapted = adapt(context.inventory, supply)
    platform.provided = adapted.provided
    platform.applied = adapted.objects
    manifests = AdaptedManifests(platform, adapted.objects)
    operators = confinement = None
    if cluster.capabilities.controls_nodes:
        platform.may_lack_memory = bool(context.once(size_warning))
        installed = context.once(installed_operators)
        adapt_to_operators(adapted, context.inventory, installed.running, context.options.images)
        operators = Operators(context, manifests, installed, available_operators(adapted, context.inventory))
        platform.ignored_fields = ignored_fields(context.inventory, real_groups={*installed.running, *operators.own})
        if ignored := sorted(set(chain(*platform.ignored_fields.values()))):
            platform.note(f"sim's stand-ins for operators ignore {', '.join(ignored)}")
    if cluster.capabilities.deploys_on_foreign_nodes:
        confinement = egress_block.start_listener(cluster)
        confine(adapted, context.inventory, confinement)
        use_loaded_images(adapted, context.inventory, context.options.deploy.context if context.options.deploy else "")
    if context.options.shortens_delays:
        platform.delays = shorten_delays(adapted, context.inventory)
    context.state.replacements += adapted.replacements
    context.state.notes += adapted.notes()
    if confinement:
        _block_egress(platform, manifests, confinement)
    else:
        crowd_one_node(cluster)
        cluster.attempts().start()
    if cluster.kept:
        held_pods.release_all(cluster.api)
        manifests.earlier = Earlier.read(platform, cluster.kept.folder / APPLIED_FILE)
        context.hooks.settle_values(context, manifests.earlier)
        mark_inputs(adapted, list(context.inventory.workloads), manifests.earlier)
        context.hooks.before_update(manifests.earlier)
        context.state.resources.callback(manifests.earlier.save)
        manifests.earlier.prune(adapted.objects)
    startup = Startup(context, platform, manifests, operators)
    if cluster.capabilities.controls_nodes and (releases := releases_in(context.manifests)):
        startup.helm = Installer(
            manifests, releases, partial(adapt_for_helm, context, cluster, supply), context.state.resources
        )
    if context.scope:
        unneeded = adapted.provided.keys() - context.scope.started
        startup.unstarted = {workload_id: adapted.provided.pop(workload_id) for workload_id in unneeded}
    startup.apply_and_wait()
    if manifests.earlier:
        manifests.earlier.save()


def adapt_for_helm(context: Verification, cluster: DrilledCluster, supply: Supply, inventory: Inventory) -> Adapted:
    """Adapts what only Helm has rendered. ``supply`` is for the objects that sim knew before."""
    if images_of(inventory, supply.chosen).keys() - images_of(context.inventory, supply.chosen).keys():
        supply = supply_for(context, cluster, inventory)
    return adapt(inventory, supply, all_helm_hooks=True)


def _block_egress(platform: Deployed, manifests: AdaptedManifests, confinement: Confinement) -> None:
    """Applies the user's NetworkPolicies and sim's, and proves the block before any workload is applied."""
    for workload in platform.inventory.workloads:
        if workload.id.kind != "CronJob" and (why := why_not_applied(workload.id, confinement.checks)):
            platform.recorder.leave_out(str(workload.id), why)
    platform.say("proving that egress is blocked")
    manifests.apply(object_id for object_id in manifests.objects if object_id.kind == NETWORK_POLICIES.kind)
    workloads = [with_applied_labels(workload, manifests.objects) for workload in platform.workloads]
    canaries = egress_block.block_egress(platform.cluster, confinement, workloads, manifests.objects.values())
    platform.note(
        f"egress was blocked except for DNS: {canaries} of {canaries} canaries proved it before any workload was"
        " applied, and each pod waited for it in an init container, which adds to its start"
    )


def _find_existing(context: Verification, platform: Deployed) -> None:
    """Finds the manifests' workloads as somebody else has deployed them, and waits for them."""
    cluster = platform.cluster
    existing = find_workloads(context.inventory, platform.view, cluster.namespaces, context.note)
    platform.inventory = existing.inventory
    if consent := context.options.consent:
        for namespace, why in consent.refused.items():
            platform.recorder.leave_out(f"the namespace {namespace}", why)
    for workload_id in existing.absent:
        platform.recorder.leave_out(str(workload_id), "it is not deployed in this cluster", on_purpose=False)
    platform.provided = {
        workload.id: {container.name: cluster.image_for(container.image) for container in workload.containers}
        for workload in existing.inventory.workloads
        if workload.id in existing.present
    }
    Startup(context, platform, AdaptedManifests(platform, objects={})).only_wait()
