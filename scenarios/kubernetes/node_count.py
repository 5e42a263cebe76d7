"""Finds the fewest nodes of one size on which the production overlay survives the loss of any zone."""

from __future__ import annotations

from bisect import bisect_left
from functools import partial

from sim.checks import operations as ops
from sim.history import Outcome
from sim.manifests.target.model import SchedulerQuestion, Target
from sim.scenario import ScenarioContext
from sim.support.settings.target_settings import NodePool

from .checks.node_count import MOST_PER_ZONE, TINY_NODES
from .pods import largest_environment

_TINY_CPUS = 0.01


def count_nodes(context: ScenarioContext) -> None:
    """The search tries the answer, and one node less in each zone."""
    survives = partial(_survives, context, context.parameters["node_cpus"])
    bisect_left(range(1, MOST_PER_ZONE + 1), True, key=survives)  # noqa: FBT003 - what is sought
    _survives(context, _TINY_CPUS, MOST_PER_ZONE, TINY_NODES)


def _survives(context: ScenarioContext, cpus: float, per_zone: int, control: str = "") -> bool:
    zones = tuple(sorted(set(context.cluster.nodes.values())))
    memory_gib = context.parameters["node_memory_gib"]
    nodes = per_zone * len(zones)
    allocatable = {"cpu": f"{cpus:g}", "memory": f"{memory_gib:g}Gi"}
    pool = NodePool(count=nodes, max_count=nodes, allocatable=allocatable, zones=zones)
    environment = largest_environment(context.topology)
    placement = context.cluster.place(environment, Target(pools=[pool]))
    missing = {
        question: [short for answer in placement.answers if answer.question is question for short in answer.shortfalls]
        for question in SchedulerQuestion
    }
    lacking = [*missing[SchedulerQuestion.AT_REST], *missing[SchedulerQuestion.ZONE_LOSS]]
    context.record(
        ops.NODE_COUNT,
        environment,
        Outcome.FAILED if lacking else Outcome.OK,
        control=control,
        per_zone=per_zone,
        nodes=nodes,
        cpus=cpus,
        memory_gib=memory_gib,
        pods=len(placement.pods),
        zones_lost=sum(answer.question is SchedulerQuestion.ZONE_LOSS for answer in placement.answers),
        why=f"{lacking[0].workload}: {lacking[0].reason}" if lacking else "",
        missing_at_maxima=sum(short.missing for short in missing[SchedulerQuestion.HPA_MAXIMA]),
        left_out=sorted(map(str, [*placement.left_out, *placement.rejected])),
    )
    return not lacking
