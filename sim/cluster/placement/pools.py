"""The nodes of a target's pools. In place of a node autoscaler, it offers the scheduler one more node at a time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import count, cycle, islice

from sim.cluster.api import KubernetesApi
from sim.cluster.placement.loading import Loader
from sim.cluster.placement.settling import Settling
from sim.cluster.resources import NODES, PODS, Object, name_of, namespace_of
from sim.manifests.target.model import ZONE, SchedulerAnswer, SchedulerQuestion, Shortfall, workload_of
from sim.support.settings.target_settings import NodePool

_LABELS = {"kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64"}
_ALLOCATABLE = {"pods": "110", "ephemeral-storage": "1Pi"}
_Group = tuple[int, str]
"""The index of a pool, and one of its zones."""


class Pools:
    """``added`` has the nodes beyond the pools' counts."""

    def __init__(self, pools: Sequence[NodePool], api: KubernetesApi, loader: Loader, settling: Settling) -> None:
        self._pools = pools
        self._api = api
        self._loader = loader
        self._settling = settling
        self._numbers = count(1)
        self._nodes: dict[str, _Group] = {}
        self.added: list[str] = []

    def create(self) -> None:
        for index, pool in enumerate(self._pools):
            for zone in islice(cycle(pool.zones or [""]), pool.count):
                self._add((index, zone), is_cordoned=False)

    def groups_with_room(self, lost_zone: str | None = None) -> list[_Group]:
        """Where a node can be added: by pool, and in each the emptiest zone first."""
        sizes = Counter(self._nodes.values())
        groups = [
            (index, zone)
            for index, pool in enumerate(self._pools)
            for zone in pool.zones or [""]
            if zone != lost_zone and sum(size for (own, _), size in sizes.items() if own == index) < pool.max_count
        ]
        return sorted(groups, key=lambda group: (group[0], sizes[group]))

    def answer(self, question: SchedulerQuestion, shortfalls: Sequence[Shortfall]) -> SchedulerAnswer:
        """Says what has happened since the last answer."""
        preempted, self._settling.preempted = self._settling.preempted, []
        return SchedulerAnswer(
            question=question, shortfalls=shortfalls, preempted=preempted, added_nodes=len(self.added)
        )

    def settle(self, lost_zone: str | None = None) -> list[Shortfall]:
        """Adds nodes for as long as pods are unschedulable and a new node takes one. Returns what is missing then."""
        while shortfalls := self._settling.settle(is_final=False):
            is_unschedulable = not all(short.is_rejected or short.workload.kind == "DaemonSet" for short in shortfalls)
            if not (is_unschedulable and any(map(self._helps, self.groups_with_room(lost_zone)))):
                return self._settling.settle()
        return []

    def remove_unused(self, at_rest: Sequence[Object]) -> None:
        """Removes the empty nodes that were added after those ``at_rest``."""
        used = {pod["spec"].get("nodeName") for pod in self._settling.pods() if workload_of(pod).kind != "DaemonSet"}
        for name in set(self.added) - used - set(map(name_of, at_rest)):
            self._remove(name)

    def _helps(self, group: _Group) -> bool:
        """Adds a node, and keeps it if it gets a pod. Until its DaemonSets' pods are there, it is cordoned."""
        name = self._add(group, is_cordoned=True)
        self.added.append(name)
        self._settling.settle(is_final=False)
        self._api.patch(NODES, "", name, {"spec": {"unschedulable": False}})
        self._settling.settle(is_final=False)
        if name in self._settling.scheduled_to:
            return True
        self._remove(name)
        return False

    def _add(self, group: _Group, *, is_cordoned: bool) -> str:
        index, zone = group
        pool = self._pools[index]
        name = f"pool-{index + 1}-node-{next(self._numbers)}"
        labels = {**_LABELS, "kubernetes.io/hostname": name, **({ZONE: zone} if zone else {}), **pool.labels}
        resources = {**_ALLOCATABLE, **pool.allocatable}
        spec = {"taints": list(map(_taint, pool.taints)), "unschedulable": is_cordoned}
        status = {"allocatable": resources, "capacity": resources}
        self._loader.add_node({"metadata": {"name": name, "labels": labels}, "spec": spec, "status": status})
        self._nodes[name] = group
        return name

    def _remove(self, name: str) -> None:
        self._api.delete(NODES, "", name)
        self._settling.settle(is_final=False)  # else a DaemonSet would replace its pod
        for pod in self._api.items(PODS, fieldSelector=f"spec.nodeName={name}"):
            self._api.delete(PODS, namespace_of(pod), name_of(pod))
        self.added.remove(name)
        del self._nodes[name]


def _taint(written: str) -> Object:
    pair, _, effect = written.partition(":")
    key, _, value = pair.partition("=")
    return {"key": key, "value": value, "effect": effect}
