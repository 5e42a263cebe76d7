"""A node is cordoned and the workloads' pods are evicted from it, as by ``kubectl drain``."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field, replace
from functools import partial

from sim.cluster.api import NOT_FOUND
from sim.cluster.drilled import DrilledCluster, apply_undo, cordon_of
from sim.cluster.inspection.pod_status import is_ending
from sim.cluster.permissions import RBAC, Disruption, permissions
from sim.cluster.resources import NODES, PODS, Object, name_of, namespace_of, uid_of
from sim.errors import Refused
from sim.manifests.discover.model import Workload
from sim.stacks.effects import Effect
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import why_unschedulable
from sim.verify.cluster.shared_nodes import NodeUse
from sim.verify.cluster.view import controller_of
from sim.verify.drills.drill import Attempt, Drill, DrillTarget, Hit, Hits, are_gone, primary_pods
from sim.verify.drills.survey import READ_PDBS, Survey
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.drill_names import DRAINED, EVICTED

_EVICTION_RETRY_INTERVAL_S = 1.0
_BLOCKED_EVICTION_TIMEOUT_S = 10.0
"""An eviction that is refused for this long, while every pod is ready, is refused for good."""
_SWITCHOVER_TIMEOUT_S = 60.0
"""The same, where an operator may first move the primary to another pod."""
_SCHEDULING_TIMEOUT_S = 60.0
_RESCHEDULING_TIMEOUT_S = 15.0
"""How long the scheduler gets to try a pod again, once the pod in its way has ended."""
_NAMES_A_PDB = re.compile(r"disruption ?budget", re.IGNORECASE)
"""The status does not tell: 429 is also rate limiting, and overlapping PDBs give 500."""


def _select_busiest_node(
    survey: Survey, workloads: Sequence[Workload], _replaced: Collection[ObjectId]
) -> list[DrillTarget]:
    """Selects the node with pods of the most workloads, and among those with the most pods."""
    on_node: dict[str, list[DrillTarget]] = {}
    for workload in workloads:
        pods = survey.view.ready_pods(workload)
        for node in filter(survey.may_drain, {pod["spec"]["nodeName"] for pod in pods}):
            pod_names = tuple(name_of(pod) for pod in pods if pod["spec"]["nodeName"] == node)
            on_node.setdefault(node, []).append(DrillTarget(workload, pod_names, node=node))

    def size(targets: Sequence[DrillTarget]) -> tuple[int, int]:
        return len(targets), sum(len(target.pods) for target in targets)

    candidates = [on_node[node] for node in sorted(on_node)]
    return max(candidates, key=size, default=[])


def _select_targets(survey: Survey, workloads: Sequence[Workload], replaced: Collection[ObjectId]) -> list[DrillTarget]:
    """Selects the busiest node, and each primary that an operator has to move, wherever that is by then."""
    operated = [
        workload for workload in workloads if (server := survey.server_of(workload)) and server.fails_over_by_operator
    ]
    others = [workload for workload in workloads if workload not in operated]
    primaries = [
        DrillTarget(workload, survey.ready_pod_names(workload), only_primary=True, turn=1) for workload in operated
    ]
    return [*_select_busiest_node(survey, others, replaced), *primaries]


def _each_on_its_busiest(
    survey: Survey, workloads: Sequence[Workload], replaced: Collection[ObjectId]
) -> list[DrillTarget]:
    """Selects each workload's own busiest node: on a cluster of any size, no one node has pods of them all."""
    return [target for workload in workloads for target in _select_busiest_node(survey, [workload], replaced)]


def _node_use(attempt: Attempt) -> NodeUse:
    """A pod that fits nowhere else needs the node back as soon as its own drain is over."""
    return NodeUse.CORDONED if attempt.fits_on_any_node else NodeUse.EXCLUSIVE


def _drain_each_node(attempt: Attempt) -> Hits:
    """One after the other. There are several only for primaries, or in a further attempt."""
    platform = attempt.platform
    hits: dict[ObjectId, Hit] = {}
    by_node: dict[str, list[DrillTarget]] = {}
    for target in attempt.targets:
        if node := _node_to_drain(platform, target):
            by_node.setdefault(node, []).append(replace(target, node=node))
        else:
            hits[target.workload.id] = Hit.refused(platform.recorder.clock.now_s(), "it had no primary")
    for targets in by_node.values():
        hits |= _drain(replace(attempt, targets=targets))
    return hits


