"""Takes nodes away, and has the scheduler place their pods again. Each loss starts from the pods at rest."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import product

from sim.cluster.dry_run.session import DryRunSession
from sim.cluster.placement.pools import Pools
from sim.cluster.placement.settling import Settling
from sim.cluster.resources import (
    DEPLOYMENTS,
    NODES,
    PODS,
    QUOTAS,
    REPLICA_SETS,
    STATEFUL_SETS,
    Object,
    Resource,
    name_of,
    namespace_of,
)
from sim.manifests.read.values import amount
from sim.manifests.target.model import ZONE, Placement, SchedulerAnswer, SchedulerQuestion, workload_of
from sim.manifests.target.stripping import stripped
from sim.support.object_id import ObjectId
from sim.support.plain import at

_UNREACHABLE = {"key": "sim.local/unreachable", "effect": "NoSchedule"}
_LIMIT_RANGES = Resource("v1", "limitranges", "LimitRange")
_STAYS = frozenset({"DaemonSet", "Node", "Pod"})
"""The owners of the pods that are not replaced on another node."""


class Losses:
    def __init__(self, session: DryRunSession, settling: Settling, pools: Pools, at_rest: Placement) -> None:
        self._session = session
        self._api = session.api
        self._settling = settling
        self._pools = pools
        self._nodes = at_rest.nodes
        self._lost: Sequence[Object] = ()
        self._pods = {_key(pod): pod for pod in at_rest.pods if workload_of(pod).kind != "DaemonSet"}

    def answers(self) -> Iterator[SchedulerAnswer]:
        """Loses the largest of the nodes that have pods of the deployment, and then each zone that has some."""
        own = Counter(_node_of(pod) for pod in self._pods.values() if workload_of(pod) in self._settling.own)
        used = [node for node in self._nodes if name_of(node) in own]
        if not used:
            return
        self._remove_controllers()
        largest = max(used, key=lambda node: (_size(node), own[name_of(node)]))
        yield self._lose(SchedulerQuestion.NODE_LOSS, name_of(largest), [largest])
        if len(set(map(_zone_of, self._nodes)) - {""}) > 1 or self._pools.groups_with_room(_zone_of(largest)):
            for zone in sorted(set(map(_zone_of, used)) - {""}):
                yield self._lose(
                    SchedulerQuestion.ZONE_LOSS, zone, [node for node in self._nodes if _zone_of(node) == zone]
                )

    def _remove_controllers(self) -> None:
        """They would undo what puts the pods back. Their pods stay, because no garbage collector runs."""
        for resources in ((DEPLOYMENTS, STATEFUL_SETS, QUOTAS, _LIMIT_RANGES), (REPLICA_SETS,)):
            for namespace, resource in product({known.namespace for known in self._settling.own}, resources):
                self._api.request("DELETE", resource.path(namespace))
            self._settling.settle(is_final=False)

    def _lose(self, question: SchedulerQuestion, lost: str, nodes: Sequence[Object]) -> SchedulerAnswer:
        """The Node objects stay, as in an outage, so a topology spread constraint still counts their zone."""
        self._restore()
        names = set(map(name_of, nodes))
        evicted = [pod for pod in self._pods.values() if _node_of(pod) in names and workload_of(pod).kind not in _STAYS]
        own = [pod for pod in evicted if workload_of(pod) in self._settling.own]
        others = [pod for pod in evicted if workload_of(pod) not in self._settling.own]
        self._lost = nodes
        self._taint(nodes, [_UNREACHABLE])
        self._session.for_each(own, self._delete)
        for pods in (others, own):  # in a real outage, the others may win the race for the room that is left
            self._settling.settle(is_final=False)
            self._session.for_each(pods, lambda pod: self._create(_replacement(pod)))
        answer = self._pools.answer(
            question, self._pools.settle(lost if question is SchedulerQuestion.ZONE_LOSS else None)
        )
        pending = [workload_of(pod) for pod in self._settling.pods() if not _node_of(pod)]
        others_pending = sum(known not in self._settling.own and known.kind not in _STAYS for known in pending)
        return replace(
            answer,
            lost=f"zone {lost}" if question is SchedulerQuestion.ZONE_LOSS else f"node {lost}",
            others_pending=others_pending,
        )

    def _restore(self) -> None:
        now = {_key(pod): pod for pod in self._settling.pods() if workload_of(pod).kind != "DaemonSet"}
        self._session.for_each((now[key] for key in now.keys() - self._pods.keys()), self._delete)
        self._session.for_each(
            (self._pods[key] for key in self._pods.keys() - now.keys()), lambda pod: self._create(_copy(pod))
        )
        self._taint(self._lost, [])
        self._settling.settle(is_final=False)
        self._pools.remove_unused(self._nodes)
        self._settling.preempted.clear()

    def _taint(self, nodes: Sequence[Object], more: Sequence[Object]) -> None:
        def taint(node: Object) -> None:
            own = node["spec"].get("taints", [])
            self._api.patch(NODES, "", name_of(node), {"spec": {"taints": [*own, *more]}})

        self._session.for_each(nodes, taint)

    def _create(self, pod: Object) -> None:
        self._api.create(PODS, pod)

    def _delete(self, pod: Object) -> None:
        self._api.delete(PODS, namespace_of(pod), name_of(pod))


def _copy(pod: Object) -> Object:
    copy = stripped(ObjectId(namespace_of(pod), "Pod", name_of(pod)), pod)
    copy["metadata"]["ownerReferences"] = pod["metadata"].get("ownerReferences", [])
    return copy


def _replacement(pod: Object) -> Object:
    copy = _copy(pod)
    copy["metadata"]["generateName"] = copy["metadata"].pop("name")
    del copy["spec"]["nodeName"]
    return copy


def _key(pod: Object) -> tuple[str, str, str]:
    return namespace_of(pod), name_of(pod), _node_of(pod)


def _node_of(pod: Object) -> str:
    return str(pod["spec"].get("nodeName", ""))


def _zone_of(node: Object) -> str:
    return str(at(node, "metadata", "labels", ZONE) or "")


def _size(node: Object) -> tuple[float, ...]:
    return tuple(amount(at(node, "status", "allocatable", resource)) or 0 for resource in ("cpu", "memory"))
