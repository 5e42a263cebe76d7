"""Lets the parts of ``sim verify`` work on a stack as it is, and undoes what a killed drill has left."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace

from sim.clock import SystemClock
from sim.cluster.cache import Cache
from sim.cluster.drilled import CORDONED, apply_undo, cordon_of
from sim.cluster.own_cluster import OwnCluster, mark_unused
from sim.cluster.probing.relay import Relay, relay_in
from sim.cluster.resources import JOBS, NODES, PODS, name_of
from sim.cluster.running import RunningCluster
from sim.develop.saved import SavedDeployment
from sim.develop.workloads import Workloads
from sim.engine.connection import connect
from sim.errors import RigError
from sim.history import History
from sim.manifests.discover.inventory import discover
from sim.manifests.discover.model import Workload
from sim.stacks.saved import cluster_state, state
from sim.verify.cluster import held_pods
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.view import CONTROLLERS, WorkloadView
from sim.verify.deployment.applying import AdaptedManifests, delete_jobs
from sim.verify.deployment.install_order import stages_of
from sim.verify.deployment.placement import keep_new_pods_from
from sim.verify.drills.drill import are_gone
from sim.verify.drills.faults.dependency import scale

_DELETION_TIMEOUT_S = 120.0
_REMOVE_RULES = "nft list tables | grep ' sim_' | while read -r table; do nft delete $table; done"


def describe_to(platform: Deployed, saved: SavedDeployment, stack_id: str) -> None:
    """Tells the platform what runs on its cluster. Findings still name the files as they are now."""
    applied = json.loads((state.folder(stack_id) / cluster_state.APPLIED_FILE).read_bytes())
    inventory = platform.inventory = replace(saved.inventory(), locator=platform.inventory.locator)
    platform.provided = dict(saved.provided)
    platform.view.done_jobs = saved.done_jobs()
    platform.applied = {known: applied[str(known)] for known in inventory.objects if str(known) in applied}
    platform.operators = {
        server: [workload for workload in inventory.workloads if workload.id in own] for server, own in saved.operators
    }


@contextmanager
def attached(running: RunningCluster, saved: SavedDeployment) -> Iterator[Deployed]:
    """Its history is kept nowhere."""
    with looked_at(running, saved) as platform, relay_in(platform.cluster) as platform.relay:
        yield platform


@contextmanager
def looked_at(running: RunningCluster, saved: SavedDeployment) -> Iterator[Deployed]:
    """Creates nothing in the cluster, so its relay reaches no pod."""
    cluster, stopping, clock = OwnCluster(connect(), running, _ignore, stays=True), threading.Event(), SystemClock()
    try:
        view = WorkloadView(Cache(running.api, stopping))
        view.wait_until_synced()
        platform = Deployed(
            cluster=cluster,
            relay=Relay(cluster),
            view=view,
            recorder=Recorder(History(), clock, clock.now_s()),
            inventory=discover({}),
            provided={},
            say=_ignore,
            note=_ignore,
        )
        describe_to(platform, saved, running.cluster.id)
        yield platform
    finally:
        stopping.set()


def _ignore(_text: str) -> None:
    pass


def require_recovery(platform: Deployed, workloads: Sequence[Workload], is_over: Callable[[], bool]) -> None:
    """Waits until they have all their pods again. Raises RigError."""
    causes = platform.wait_for(workloads, lambda workload: is_over() and platform.view.is_complete(workload), "")
    for failed, cause in causes.items():
        raise RigError(f"{failed} is not ready: {cause.reason}.", next_step=f"sim logs {failed.name}")


def migrate_again(running: RunningCluster, saved: SavedDeployment, workloads: Workloads) -> None:
    """Runs the Jobs again and gives the applications new pods, in the order of their start. Raises RigError."""
    with attached(running, saved) as platform:
        programs = [
            each for each in platform.programs() if str(each.id) not in saved.failures and each.id.kind != "Pod"
        ]
        old_pods = [are_gone(platform, program, platform.view.pods(program)) for program in programs]
        for stage in stages_of(programs, workloads.inventory) if programs else ():
            require_recovery(platform, stage.awaited, lambda: True)
            for program in stage.programs:
                _start_again(platform, program)
        require_recovery(platform, programs, lambda: all(is_gone() for is_gone in old_pods))


def _start_again(platform: Deployed, program: Workload) -> None:
    api = platform.cluster.api
    if program.id.kind != JOBS.kind:
        for pod in platform.view.pods(program):
            api.delete(PODS, program.namespace, name_of(pod))
        return
    delete_jobs(platform, [program])
    AdaptedManifests(platform, platform.applied).apply([program.id])


def undo_drills(running: RunningCluster, saved: SavedDeployment) -> None:
    """Ends cordons, freezes, held pods, packet rules and a scale of 0."""
    for node in running.api.items(NODES):
        if CORDONED in node["metadata"].get("annotations", ()):
            apply_undo(running.api, cordon_of(node)[1])
    held_pods.release_all(running.api)
    with attached(running, saved) as platform:
        keep_new_pods_from(platform.cluster, ())
        for workload in platform.workloads:
            if workload.id.kind in CONTROLLERS and not platform.view.wanted(workload):
                scale(platform, workload, workload.replicas)
            for pod in platform.view.pods(workload):
                with suppress(RigError, KeyError):  # it does not run
                    platform.cluster.in_network(pod, ("sh", "-c", _REMOVE_RULES))
                    for status in pod["status"]["containerStatuses"]:
                        platform.cluster.freeze(pod, status, frozen=False)
    if cluster_state.developed_in(running.cluster.id):  # any other is not trusted with --reuse again
        mark_unused(running.cluster.id)
