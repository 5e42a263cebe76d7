"""What happens to pods in any cluster: a crash, a drain, a deletion, a rollout. Each hits many workloads at once."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime

from sim.backends.kubernetes.api import NOT_FOUND
from sim.backends.kubernetes.drilled import Undo, apply_undo, undo_of
from sim.backends.kubernetes.probing import killing
from sim.backends.kubernetes.resources import NODES, PODS, Object, name_of, namespace_of, uid_of
from sim.errors import Refused, SimError
from sim.manifests.discover.model import Workload
from sim.manifests.read.objects import ObjectId
from sim.run.verify.live.deployed import Deployed
from sim.run.verify.live.view import CONTROLLERS, View, controller_of, has_ended, is_ending
from sim.support.waiting import poll

_AT_ONCE = 16
RESTARTED = "kubectl.kubernetes.io/restartedAt"
_ASK_AGAIN_S = 1.0
_BLOCKED_S = 10.0
"""A budget that refuses for this long, while every pod is ready, refuses for good."""
_SCHEDULED_S = 60.0


@dataclass(slots=True)
class Hit:
    """A disruption of one workload.

    ``is_over``: whether the pods that were hit have been replaced or restarted. ``refusal``: why it did not take place.
    ``undo``: for one that does not end by itself.
    """

    began_s: float
    evidence: str
    is_over: Callable[[], bool]
    refusal: str = ""
    by_budget: bool = False
    undo: Undo | None = None


Hits = Mapping[ObjectId, Hit]


def kill(platform: Deployed, workloads: Sequence[Workload]) -> Hits:
    """SIGKILL for the server's container in the first pod of each."""
    containers = {each.workload.id: each.container.name for each in reversed(platform.real_servers())}

    def hit(workload: Workload, pod: Object) -> Hit:
        container, cluster = containers[workload.id], platform.cluster

        def restarts(pods: Sequence[Object]) -> int:
            same = (each for each in pods if uid_of(each) == uid_of(pod))
            states = (state for each in same for state in each["status"]["containerStatuses"])
            return sum(state["restartCount"] for state in states if state["name"] == container)

        ago_s = killing.kill(cluster.api, pod, container, cluster.probe_image)
        began_s = platform.recorder.clock.now_s() - ago_s
        return Hit(
            began_s, f"{name_of(pod)} was killed", lambda: restarts(platform.view.pods(workload)) > restarts([pod])
        )

    return _each_first_pod(platform, workloads, hit)


def delete(platform: Deployed, workloads: Sequence[Workload]) -> Hits:
    def hit(workload: Workload, pod: Object) -> Hit:
        began_s = platform.recorder.clock.now_s()
        platform.cluster.api.delete(PODS, namespace_of(pod), name_of(pod), {"preconditions": {"uid": uid_of(pod)}})
        return Hit(began_s, f"{name_of(pod)} was deleted", _are_gone(platform, workload, [pod]))

    return _each_first_pod(platform, workloads, hit)


def can_roll_out(view: View, workload: Workload) -> bool:
    """Whether a new template replaces all its pods."""
    spec = view.controller(workload).get("spec", {})
    strategy = spec.get("updateStrategy", {})
    held = (
        spec.get("paused") or strategy.get("type") == "OnDelete" or strategy.get("rollingUpdate", {}).get("partition")
    )
    return bool(spec) and not held


def roll_out(platform: Deployed, workloads: Sequence[Workload]) -> Hits:
    """As ``kubectl rollout restart``."""

    def hit(workload: Workload, pod: Object) -> Hit:
        live, began_s = platform.view.controller(workload), platform.recorder.clock.now_s()
        old = [each for each in platform.view.pods(workload) if not has_ended(each)]
        now = f"{datetime.now(UTC):%FT%TZ}"
        undo = rollout_undo(live, now)
        platform.cluster.remember(undo)
        change = {"spec": {"template": {"metadata": {"annotations": {RESTARTED: now}}}}}
        platform.cluster.api.patch(CONTROLLERS[live["kind"]], workload.namespace, name_of(live), change)
        evidence = f"{name_of(pod)} and the other pods were to be replaced"
        return Hit(began_s, evidence, _are_gone(platform, workload, old), undo=undo)

    return _each_first_pod(platform, workloads, hit)


def rollout_undo(controller: Object, restarted_at: str) -> Undo:
    before = (controller["spec"]["template"]["metadata"].get("annotations") or {}).get(RESTARTED)
    field = f"/spec/template/metadata/annotations/{RESTARTED.replace('/', '~1')}"
    what = f"{controller['kind']} {name_of(controller)} gets its earlier template back"
    return undo_of(CONTROLLERS[controller["kind"]], controller, what, field, (before, restarted_at))


