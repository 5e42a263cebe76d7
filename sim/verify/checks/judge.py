"""Judges a live step from its history alone: after it has run, and again for ``sim judge``."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial

from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Step
from sim.topology.model import Topology
from sim.verdict import Status
from sim.verify.checks.coverage import coverage_of, without_evidence
from sim.verify.checks.fast import judge_fast
from sim.verify.checks.isolated.buckets import judge_buckets
from sim.verify.checks.isolated.connections import judge_isolated
from sim.verify.checks.isolated.host_names import judge_needs
from sim.verify.checks.left_out import left_out
from sim.verify.checks.starts import judge_starts
from sim.verify.checks.subjects import is_shared
from sim.verify.checks.survives.attempts import over_attempts
from sim.verify.checks.survives.availability import judge_survives, of_all_attempts
from sim.verify.checks.survives.cascades import judge_cascades
from sim.verify.checks.survives.cold_start import judge_cold_start
from sim.verify.checks.survives.dropped_requests import judge_dropped
from sim.verify.checks.survives.failover import judge_failover
from sim.verify.checks.survives.full_stop import judge_full_stop
from sim.verify.checks.survives.memory import judge_memory
from sim.verify.checks.survives.partition import judge_partition
from sim.verify.checks.survives.power_loss import judge_power_loss
from sim.verify.checks.survives.queues import judge_queues
from sim.verify.checks.survives.reconnects import judge_reconnects
from sim.verify.checks.survives.replica_writes import judge_replica_writes
from sim.verify.checks.survives.same_shape import with_same_shapes
from sim.verify.checks.survives.sigterm import judge_stopping
from sim.verify.checks.survives.upgrade import judge_upgrade
from sim.verify.events import operations as ops

LIVE_STEPS = (Step.STARTS, Step.ISOLATED, Step.SURVIVES, Step.FAST)
"""Each records under its own name."""
DRILL_CHECKS: Sequence[Callable[[Sequence[Observation], Inventory], Iterable[Result]]] = (
    judge_survives,
    judge_dropped,
    judge_stopping,
    judge_reconnects,
    judge_cascades,
    judge_cold_start,
    judge_failover,
    judge_full_stop,
    judge_partition,
    judge_queues,
    judge_replica_writes,
    judge_power_loss,
    judge_memory,
)
"""The checks of step 5. Each gets what all drills have recorded, and how the workloads started."""


@dataclass(frozen=True, slots=True)
class Evidence:
    observations: Sequence[Observation]
    inventory: Inventory
    topology: Topology | None

    def of(self, step: Step) -> list[Observation]:
        return [each for each in self.observations if each.scenario == step.value]


def judge_step(step: Step, steps: Sequence[Step], evidence: Evidence, *, finished: bool) -> list[Result]:
    """``steps``: all of the run. One that has not ``finished`` has a result that says so, and needs no second."""
    if step not in LIVE_STEPS:
        return []
    is_upgraded = step is Step.SURVIVES and only(evidence.observations, ops.UPGRADE_BEGAN)
    if not finished and not evidence.of(step) and not is_upgraded:
        return []
    omitted = only(evidence.of(step), ops.LEFT_OUT)
    results = [
        left_out(step, each.detail["what"], each.detail["why"], on_purpose=each.outcome is Outcome.OK)
        for each in omitted
    ]
    results += (
        each for each in _judged(step, evidence) if finished or each.subject or each.status is not Status.UNKNOWN
    )
    if finished and (why := _why_no_evidence(step, steps, evidence, results)):
        results.append(without_evidence(step, why))
    return results


def _judged(step: Step, evidence: Evidence) -> Iterator[Result]:
    inventory, topology, started = evidence.inventory, evidence.topology, evidence.of(Step.STARTS)
    seen = [*only(started, ops.CLUSTER), *evidence.of(step)]
    if step is Step.STARTS:
        yield from judge_starts(started, inventory)
    elif step is Step.ISOLATED:
        yield from judge_buckets([*started, *seen], inventory, topology)
        for probed in only(seen, ops.PARTS):
            yield from judge_isolated(seen, inventory, topology, probed.detail["parts"])
            yield from judge_needs(seen, inventory)
    elif step is Step.SURVIVES:
        before = [each for each in started if each.op in {ops.CLUSTER, ops.START}]
        drilled = [*before, *of_all_attempts(evidence.observations)]
        upgraded = [each for each in evidence.observations if each.scenario == ops.UPGRADE]
        if len(drilled) > len(before) or not upgraded:  # otherwise that was the only drill
            yield from over_attempts(partial(_with_same_shapes, inventory), drilled)
        yield from judge_upgrade(upgraded, inventory)
    elif only(seen, ops.HTTP_LOAD) or not (is_shared(seen) or only(seen, ops.LEFT_OUT)):
        yield from judge_fast(seen, inventory)


def _with_same_shapes(inventory: Inventory, drilled: Sequence[Observation]) -> list[Result]:
    return with_same_shapes(partial(_of_all_drills, drilled), drilled, inventory)


def _of_all_drills(drilled: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    return (result for check in DRILL_CHECKS for result in check(drilled, inventory))


def _why_no_evidence(step: Step, steps: Sequence[Step], evidence: Evidence, results: Sequence[Result]) -> str:
    """Empty also for a step that had nothing to try. Policies are tested as well on a stand-in as on a program."""
    covered = coverage_of(evidence.observations, evidence.inventory)
    about_programs: Sequence[Step] = [each for each in steps if each in {Step.STARTS, Step.SURVIVES}] or [steps[-1]]
    if step in about_programs and covered and not covered.own_programs:
        return "none of your applications ran"
    if step is Step.SURVIVES and covered and not covered.disrupted:
        return "none of your applications was disrupted"
    is_owed = any(each.detail["owed"] for each in only(evidence.of(step), ops.LEFT_OUT))
    return "all of its checks were skipped" if is_owed and all(e.status is Status.UNKNOWN for e in results) else ""
