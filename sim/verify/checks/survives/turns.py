"""What clients saw while a drill ran on some of its targets, and what happened to the pods meanwhile."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from sim.history import Observation, Outcome, only
from sim.manifests.discover.dependencies import reachable
from sim.manifests.discover.inventory import Inventory
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts

_OF_CLIENTS = frozenset({ops.REQUEST, ops.FIRST_ANSWER, ops.POD, ops.HELD, ops.WORKS, ops.STUCK, ops.SAMPLE})
_FAILURES = {"cut": "cut off", "timeout": "timed out"}


class Change(StrEnum):
    CREATED = "created"
    READY = "ready"
    UNREADY = "unready"
    ENDING = "ending"
    STOPPED = "stopped"
    """A container of an ending pod has exited within the grace period."""
    KILLED = "killed"
    """It had not, and got SIGKILL."""
    GONE = "gone"
    RESTARTED = "restarted"
    LIVENESS_FAILED = "liveness-failed"
    LIVENESS_KILL = "liveness-kill"


@dataclass(frozen=True, slots=True)
class Turn:
    """``hit``: the workloads on which the fault took effect. ``seen``: by operation and target."""

    drill: str
    ended: Observation
    seen: Mapping[tuple[str, str], Sequence[Observation]]
    services: Mapping[str, Sequence[str]]

    @property
    def facts(self) -> DrillFacts:
        return DrillFacts(**self.ended.detail["facts"])

    @property
    def hit(self) -> Sequence[str]:
        return list(self.ended.detail["hit"])

    @property
    def fault_s(self) -> float:
        return float(self.ended.detail["fault_s"])

    def of(self, op: str, target: str) -> Sequence[Observation]:
        return self.seen.get((op, target), ())

    def changes(self, workload: str, *kinds: Change) -> list[Observation]:
        return [each for each in self.of(ops.POD, workload) if each.detail["change"] in kinds]

    def requests_to(self, workload: str) -> list[Observation]:
        """Those that the fault could reach, on the paths that answered well before it."""
        sent = (each for service in self.services.get(workload, ()) for each in self.of(ops.REQUEST, service))
        return after_good_baseline(sent, self.fault_s)


def turns_in(observations: Sequence[Observation], inventory: Inventory) -> list[Turn]:
    """In their order. One that was broken off is left out."""
    services: dict[str, list[str]] = defaultdict(list)
    for service in inventory.services:
        for workload in service.workloads:
            services[str(workload.id)].append(str(service.id))
    turns, seen = [], defaultdict[tuple[str, str], list[Observation]](list)
    for each in observations:
        if each.op == ops.TURN:
            began_s = each.detail["began_s"]
            own = {key: [one for one in found if one.t_s >= began_s] for key, found in seen.items()}
            turns.append(Turn(each.scenario, each, own, services))
            seen.clear()
        elif each.op in _OF_CLIENTS:
            seen[each.op, each.target].append(each)
    return turns


def after_good_baseline(requests: Iterable[Observation], fault_s: float) -> list[Observation]:
    """The requests that ended after ``fault_s``, on paths where some had ended before it and none of those failed."""
    by_route: dict[tuple[str, int, str], list[Observation]] = defaultdict(list)
    for each in requests:
        by_route[each.target, each.detail["port"], each.detail["path"]].append(each)
    found = []
    for sent in by_route.values():
        before = {each.outcome for each in sent if each.t_s + each.detail["latency_s"] < fault_s}
        if Outcome.OK in before and Outcome.FAILED not in before:
            found += [each for each in sent if each.t_s + each.detail["latency_s"] >= fault_s]
    return sorted(found, key=lambda each: each.t_s)


def failed(requests: Iterable[Observation]) -> list[Observation]:
    return [each for each in requests if each.outcome is Outcome.FAILED]


def how_it_failed(detail: Mapping[str, Any]) -> str:
    return _FAILURES.get(detail["failure"], detail["failure"]) or f"status {detail['status']}"


def failures_in_words(requests: Iterable[Observation]) -> str:
    """``GET /: 4 cut off, 2 refused``."""
    by_path: dict[str, Counter[str]] = defaultdict(Counter)
    for each in requests:
        by_path[each.detail["path"]][how_it_failed(each.detail)] += 1
    return "; ".join(
        f"GET {path}: "
        + ", ".join(f"{count} {'with ' * how.startswith('status')}{how}" for how, count in kinds.most_common())
        for path, kinds in sorted(by_path.items())
    )


def direct_needs(observations: Iterable[Observation]) -> dict[str, Sequence[str]]:
    """Of each program."""
    return {each.target: each.detail["on"] for each in only(observations, ops.DEPENDS)}


def all_needs(observations: Iterable[Observation]) -> dict[str, set[str]]:
    """Also those that it has through other programs."""
    direct = direct_needs(observations)
    return {each: reachable(each, direct) - {each} for each in direct}
