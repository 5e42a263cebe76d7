"""What happens to pods in any cluster: a crash, a drain, a deletion, a rollout. Each hits many workloads at once."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field

from sim.backends.kubernetes.api import NOT_FOUND
from sim.backends.kubernetes.resources import NODES, PODS, Object, name_of, namespace_of
from sim.errors import Refused, SimError
from sim.manifests.discover.model import Workload
from sim.manifests.read.objects import ObjectId
from sim.run.verify.live.deployed import Deployed
from sim.run.verify.live.view import CONTROLLERS, controller_of, has_ended, is_ending, uid_of
from sim.support.waiting import poll

_RESTARTED = "kubectl.kubernetes.io/restartedAt"
_ASK_AGAIN_S = 1.0
_BLOCKED_S = 10.0
"""A budget that refuses for this long, while every pod is ready, refuses for good."""
_SCHEDULED_S = 60.0


@dataclass(slots=True)
class Hit:
    """A disruption of one workload.

    ``is_over``: whether the pods that were hit have been replaced or restarted. ``refusal``: why it did not take place.
    """

    began_s: float
    evidence: str
    is_over: Callable[[], bool]
    refusal: str = ""
    by_budget: bool = False


Hits = Mapping[ObjectId, Hit]


def kill(platform: Deployed, workloads: Sequence[Workload]) -> Hits:
    """SIGKILL for the server's container in the first pod of each."""
    containers = {each.workload.id: each.container.name for each in reversed(platform.real_servers())}

    def hit(workload: Workload, pod: Object) -> Callable[[], bool]:
        container = containers[workload.id]

        def restarts(pods: Sequence[Object]) -> int:
            same = (each for each in pods if uid_of(each) == uid_of(pod))
            states = (state for each in same for state in each["status"]["containerStatuses"])
            return sum(state["restartCount"] for state in states if state["name"] == container)

        platform.cluster.kill(pod, container)
        return lambda: restarts(platform.view.pods(workload)) > restarts([pod])

    return _each_first_pod(platform, workloads, hit, "was killed")


def delete(platform: Deployed, workloads: Sequence[Workload]) -> Hits:
    def hit(workload: Workload, pod: Object) -> Callable[[], bool]:
        platform.cluster.api.delete(PODS, namespace_of(pod), name_of(pod))
        return _are_gone(platform, workload, [pod])

    return _each_first_pod(platform, workloads, hit, "was deleted")


def can_roll_out(platform: Deployed, workload: Workload) -> bool:
    """Whether a new template replaces all its pods."""
    spec = platform.view.controller(workload).get("spec", {})
    strategy = spec.get("updateStrategy", {})
    held = (
        spec.get("paused") or strategy.get("type") == "OnDelete" or strategy.get("rollingUpdate", {}).get("partition")
    )
    return bool(spec) and not held


def roll_out(platform: Deployed, workloads: Sequence[Workload]) -> Hits:
    """As ``kubectl rollout restart``."""

    def hit(workload: Workload, _pod: Object) -> Callable[[], bool]:
        old = platform.view.pods(workload)
        _annotate(platform, workload, "sim verify")
        return _are_gone(platform, workload, [pod for pod in old if not has_ended(pod)])

    return _each_first_pod(platform, workloads, hit, "and the other pods were to be replaced")


def roll_back(platform: Deployed, workload: Workload) -> None:
    _annotate(platform, workload, None)


def _annotate(platform: Deployed, workload: Workload, value: str | None) -> None:
    kind, name = controller_of(workload)
    change = {"spec": {"template": {"metadata": {"annotations": {_RESTARTED: value}}}}}
    platform.cluster.api.patch(CONTROLLERS[kind], workload.namespace, name, change)


def _each_first_pod(
    platform: Deployed, workloads: Sequence[Workload], hit: Callable[[Workload, Object], Callable[[], bool]], what: str
) -> Hits:
    hits = {}
    for workload in workloads:
        began_s, pods = platform.recorder.clock.now_s(), platform.view.ready_pods(workload)
        refusal = "it had no ready pod"
        try:
            if pods:
                hits[workload.id] = Hit(began_s, f"{name_of(pods[0])} {what}", hit(workload, pods[0]))
                continue
        except SimError as error:
            refusal = f"{error.what} {error.evidence}"
        hits[workload.id] = Hit(began_s, "", lambda: True, refusal)
    return hits


def _are_gone(platform: Deployed, workload: Workload, pods: Sequence[Object]) -> Callable[[], bool]:
    uids = set(map(uid_of, pods))
    return lambda: uids.isdisjoint(map(uid_of, platform.view.pods(workload)))


def busiest_node(platform: Deployed, workloads: Sequence[Workload]) -> tuple[str, list[Workload]]:
    """The node with pods of the most workloads, and those workloads."""
    on_node: dict[str, list[Workload]] = {}
    for workload in workloads:
        for node in {pod["spec"]["nodeName"] for pod in platform.view.ready_pods(workload)}:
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
    platform.cluster.api.patch(NODES, "", node, {"spec": {"unschedulable": True}})
    try:
        yield
    finally:
        platform.cluster.api.patch(NODES, "", node, {"spec": {"unschedulable": None}})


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
