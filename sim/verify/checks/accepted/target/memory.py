"""Adds up the memory limits on the target. The scheduler looks only at requests, so it has no answer to this."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from sim.facts import Facts
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import amount
from sim.manifests.target.model import Target, workload_of
from sim.manifests.target.stripping import in_target
from sim.not_checked import NotChecked
from sim.result import Result
from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries
from sim.support.wording import counted
from sim.verify.checks.accepted.target.applied import Applied, not_checked
from sim.verify.checks.accepted.target.rules import MAX_OVERCOMMIT, OVERCOMMITTED

_GIB = 2**30


@dataclass(frozen=True, slots=True)
class _Memory:
    """Of some pods. A container without a limit counts with its request, and its pod as ``unlimited``."""

    requested_bytes: float = 0
    limit_bytes: float = 0
    unlimited: int = 0

    def __add__(self, other: _Memory) -> _Memory:
        requested, limit = self.requested_bytes + other.requested_bytes, self.limit_bytes + other.limit_bytes
        return _Memory(requested, limit, self.unlimited + other.unlimited)


def memory_results(target: Target, applied: Applied) -> Iterator[Result]:
    """Compares the limits of all pods, once the manifests are applied, with the memory of all nodes."""
    nodes = _node_sizes(target)
    workloads = _lasting_workloads(applied)
    if not nodes or not workloads:
        yield not_checked(
            OVERCOMMITTED,
            NotChecked.NOTHING_TO_TEST,
            "There is no node with a known size, or no long-running pod to place on one.",
        )
        return
    own = [(workload, _memory_of(dict(workload.spec), _pods_of(workload, len(nodes)))) for workload in workloads]
    total = sum((memory for _, memory in own), _Memory())
    for pod in target.of("Pod").values():
        if workload_of(pod) not in applied.objects:
            total += _memory_of(pod.get("spec"), 1)
    # Requests beyond the nodes are another rule's finding, or make a node autoscaler add as much.
    available_bytes = max(sum(nodes), total.requested_bytes)
    failures = list(_beyond_any_node(applied, workloads, max(nodes)))
    if not failures and total.limit_bytes > available_bytes * MAX_OVERCOMMIT:
        largest, memory = max(own, key=lambda pair: pair[1].limit_bytes - pair[1].requested_bytes)
        failures.append(_overcommitted(applied, largest, memory, total, available_bytes))
    if failures:
        yield from failures
    elif target.of("Node") and not target.lists("Pod"):
        yield not_checked(
            OVERCOMMITTED, NotChecked.NO_ACCESS, "The target has no pods, so the limits on its nodes are not known."
        )
    else:
        yield OVERCOMMITTED.passed("", f"The memory limits are {total.limit_bytes / available_bytes:.0%} of the nodes.")


def _node_sizes(target: Target) -> list[float]:
    sizes = [amount(at(node, "status", "allocatable", "memory")) for node in target.of("Node").values()]
    for pool in target.pools:
        # A pool that begins empty gets a node as soon as a pod needs it.
        sizes += [amount(pool.allocatable.get("memory"))] * max(pool.count, min(pool.max_count, 1))
    return [size for size in sizes if size]


def _lasting_workloads(applied: Applied) -> list[Workload]:
    by_id = {}
    for inventory in reversed(applied.inventories):
        by_id.update({in_target(workload.id): workload for workload in inventory.workloads})
    return [workload for workload in by_id.values() if workload.replicas and not workload.runs_to_completion]


def _pods_of(workload: Workload, nodes: int) -> int:
    is_on_every_node = workload.id.kind == "DaemonSet" and not workload.spec.get("nodeSelector")
    return nodes if is_on_every_node else workload.replicas


def _memory_of(spec: Plain, pods: int) -> _Memory:
    """A limit of the pod itself takes the place of its containers'."""
    sidecars = [container for container in entries(at(spec, "initContainers")) if at(container, "restartPolicy")]
    parts = [spec] if at(spec, "resources", "limits", "memory") else [*entries(at(spec, "containers")), *sidecars]
    one = _Memory()
    for part in parts:
        request, limit = (amount(at(part, "resources", key, "memory")) for key in ("requests", "limits"))
        one += _Memory(request or limit or 0, limit or request or 0, unlimited=int(not limit))
    return _Memory(one.requested_bytes * pods, one.limit_bytes * pods, pods if one.unlimited else 0)


def _beyond_any_node(applied: Applied, workloads: list[Workload], largest_bytes: float) -> Iterator[Result]:
    for workload in workloads:
        pod = _memory_of(dict(workload.spec), 1)
        if pod.requested_bytes <= largest_bytes and pod.limit_bytes > largest_bytes * MAX_OVERCOMMIT:
            message = f"one pod may use {_gib(pod.limit_bytes)}, and the largest node has {_gib(largest_bytes)}"
            yield applied.failed(OVERCOMMITTED, in_target(workload.id), workload.path, message, aspect="one pod")


def _overcommitted(applied: Applied, largest: Workload, own: _Memory, total: _Memory, available_bytes: float) -> Result:
    """One finding for the cluster, at the workload whose limits are furthest above its requests."""
    share = total.limit_bytes / available_bytes
    message = (
        f"with it, the memory limits on the target are {_gib(total.limit_bytes)}, {share:.0%} of its nodes' memory"
    )
    evidence = [f"the requests are {_gib(total.requested_bytes)}; its own limits are {_gib(own.limit_bytes)}"]
    if total.unlimited:
        evidence.append(f"{counted(total.unlimited, 'pod')} without a memory limit may use more")
    numbers = {"limit_bytes": total.limit_bytes, "allocatable_bytes": available_bytes}
    facts = Facts(replicas_of=(str(largest.id),))
    return applied.failed(
        OVERCOMMITTED, in_target(largest.id), largest.path, message, *evidence, numbers=numbers, facts=facts
    )


def _gib(size_bytes: float) -> str:
    return f"{size_bytes / _GIB:.1f} GiB"
