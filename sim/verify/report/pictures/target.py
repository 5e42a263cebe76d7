"""The target's nodes with their pods at rest, and how a report describes the target."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from datetime import datetime, timedelta

from sim.manifests.read.values import amount
from sim.manifests.target.model import ZONE, Placement, SchedulerQuestion, Target, workload_of
from sim.manifests.target.stripping import Object
from sim.support.object_id import ObjectId
from sim.support.plain import at
from sim.support.wording import counted
from sim.verify.report.pictures.nodes import NodeRow, PodRow, TargetPicture

_MOST_NODES = 60


def description_of(target: Target, now: datetime) -> str:
    nodes = counted(len(target.of("Node")) + sum(pool.count for pool in target.pools), "node")
    if target.saved_at is None:
        return f"the target has {nodes} in {counted(len(target.pools), 'pool')}, and no other pods"
    age = max(now - target.saved_at, timedelta())
    ago = counted(age.days, "day") if age.days else counted(age // timedelta(hours=1), "hour")
    saved = f"{ago} ago" if age >= timedelta(hours=1) else "within the last hour"
    pods = counted(len(target.of("Pod")), "pod")
    return f"the target {target.name} was saved {saved} ({target.saved_at:%Y-%m-%d}), with {nodes} and {pods}"


def target_picture(description: str, placement: Placement, own: Collection[ObjectId]) -> TargetPicture:
    pods = defaultdict(list)
    for pod in placement.pods:
        workload = workload_of(pod)
        row = PodRow(str(workload), workload in own, _requested(pod, "cpu"), _requested(pod, "memory"))
        pods[pod["spec"].get("nodeName", "")].append(row)
    rows = [
        NodeRow(
            name=node["metadata"]["name"],
            zone=str(at(node, "metadata", "labels", ZONE) or ""),
            cpu_cores=amount(at(node, "status", "allocatable", "cpu")) or 0,
            memory_bytes=amount(at(node, "status", "allocatable", "memory")) or 0,
            pods=tuple(sorted(pods[node["metadata"]["name"]], key=lambda pod: (pod.is_own, pod.workload))),
        )
        for node in placement.nodes
    ]
    shown = sorted(rows, key=lambda node: -sum(pod.is_own for pod in node.pods))[:_MOST_NODES]
    added = {
        question: max((answer.added_nodes for answer in placement.answers if answer.question is question), default=0)
        for question in SchedulerQuestion
    }
    needs = ", ".join(f"{counted(count, 'node')} {question}" for question, count in added.items() if count)
    return TargetPicture(
        description=description,
        nodes=tuple(sorted(shown, key=lambda node: (node.zone, node.name))),
        more_nodes=len(rows) - len(shown),
        pending=tuple(sorted({pod.workload for pod in pods[""] if pod.is_own})),
        added_nodes=needs and f"the node autoscaler must add {needs}",
    )


def _requested(pod: Object, resource: str) -> float:
    """For the picture alone: what its containers and sidecars request, or its largest init container."""

    def requests(containers: list[Object]) -> list[float]:
        return [amount(at(container, "resources", "requests", resource)) or 0 for container in containers]

    init = pod["spec"].get("initContainers", [])
    running = [*pod["spec"]["containers"], *(container for container in init if container.get("restartPolicy"))]
    return max([sum(requests(running)), *requests([*init, pod["spec"]])])
