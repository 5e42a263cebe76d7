"""Advice for the workloads that an operator has created."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.operated import operator_of
from sim.result import Result
from sim.verdict import Status
from sim.verify.checks.survives.availability import SINGLE_POINT
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.checks.survives.drain import DRAIN_BLOCKED
from sim.verify.checks.survives.journeys.rules import IN_DRILLS

_OF_ONE_POD = (SINGLE_POINT.name, DRAIN_BLOCKED.name)
_OF_A_FAILOVER = (WRITES_LOST.name, IN_DRILLS.lost.name)


def with_operators_advice(results: Iterable[Result], inventory: Inventory) -> Iterator[Result]:
    """The results, with advice about the custom resource where an operator would undo a change of its workload."""
    created = {str(workload.id): workload for workload in inventory.workloads if workload.created_for}
    for result in results:
        workload = created.get(result.subject) if result.status is Status.FAIL else None
        yield replace(result, fix=_advice(result, workload)) if workload else result


def _advice(result: Result, workload: Workload) -> str:
    rule, own = result.rule.name, ""
    if operator := operator_of(workload.created_for):
        own = operator.fixes.get(rule, "")
        if rule in _OF_ONE_POD and workload.replicas == 1:
            own = operator.single_pod_fix
        elif rule in _OF_A_FAILOVER and workload.replicas > 1 and result.facts.problem is None:
            own = operator.replication_fix
    return own or f"{result.fix} An operator creates its pods, so make the change in {workload.created_for}."
