"""Step 5: what every drill shows of each workload that it hit: its writes, its recovery and its downtime."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.result import Result
from sim.verdict import Status
from sim.verify.checks.subjects import Subjects, is_shared
from sim.verify.checks.survives.availability import judge_downtime
from sim.verify.checks.survives.data.durability import WRITES_LOST, judge_ledger, judge_not_drilled, predicted_loss
from sim.verify.checks.survives.drain import judge_node_binding, judge_skipped_evictions
from sim.verify.checks.survives.drill_runs import by_workload, drills_in
from sim.verify.checks.survives.recovery import NO_RETURN, judge_dropouts, judge_not_disrupted, judge_recoveries
from sim.verify.checks.survives.spared import judge_spared
from sim.verify.events.drills import DrillSubject, Spared


def judge_survives(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    shared = is_shared(observations)
    if not DrillSubject.first_in(observations) and not Spared.first_in(observations):
        yield NO_RETURN.unknown("", "No workload was disrupted.")
    spared = list(judge_spared(observations, subjects))
    yield from spared
    for server in inventory.operated:
        yield predicted_loss(server, subjects) or judge_not_drilled(server, "an operator creates its pods", subjects)
    predicted_to_lose = {result.subject for result in spared if result.status is Status.FAIL}
    for subject, history in by_workload(observations).items():
        yield from judge_skipped_evictions(history, subjects)
        yield from judge_dropouts(history, subjects)
        for result in _judge_workload(history, subjects, shared=shared):
            is_about_all_writes = result.rule is WRITES_LOST and not result.aspect
            if not (is_about_all_writes and subject in predicted_to_lose):
                yield result


def _judge_workload(history: Sequence[Observation], subjects: Subjects, *, shared: bool) -> Iterator[Result]:
    workload = DrillSubject.first_in(history)
    if workload is None:
        return
    drills = list(drills_in(history))
    yield from judge_node_binding(workload, drills, subjects, shared=shared)
    if workload.same_as and not workload.own_drills:
        return
    if not workload.is_ok or not drills:
        yield judge_not_disrupted(workload, history, subjects)
        return
    if workload.target in subjects.servers:
        yield from judge_ledger(workload, history, drills, subjects)
    yield from judge_recoveries(workload, drills, subjects)
    yield from judge_downtime(workload, drills, subjects)
