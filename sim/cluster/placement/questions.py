"""The questions about a deployment on a target, in their order, on a control plane that lasts as long as they do."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from dataclasses import replace

from sim.clock import SystemClock
from sim.cluster.cache import Cache
from sim.cluster.control_plane.programs import CONTROLLER_MANAGER, SCHEDULER
from sim.cluster.dry_run.server import bare_control_plane
from sim.cluster.dry_run.session import DryRunSession
from sim.cluster.placement.loading import Loader
from sim.cluster.placement.losses import Losses
from sim.cluster.placement.pools import Pools
from sim.cluster.placement.release import CONTROLLED, SINGLE_PODS, Release
from sim.cluster.placement.settling import Settling
from sim.cluster.resources import NODES, PODS, Object
from sim.engine.connection import connect
from sim.manifests.diff.updates import is_recreated
from sim.manifests.pods import may_lead_to_pods
from sim.manifests.read.autoscalers import SCALED_OBJECT
from sim.manifests.target.model import Placement, SchedulerAnswer, SchedulerQuestion, Target, hpa_bounds
from sim.manifests.target.stripping import is_needed, stripped
from sim.manifests.workloads import WORKLOADS
from sim.support.object_id import ObjectId
from sim.support.plain import at

_CONTROLLERS = (CONTROLLER_MANAGER, SCHEDULER)
_MOST_REPLICAS = 5_000
_DECIDED_ELSEWHERE = ("nodeName", "schedulingGates", "resourceClaims")


def place(target: Target, objects: Mapping[ObjectId, Object], say: Callable[[str], None]) -> Placement:
    """Applies the objects, whose ids are ``in_target``, to a copy of the target. Raises SimError."""
    placement = Placement()
    placement.left_out = {known: why for known, data in objects.items() if (why := _why_not_placed(known, data))}
    new = {
        known: stripped(known, data)
        for known, data in objects.items()
        if is_needed(known) and known not in placement.left_out
    }
    # What a deployment tool deletes and creates again is no update.
    recreated = {known for known, data in objects.items() if known.kind == "Job" and is_recreated(data)}
    target = replace(target, objects={known: data for known, data in target.objects.items() if known not in recreated})
    with ExitStack() as stack:
        api, plane = stack.enter_context(bare_control_plane(connect(), say, _CONTROLLERS))
        session, clock, stopping = DryRunSession(api), SystemClock(), threading.Event()
        stack.callback(stopping.set)
        say(f"loading {target.name} into a control plane without kubelets")
        loader = Loader(session)
        loader.load(target, new)
        placement.unloaded = loader.unloaded
        own = {known for known in new if known.kind in {*CONTROLLED, *SINGLE_PODS}}
        settling = Settling(session, Cache(api, stopping).store(PODS), own, clock)
        pools = Pools(target.pools, api, loader, settling)
        pools.create()
        plane.start(_CONTROLLERS)
        settling.start()
        placed = {known: data for known, data in objects.items() if known not in placement.left_out}
        bounds = hpa_bounds({**target.objects, **placed})
        release = Release(
            new=new, bounds=bounds, session=session, loader=loader, settling=settling, placement=placement, clock=clock
        )
        say("asking the scheduler whether the pods fit")
        if _ask_about_release(release, pools):
            say("asking the scheduler about the loss of a node and of a zone")
            placement.answers += Losses(session, settling, pools, placement).answers()
    return placement


def _ask_about_release(release: Release, pools: Pools) -> bool:
    """Returns whether the pods fit at rest. If they do not, no other answer would say more."""
    placement = release.placement
    stalled = [short for short in release.apply() if short.workload.kind == "Deployment"]
    release.recreate(stalled)
    missing = pools.settle()
    placement.nodes = release.session.api.items(NODES)
    placement.pods = release.settling.pods()
    placement.answers.append(pools.answer(SchedulerQuestion.AT_REST, [*missing, *release.start_single_pods(pools)]))
    if missing:
        return False
    if stalled and not pools.added and not pools.groups_with_room():
        placement.answers.append(SchedulerAnswer(question=SchedulerQuestion.ROLLOUT, shortfalls=stalled))
    else:
        release.restart()
        placement.answers.append(rollout := pools.answer(SchedulerQuestion.ROLLOUT, pools.settle()))
        release.recreate(rollout.shortfalls)
        release.settling.settle(is_final=False)
    pools.remove_unused(placement.nodes)
    if release.scale_to_maxima():
        placement.answers.append(pools.answer(SchedulerQuestion.HPA_MAXIMA, pools.settle()))
    return True


def _why_not_placed(known: ObjectId, data: Object) -> str:
    replicas = at(data, "spec", "maxReplicas") or at(data, "spec", "maxReplicaCount") or at(data, "spec", "replicas")
    if (is_needed(known) or known.kind == SCALED_OBJECT) and isinstance(replicas, int) and replicas > _MOST_REPLICAS:
        return f"it asks for more than {_MOST_REPLICAS:,} replicas"
    if known.kind not in WORKLOADS:
        return "an operator may create pods for it" if may_lead_to_pods(known) else ""
    if not is_needed(known):
        return "sim does not run its controller"
    spec = at(data, *WORKLOADS[known.kind].template, "spec")
    if at(spec, "schedulerName") not in (None, "default-scheduler"):
        return "it has a scheduler of its own"
    return next((f"it sets {field}" for field in _DECIDED_ELSEWHERE if at(spec, field)), "")
