"""What each drill did to each workload over time, in seconds since its turn began."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.checks import operations as ledger_ops
from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Result
from sim.verdict import Status
from sim.verify.checks.survives.attempts import last_attempts
from sim.verify.checks.survives.drill_runs import DrillRun, acknowledged_writes, by_workload, drills_in
from sim.verify.checks.survives.requests import requests_after_good_baseline
from sim.verify.checks.survives.turns import Turn, all_needs, services_by_workload, turns_in
from sim.verify.events import operations as ops
from sim.verify.events.clients import ServiceRequest, Stuck
from sim.verify.events.event import copy_of
from sim.verify.events.pods import PodTransition
from sim.verify.events.servers import LedgerRead
from sim.verify.events.upgrade import DataRead, UpgradeBegan, Upgraded
from sim.verify.report.pictures.journey_strips import journey_strips
from sim.verify.report.pictures.strip import (
    ACCEPTED,
    ALLOWED,
    CHECKS,
    JOURNEY,
    REQUESTS,
    WRITES,
    Strip,
    Writes,
    times_and_outcomes,
)


@dataclass(frozen=True, slots=True)
class Timeline:
    """``strips``: the worst first."""

    drill: str
    strips: tuple[Strip, ...]


def timelines_in(
    history: Sequence[Observation], inventory: Inventory, results: Sequence[Result]
) -> tuple[Timeline, ...]:
    """The timeline of each drill that took effect on something, in their order. A workload has its last attempt."""
    observations = last_attempts(history)
    loss_counts = [result for result in results if "lost" in result.numbers]
    parts: dict[str, list[Observation]] = defaultdict(list)
    for observation in observations:
        parts[observation.scenario].append(observation)
    needs = all_needs(observations)
    by_drill: dict[str, list[Strip]] = defaultdict(list)
    for turn in turns_in(observations, inventory):
        by_drill[turn.drill] += _TurnStrips(turn, parts[turn.drill], needs, loss_counts).strips()
    for drill in (ops.UPGRADE, ops.ROLLBACK):
        by_drill[drill] += _strips_of_upgrade(parts[drill], inventory, loss_counts)
    for drill, strip in journey_strips(history, inventory, results):
        by_drill[drill].append(strip)
    return tuple(
        Timeline(drill, tuple(sorted(strips, key=_worst_first))) for drill, strips in by_drill.items() if strips
    )


def _worst_first(strip: Strip) -> tuple[bool, bool, int, bool, bool, int, float, str]:
    """The customers' writes lead, among the strips with harm and among those without."""
    harmed = strip.writes.harmed if strip.writes and not strip.writes.excuse else 0
    has_failed_requests = strip.asked == REQUESTS and strip.failed > 0
    return (
        not harmed,
        strip.asked != JOURNEY,
        -harmed,
        strip.is_back,
        not has_failed_requests,
        -strip.failed,
        -strip.downtime_s,
        strip.subject,
    )


class _TurnStrips:
    """The strips of one turn. ``part``: all that its drill has recorded."""

    def __init__(
        self,
        turn: Turn,
        part: Sequence[Observation],
        needs: Mapping[str, Collection[str]],
        loss_counts: Sequence[Result],
    ) -> None:
        self._turn = turn
        self._needs = needs
        self._loss_counts = loss_counts
        self._histories = by_workload(
            seen for seen in part if turn.end.began_s <= seen.t_s <= turn.end.t_s and copy_of(seen) == turn.end.copy
        )
        self._drills = {
            subject: drill
            for subject in turn.hit
            for drill in drills_in(self._histories.get(subject, ()))
            if drill.took_place
        }

    def strips(self) -> Iterator[Strip]:
        """Those of the workloads that it hit, of their clients, and of any other that suffered."""
        if not self._drills:
            return
        with_pod_changes = (target for op, target in self._turn.observations if op == ops.POD)
        for subject in sorted({*self._drills, *self._turn.services, *with_pod_changes}):
            strip = self._strip(subject)
            has_suffered = strip.failed or strip.restarts_s or not strip.is_back
            if subject in self._drills or self._hit_dependencies(subject) or has_suffered:
                yield strip.counted_from(self._turn.end.began_s)

    def _hit_dependencies(self, subject: str) -> list[str]:
        outages = (outage for outage in self._turn.outages() if outage.target in self._drills)
        held = [outage.target for outage in outages if subject in outage.clients]
        return held or [workload for workload in self._drills if workload in self._needs.get(subject, ())]

    def _strip(self, subject: str) -> Strip:
        turn = self._turn
        drill = self._drills.get(subject)
        without = () if drill else tuple(self._hit_dependencies(subject) or self._drills)
        faults = [drill] if drill else [self._drills[workload] for workload in without]
        fault_s = min(fault.injection.t_s for fault in faults), max(fault.healing.t_s for fault in faults)
        history = self._histories.get(subject, ())
        asked, done = _operations(history, self._requests(subject))
        return Strip(
            subject=subject,
            fault_s=fault_s,
            asked=asked,
            done=done,
            writes=_writes(subject, history, self._loss_counts),
            restarts_s=self._restarts_s(subject),
            new_pods_s=tuple(creation.t_s for creation in turn.changes(subject, PodTransition.CREATED)),
            without=without,
            downtime_s=_downtime_s(drill),
            is_back=not turn.of(Stuck, subject) and (drill is None or drill.has_recovered),
        )

    @property
    def _first_fault_s(self) -> float:
        """When the first fault began. What fails earlier does not count: a drill may restart pods to prepare it."""
        return min(drill.injection.t_s for drill in self._drills.values())

    def _requests(self, subject: str) -> list[ServiceRequest]:
        first_fault_s = self._first_fault_s
        requests = _requests_on_counted_paths(self._turn.all_requests_to(subject), self._turn.fault_s)
        return [request for request in requests if request.is_ok or request.ended_s >= first_fault_s]

    def _restarts_s(self, subject: str) -> tuple[float, ...]:
        restarts = self._turn.changes(subject, PodTransition.RESTARTED)
        return tuple(restart.t_s for restart in restarts if restart.t_s >= self._first_fault_s)