def _node_to_drain(platform: Deployed, target: DrillTarget) -> str:
    """The planned one, unless an earlier attempt has emptied that. The user's nodes are drained only as planned."""
    if target.only_primary:
        return _node_of_primary(platform, target.workload)
    nodes = sorted(pod["spec"]["nodeName"] for pod in platform.view.ready_pods(target.workload))
    if target.node in nodes or not platform.cluster.capabilities.controls_nodes:
        return target.node
    return str(max(nodes, key=nodes.count, default=target.node))


def _node_of_primary(platform: Deployed, workload: Workload) -> str:
    primaries = primary_pods(platform, workload)
    return next((pod["spec"]["nodeName"] for pod in platform.view.pods(workload) if name_of(pod) in primaries), "")


def _drain(attempt: Attempt, *, cordons: bool = True) -> Hits:
    """Evicts the targets' pods, and gives the node back once each successor has a place, or is seen to get none."""
    platform = attempt.platform
    node = attempt.targets[0].node
    evictions = {target.workload.id: _Eviction(platform, target.workload, target.node) for target in attempt.targets}

    def is_decided(workload: Workload) -> bool:
        """Goes on evicting, and returns whether more waiting is of no use.

        A PDB waits for pods that are not Ready, and those may wait for a server that waits for this node.
        """
        eviction = evictions[workload.id]
        if eviction.advance():
            return True
        if eviction.refusal and not platform.view.is_complete(workload):
            eviction.waits_for = _first_stranded(evictions.values(), apart_from=eviction)
        return bool(eviction.waits_for)

    def are_placed() -> bool:
        platform.cluster.raise_if_stopped()
        attempt.check()
        placed = [eviction.is_placed() for eviction in evictions.values()]  # all are asked: each notes its wait
        return all(placed)

    with platform.nodes.cordoned(node, partial(_cordoning, platform.cluster, node)) if cordons else nullcontext():
        doing = f"draining {node}" if cordons else "evicting"
        platform.wait_for(attempt.workloads, is_decided, doing, attempt.check, goal="to be evicted")
        if cordons:
            poll(are_placed, platform.recorder.clock, deadline_s=_SCHEDULING_TIMEOUT_S)
        return {workload_id: eviction.hit() for workload_id, eviction in evictions.items()}


def _first_stranded(evictions: Iterable[_Eviction], *, apart_from: _Eviction) -> str:
    """The name of the first workload whose evicted pod has an unschedulable successor; empty if there is none."""
    for eviction in evictions:
        if eviction is not apart_from and eviction.evicted and eviction.is_placed() and eviction.stranded:
            return eviction.workload.name
    return ""


@contextmanager
def _cordoning(cluster: DrilledCluster, node: str) -> Iterator[None]:
    """Cordons the node for the block. One that somebody else has cordoned stays so."""
    (live,) = cluster.api.items(NODES, fieldSelector=f"metadata.name={node}")
    if live["spec"].get("unschedulable"):
        yield
        return
    cordon, undo = cordon_of(live)
    cluster.remember(undo)
    try:
        cluster.api.patch(NODES, "", node, cordon)
        yield
    finally:
        with cluster.cleaning_up():
            apply_undo(cluster.api, undo)
            cluster.forget(undo)


