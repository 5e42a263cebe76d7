"""What each drill did to each workload over time, in seconds since its turn began."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.checks import operations as ledger_ops
from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Result
from sim.verdict import Status
from sim.verify.checks.survives.drill_runs import by_workload, drills_in
from sim.verify.checks.survives.turns import Change, Turn, after_good_baseline, all_needs, turns_in
from sim.verify.events import operations as ops

WRITES, REQUESTS, CHECKS = "write", "request", "check"
_READS = frozenset({ledger_ops.INVENTORY, ops.DATA_READ})


@dataclass(frozen=True, slots=True)
class Writes:
    """``lost_s``: when each lost one was acknowledged. ``is_finding``: no setting of the server excuses that."""

    acknowledged: int
    lost_s: tuple[float, ...]
    is_finding: bool


@dataclass(frozen=True, slots=True)
class Lane:
    """One workload in one turn. ``without``: what the fault hit instead of it.

    ``done``: the operations of the kind ``asked``. ``writes``: None unless a check has counted the lost ones.
    """

    subject: str
    fault_s: tuple[float, float]
    end_s: float
    asked: str
    done: tuple[tuple[float, Outcome], ...]
    writes: Writes | None = None
    restarts_s: tuple[float, ...] = ()
    new_pods_s: tuple[float, ...] = ()
    without: tuple[str, ...] = ()
    downtime_s: float = 0.0
    is_back: bool = True

    @property
    def failed(self) -> int:
        """A write without an answer counts; a request that was turned away with 401 or 429 does not."""
        bad = {Outcome.FAILED} if self.asked == REQUESTS else {Outcome.FAILED, Outcome.INDETERMINATE}
        return sum(outcome in bad for _, outcome in self.done)

    @property
    def recovered_s(self) -> float | None:
        """The first good answer after the last that failed."""
        if not self.failed or not self.is_back:
            return None
        last_s = max(t_s for t_s, outcome in self.done if outcome is not Outcome.OK)
        return min((t_s for t_s, _ in self.done if t_s > last_s), default=None)


@dataclass(frozen=True, slots=True)
class Timeline:
    """``lanes``: the worst first."""

    drill: str
    lanes: tuple[Lane, ...]


def timelines_in(
    observations: Sequence[Observation], inventory: Inventory, results: Sequence[Result]
) -> tuple[Timeline, ...]:
    """In the order of the drills. One that took effect on nothing has none."""
    counts: dict[str, list[Result]] = defaultdict(list)
    for result in results:
        if "lost" in result.numbers:
            counts[result.subject].append(result)
    parts: dict[str, list[Observation]] = defaultdict(list)
    for each in observations:
        parts[each.scenario].append(each)
    lanes: dict[str, list[Lane]] = defaultdict(list)
    needs = all_needs(observations)
    for turn in turns_in(observations, inventory):
        began_s = turn.ended.detail["began_s"]
        own = by_workload([each for each in parts[turn.drill] if began_s <= each.t_s <= turn.ended.t_s])
        lanes[turn.drill] += (_since(began_s, each) for each in _of_turn(turn, own, needs, counts))
    lanes[ops.UPGRADE] += _of_upgrade(parts[ops.UPGRADE], inventory, counts)
    return tuple(Timeline(drill, tuple(sorted(own, key=_rank))) for drill, own in lanes.items() if own)


def _rank(lane: Lane) -> tuple[int, bool, bool, int, float, str]:
    lost = len(lane.writes.lost_s) if lane.writes and lane.writes.is_finding else 0
    return -lost, lane.is_back, lane.asked != REQUESTS or not lane.failed, -lane.failed, -lane.downtime_s, lane.subject


def _of_turn(
    turn: Turn,
    seen: Mapping[str, Sequence[Observation]],
    needed: Mapping[str, set[str]],
    counts: Mapping[str, Sequence[Result]],
) -> Iterator[Lane]:
    """Those that it hit, their clients, and any other that suffered."""
    drills = {each: drill for each in turn.hit for drill in drills_in(seen.get(each, ())) if drill.took_place}
    if not drills:
        return
    # A drill may first restart pods to prepare its fault.
    first_s = min(each.injected.t_s for each in drills.values())
    for subject in sorted({*drills, *turn.services, *(target for op, target in turn.seen if op == ops.POD)}):
        own, drill = seen.get(subject, ()), drills.get(subject)
        needs = [name for name in drills for held in turn.of(ops.HELD, name) if subject in held.detail["clients"]]
        needs = needs or [name for name in drills if name in needed.get(subject, ())]
        faults = [drill] if drill else [drills[name] for name in needs or drills]
        fault_s = min(each.injected.t_s for each in faults), max(each.healed.t_s for each in faults)
        sent = [each for service in turn.services.get(subject, ()) for each in turn.of(ops.REQUEST, service)]
        sent = [
            each
            for each in _with_baseline(sent, turn.fault_s)
            if each.outcome is Outcome.OK or each.t_s + each.detail["latency_s"] >= first_s
        ]
        lane = _lane(subject, own, sent, (*fault_s, turn.ended.t_s), counts)
        downtime_s = (drill.outage_s if drill and not drill.facts.stops_all_pods else None) or 0.0
        lane = replace(
            lane,
            restarts_s=tuple(each.t_s for each in turn.changes(subject, Change.RESTARTED) if each.t_s >= first_s),
            new_pods_s=tuple(each.t_s for each in turn.changes(subject, Change.CREATED)),
            without=() if drill else tuple(needs or drills),
            downtime_s=downtime_s if math.isfinite(downtime_s) else 0.0,
            is_back=not turn.of(ops.STUCK, subject) and (drill is None or drill.healed.outcome is Outcome.OK),
        )
        if drill or needs or lane.failed or lane.restarts_s or not lane.is_back:
            yield lane


def _of_upgrade(
    observations: Sequence[Observation], inventory: Inventory, counts: Mapping[str, Sequence[Result]]
) -> Iterator[Lane]:
    seen = by_workload(observations)
    for began in only(observations, ops.UPGRADE_BEGAN):
        asked_s = [each.t_s for each in observations if each.op in {ledger_ops.WRITE, ops.REQUEST}]
        for ended in only(observations, ops.UPGRADED):
            services = (each for each in inventory.services if ended.target in {str(one.id) for one in each.workloads})
            sent = [one for each in services for one in only(seen.get(str(each.id), ()), ops.REQUEST)]
            times_s = began.t_s, ended.t_s, max([ended.t_s, *asked_s])
            lane = _lane(ended.target, seen[ended.target], _with_baseline(sent, began.t_s), times_s, counts)
            yield _since(min([began.t_s, *asked_s]), replace(lane, is_back=ended.outcome is not Outcome.FAILED))


def _with_baseline(sent: Sequence[Observation], fault_s: float) -> list[Observation]:
    """All requests on the paths that the checks count."""

    def route(request: Observation) -> tuple[str, int, str]:
        return request.target, request.detail["port"], request.detail["path"]

    counted = set(map(route, after_good_baseline(sent, fault_s)))
    return [each for each in sent if route(each) in counted]


def _lane(
    subject: str,
    seen: Sequence[Observation],
    requests: Sequence[Observation],
    times_s: tuple[float, float, float],
    counts: Mapping[str, Sequence[Result]],
) -> Lane:
    """``times_s``: the fault's beginning and end, and the turn's end."""
    kinds = {WRITES: only(seen, ledger_ops.WRITE), REQUESTS: requests, CHECKS: only(seen, ops.SAMPLE)}
    asked = next((kind for kind, own in kinds.items() if own), CHECKS)
    done = tuple(sorted((each.t_s, each.outcome) for each in kinds[asked]))
    return Lane(subject, times_s[:2], times_s[2], asked, done, _writes(seen, counts.get(subject, ())))


def _writes(seen: Sequence[Observation], results: Iterable[Result]) -> Writes | None:
    """Only where a result has the same numbers: a check knows when a missing entry proves nothing."""
    reads = [each.detail for each in seen if each.op in _READS and each.outcome is Outcome.OK]
    if not reads:
        return None
    kept = {*reads[-1]["whole"], *reads[-1].get("broken", ())}
    written = {each.detail["id"]: each.t_s for each in only(seen, ledger_ops.WRITE) if each.outcome is Outcome.OK}
    lost_s = tuple(t_s for entry, t_s in written.items() if entry not in kept)
    alike = [
        each.status
        for each in results
        if (each.numbers.get("acknowledged"), each.numbers["lost"]) == (len(written), len(lost_s))
    ]
    if Status.FAIL in alike and lost_s:
        return Writes(len(written), lost_s, is_finding=True)
    return Writes(len(written), lost_s, is_finding=False) if set(alike) == {Status.PASS} else None


def _since(origin_s: float, lane: Lane) -> Lane:
    def moved(times_s: Iterable[float]) -> tuple[float, ...]:
        return tuple(max(0.0, each - origin_s) for each in times_s)

    from_s, to_s, end_s = moved((*lane.fault_s, lane.end_s))
    return replace(
        lane,
        fault_s=(from_s, to_s),
        end_s=end_s,
        done=tuple((max(0.0, t_s - origin_s), outcome) for t_s, outcome in lane.done),
        writes=lane.writes and replace(lane.writes, lost_s=moved(lane.writes.lost_s)),
        restarts_s=moved(lane.restarts_s),
        new_pods_s=moved(lane.new_pods_s),
    )