def _downtime_s(drill: DrillRun | None) -> float:
    """The downtime that a check has measured, if it has ended and is not the fault itself."""
    if drill is None or drill.facts.stops_all_pods:
        return 0.0
    outage_s = drill.outage_s
    return outage_s if outage_s and math.isfinite(outage_s) else 0.0


def _strips_of_upgrade(
    observations: Sequence[Observation], inventory: Inventory, loss_counts: Sequence[Result]
) -> Iterator[Strip]:
    began = UpgradeBegan.first_in(observations)
    if began is None:
        return
    histories = by_workload(observations)
    times_s = [observation.t_s for observation in observations if observation.op in {ledger_ops.WRITE, ops.REQUEST}]
    for rollout in Upgraded.all_in(observations):
        subject = rollout.target
        services = services_by_workload(inventory).get(subject, ())
        requests = [request for service in services for request in ServiceRequest.all_in(histories.get(service, ()))]
        asked, done = _operations(histories[subject], _requests_on_counted_paths(requests, began.t_s))
        strip = Strip(
            subject=subject,
            fault_s=(began.t_s, rollout.t_s),
            asked=asked,
            done=done,
            writes=_writes(subject, histories[subject], loss_counts),
            is_back=rollout.outcome is not Outcome.FAILED,
        )
        yield strip.counted_from(min([began.t_s, *times_s]))


def _requests_on_counted_paths(requests: Sequence[ServiceRequest], fault_s: float) -> list[ServiceRequest]:
    """All requests on the paths that the checks count, also those before the fault."""
    routes = {request.route for request in requests_after_good_baseline(requests, fault_s)}
    return [request for request in requests if request.route in routes]


def _operations(
    history: Sequence[Observation], requests: Sequence[ServiceRequest]
) -> tuple[str, tuple[tuple[float, Outcome], ...]]:
    """What a strip shows, and the time and outcome of each: test writes, or else requests, or else samples."""
    if writes := only(history, ledger_ops.WRITE):
        return WRITES, times_and_outcomes(writes)
    if requests:
        return REQUESTS, times_and_outcomes(requests)
    return CHECKS, times_and_outcomes(only(history, ops.SAMPLE))


def _writes(subject: str, history: Sequence[Observation], loss_counts: Iterable[Result]) -> Writes | None:
    """The lost writes, if a result has the same numbers: only a check knows when a missing entry proves nothing."""
    kept = _last_read(history)
    if kept is None:
        return None
    written = acknowledged_writes(history)
    lost_s = tuple(t_s for entry, t_s in written.items() if entry not in kept)
    same = [
        result
        for result in loss_counts
        if result.subject == subject
        if (result.numbers.get("acknowledged"), result.numbers["lost"]) == (len(written), len(lost_s))
    ]
    if lost_s and (findings := [result for result in same if result.status is Status.FAIL]):
        return Writes(len(written), lost_s, excuse=ACCEPTED if all(each.accepted for each in findings) else "")
    statuses = {result.status for result in same}
    return Writes(len(written), lost_s, excuse=ALLOWED) if statuses == {Status.PASS} else None


def _last_read(history: Sequence[Observation]) -> set[str] | None:
    """The entries that the server had after the drill or the upgrade; None if they were not read."""
    reads = [{*read.whole, *read.broken} for read in LedgerRead.all_in(history) if read.is_ok]
    reads += [set(read.data.whole) for read in DataRead.all_in(history) if read.data]
    return reads[-1] if reads else None