@dataclass(slots=True)
class _Eviction:
    """The eviction of one workload's pods from the node.

    ``waits_for``: the unschedulable workload that keeps its pods from being Ready. ``changing_s``: when its pods
    were last seen to change. ``unschedulable_s``: since when a successor has found no node.
    """

    platform: Deployed
    workload: Workload
    node: str
    evicted: list[Object] = field(default_factory=list)
    refusal: str = ""
    is_blocked: bool = False
    stranded: str = ""
    waits_for: str = ""
    began_s: float = 0.0
    asked_s: float = float("-inf")
    changing_s: float = 0.0
    unschedulable_s: float | None = None

    def advance(self) -> bool:
        """Asks again to evict the pods that are left. Returns whether none is, or none will ever be let go."""
        now_s = self.platform.recorder.clock.now_s()
        if now_s - self.asked_s < _EVICTION_RETRY_INTERVAL_S:
            return False
        self.asked_s = now_s
        self.began_s = self.began_s or now_s
        evicted_before = len(self.evicted)
        self.refusal = self._evict_remaining()
        has_progressed = len(self.evicted) > evicted_before
        if has_progressed or not self.changing_s or not self.platform.view.is_complete(self.workload):
            self.changing_s = now_s
        may_switch_over = self.workload.created_for and self.workload.replicas > 1
        timeout_s = _SWITCHOVER_TIMEOUT_S if may_switch_over else _BLOCKED_EVICTION_TIMEOUT_S
        self.is_blocked = bool(self.refusal) and now_s - self.changing_s > timeout_s
        return not self.refusal or self.is_blocked

    def _evict_remaining(self) -> str:
        """Tries every pod that is still on the node. Returns the first refusal; empty if there is none."""
        evicted = set(map(uid_of, self.evicted))
        on_node = [pod for pod in self.platform.view.pods(self.workload) if pod["spec"].get("nodeName") == self.node]
        refusals = [self._evict(pod) for pod in on_node if uid_of(pod) not in evicted and not is_ending(pod)]
        return next((refusal for refusal in refusals if refusal), "")

    def _evict(self, pod: Object) -> str:
        """Asks for the pod's eviction. Returns why that was refused; empty if it was not."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name_of(pod)}}
        try:
            self.platform.cluster.api.request("POST", PODS.path(namespace_of(pod), name_of(pod), "eviction"), eviction)
        except Refused as error:
            if error.code != NOT_FOUND:
                return error.evidence or f"status {error.code}"
        self.evicted.append(pod)
        return ""

    def is_placed(self) -> bool:
        """Whether each successor has a node, or one has stayed unschedulable although the evicted pods have ended."""
        if controller_of(self.workload)[0] == "Pod":
            return True
        view = self.platform.view
        evicted = set(map(uid_of, self.evicted))
        pods = view.pods(self.workload)
        now_s = self.platform.recorder.clock.now_s()
        tried = [pod for pod in pods if uid_of(pod) not in evicted and pod["status"].get("conditions")]
        waiting = [pod for pod in tried if self._finds_no_node(pod)]
        is_still_ending = not evicted.isdisjoint(map(uid_of, pods))
        if not waiting or is_still_ending:
            self.unschedulable_s = None
            self.stranded = ""
            return not waiting and len(tried) >= view.wanted(self.workload)
        self.unschedulable_s = self.unschedulable_s or now_s
        if now_s - self.unschedulable_s > _RESCHEDULING_TIMEOUT_S:
            self.stranded = why_unschedulable(waiting[0])
        return bool(self.stranded)

    def _finds_no_node(self, pod: Object) -> bool:
        return bool(why_unschedulable(pod)) and not self.platform.view.is_getting_a_node(pod)

    def hit(self) -> Hit:
        evidence = f"evicted from {self.node}: {len(self.evicted)} of its pods"
        is_over = are_gone(self.platform, self.workload, self.evicted)
        if self.waits_for:
            why = f"its PDB waited for pods that were not Ready while {self.waits_for} was unschedulable"
            return Hit(self.began_s, evidence, is_over, refusal=why, left_out=True)
        if not self.evicted and not self.refusal:
            return Hit.refused(self.began_s, f"it had no pod on {self.node} any more")
        by_budget = self.is_blocked and bool(_NAMES_A_PDB.search(self.refusal))
        return Hit(self.began_s, evidence, is_over, refusal=self.refusal, by_budget=by_budget, stranded=self.stranded)


_DRAIN = Drill(
    name=DRAINED,
    option="drain",
    usual_turn_s=35,
    permissions=Disruption(
        "drain a node",
        (
            *permissions("", "pods/eviction", "create"),
            *READ_PDBS,
            *permissions("", "nodes", "list patch", cluster_wide=True),
            *permissions(RBAC, "clusterroles", "create delete", cluster_wide=True),
            *permissions(RBAC, "clusterrolebindings", "create", cluster_wide=True),
        ),
        cordons=True,
    ),
    effect=Effect.DISRUPTS_PODS,
    facts=DrillFacts(
        "a drain deleted its pod",
        all_at_once_fix="Add a PodDisruptionBudget with maxUnavailable: 1, or spread its pods with podAntiAffinity.",
        is_routine=True,
    ),
    does="Cordons the node, and evicts the pods",
    undo="the node is uncordoned",
    suits=lambda _survey, workload: workload.id.kind != "DaemonSet",
    select_targets=_select_targets,
    inject=_drain_each_node,
    node_use=_node_use,
    tests_clients=True,
)
_EVICTION = replace(
    _DRAIN,
    name=EVICTED,
    facts=replace(_DRAIN.facts, when="its pod was evicted"),
    does="Evicts each workload's pods from one node, which stays as it is",
    select_targets=_each_on_its_busiest,
    inject=partial(_drain, cordons=False),
)
DRILL = replace(_DRAIN, without_own_nodes=_EVICTION)