def _each_first_pod(platform: Deployed, workloads: Sequence[Workload], hit: Callable[[Workload, Object], Hit]) -> Hits:
    def try_one(workload: Workload) -> Hit:
        began_s, pods = platform.recorder.clock.now_s(), platform.view.ready_pods(workload)
        try:
            return hit(workload, pods[0]) if pods else Hit(began_s, "", lambda: True, "it had no ready pod")
        except SimError as error:
            return Hit(began_s, "", lambda: True, f"{error.what} {error.evidence}")

    with ThreadPoolExecutor(_AT_ONCE) as pool:
        return dict(zip((each.id for each in workloads), pool.map(try_one, workloads), strict=True))


def _are_gone(platform: Deployed, workload: Workload, pods: Sequence[Object]) -> Callable[[], bool]:
    uids = set(map(uid_of, pods))
    return lambda: uids.isdisjoint(map(uid_of, platform.view.pods(workload)))


def busiest_node(
    view: View, workloads: Sequence[Workload], may_drain: Callable[[str], bool]
) -> tuple[str, list[Workload]]:
    """The node with pods of the most workloads, and those workloads."""
    on_node: dict[str, list[Workload]] = {}
    for workload in workloads:
        for node in filter(may_drain, {pod["spec"]["nodeName"] for pod in view.ready_pods(workload)}):
            on_node.setdefault(node, []).append(workload)
    return max(sorted(on_node.items()), key=lambda each: len(each[1]), default=("", []))


def drain(platform: Deployed, workloads: Sequence[Workload], node: str) -> Hits:
    """Evicts their pods as ``kubectl drain`` does, and gives the node back once the successors have a place or none."""
    evictions = {each.id: _Eviction(platform, each, node) for each in workloads}
    with _cordoned(platform, node):
        platform.wait_for(workloads, lambda each: evictions[each.id].advance(), f"draining {node}")
        poll(
            lambda: all(each.is_placed() for each in evictions.values()),
            platform.recorder.clock,
            deadline_s=_SCHEDULED_S,
        )
    return {known: each.hit() for known, each in evictions.items()}


@contextmanager
def _cordoned(platform: Deployed, node: str) -> Iterator[None]:
    """A node that somebody else has cordoned stays so."""
    cluster = platform.cluster
    (live,) = cluster.api.items(NODES, fieldSelector=f"metadata.name={node}")
    if live["spec"].get("unschedulable"):
        yield
        return
    undo = undo_of(NODES, live, f"{node} is uncordoned", "/spec/unschedulable", (None, True))
    cluster.remember(undo)
    try:
        cluster.api.patch(NODES, "", node, {"spec": {"unschedulable": True}})
        yield
    finally:
        apply_undo(cluster.api, undo)
        cluster.forget(undo)


@dataclass(slots=True)
class _Eviction:
    """Of one workload's pods on the node."""

    platform: Deployed
    workload: Workload
    node: str
    evicted: list[Object] = field(default_factory=list)
    refusal: str = ""
    is_blocked: bool = False
    began_s: float = 0.0
    asked_s: float = float("-inf")
    changing_s: float = 0.0

    def advance(self) -> bool:
        """Asks again for those that are left. Whether none is, or none will ever be let go."""
        view, now_s = self.platform.view, self.platform.recorder.clock.now_s()
        if now_s - self.asked_s < _ASK_AGAIN_S:
            return False
        self.asked_s, self.began_s, before = now_s, self.began_s or now_s, len(self.evicted)
        done, pods = set(map(uid_of, self.evicted)), view.pods(self.workload)
        left = [pod for pod in pods if pod["spec"].get("nodeName") == self.node and uid_of(pod) not in done]
        self.refusal = next(filter(None, [self._evict(pod) for pod in left if not is_ending(pod)]), "")
        if len(self.evicted) > before or not self.changing_s or not view.is_complete(self.workload):
            self.changing_s = now_s
        self.is_blocked = bool(self.refusal) and now_s - self.changing_s > _BLOCKED_S
        return not self.refusal or self.is_blocked

    def _evict(self, pod: Object) -> str:
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name_of(pod)}}
        try:
            self.platform.cluster.api.request("POST", PODS.path(namespace_of(pod), name_of(pod), "eviction"), eviction)
        except Refused as error:
            if error.code != NOT_FOUND:
                return error.evidence
        self.evicted.append(pod)
        return ""

    def is_placed(self) -> bool:
        view, gone = self.platform.view, set(map(uid_of, self.evicted))
        tried = [pod for pod in view.pods(self.workload) if uid_of(pod) not in gone and pod["status"].get("conditions")]
        is_replaced = controller_of(self.workload)[0] != "Pod"
        return not is_replaced or len(tried) >= view.wanted(self.workload)

    def hit(self) -> Hit:
        evidence = f"evicted from {self.node}: {len(self.evicted)} of its pods"
        is_over = _are_gone(self.platform, self.workload, self.evicted)
        return Hit(self.began_s, evidence, is_over, self.refusal, by_budget=self.is_blocked)
