"""Which drill, on which workloads, measures a finding again."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from enum import IntEnum

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import is_supplied
from sim.manifests.discover.workload_names import shortest_name
from sim.result import LIVE_STEPS, Result, Step
from sim.support.object_id import ObjectId
from sim.verdict import Status
from sim.verify.checks.judge import VerifyEvidence
from sim.verify.checks.outcome import Repeat
from sim.verify.checks.predicted.upgrade import OF_ROLLBACK, is_of_the_change
from sim.verify.checks.survives import cron_jobs
from sim.verify.checks.survives.attempts import last_attempts
from sim.verify.checks.survives.turns import all_needs
from sim.verify.events import operations as ops
from sim.verify.events.drills import TurnEnd

_REPLACING = ("delete", "rollout", "drain")
_HANGING = ("hang", "freeze")
DRILLS_OF: Mapping[str, tuple[str, ...]] = {
    "writes-lost": ("delete",),
    "files-lost": _REPLACING,
    "drain-blocked": ("drain",),
    "pod-cannot-move": ("drain",),
    "requests-dropped": _REPLACING,
    "traffic-before-ready": _REPLACING,
    "sigterm-ignored": _REPLACING,
    "liveness-cascades": ("outage", "hang"),
    "readiness-cascades": ("outage",),
    "collateral-failure": ("outage", "hang"),
    "hang-not-restarted": ("freeze",),
    "cannot-start-without": ("outage+delete",),
    "retries-multiply-calls": ("slow+load",),
    "outage-outlasts-its-cause": ("slow+load",),
    "journey-half-done": ("mid-write",),
    "restart-deadlock": ("full-stop",),
    "job-gives-up": ("cold-start",),
    "start-up-deadlock": ("cold-start",),
    "writes-reach-replicas": ("delete",),
    "queue-on-one-node": ("delete",),
    "unsafe-flush": ("power-loss",),
    "cache-outgrows-limit": ("memory",),
    "split-brain": ("partition",),
    "no-failover": ("partition",),
}
"""By rule, the drills that measure it, as ``--drills`` names them. A result's facts may name another."""


Turns = frozenset[tuple[str, ObjectId]]
"""Each a drill, as ``--drills`` names it, with a workload that it hits."""


class Breadth(IntEnum):
    """How much of step 5 measures a finding again."""

    ONE_TURN = 1
    ITS_DRILLS = 2
    """All that have shown it, or usually do."""
    ALL_DRILLS = 3


def repeats_in(evidence: VerifyEvidence, results: Iterable[Result]) -> tuple[Repeat, ...]:
    """A repeat for each failure of a live step."""
    finder = RepeatFinder(evidence.observations, evidence.inventory)
    failures = (result for result in results if result.status is Status.FAIL and result.rule.step in LIVE_STEPS)
    return tuple(map(finder.repeat_of, failures))


def direction_of(result: Result) -> str:
    """The drill of a finding that is about the change."""
    return ops.ROLLBACK if result.rule.name.startswith(OF_ROLLBACK) else ops.UPGRADE


class RepeatFinder:
    def __init__(self, observations: Sequence[Observation], inventory: Inventory) -> None:
        turns = TurnEnd.all_in(last_attempts(observations))
        self._turns = [turn for turn in turns if turn.option is not None]
        self._needs = all_needs(observations)
        self._behind_service = {
            str(service.id): {str(workload.id) for workload in service.workloads} for service in inventory.services
        }
        written = {str(workload.id): workload.created_for or workload.id for workload in inventory.workloads}
        self._ids = {str(workload.id): workload.id for workload in inventory.workloads}
        ids = list(written.values())
        self._names = {subject: shortest_name(object_id, ids) for subject, object_id in written.items()}

    def repeat_of(self, result: Result) -> Repeat:
        if is_of_the_change(result):
            return Repeat(result.key, Step.SURVIVES, direction_of(result))
        if result.rule in {cron_jobs.FAILS, cron_jobs.DELETES_DATA}:
            return Repeat(result.key, Step.SURVIVES, ops.CRON_JOBS, (self._names[result.subject],))
        turn = self.turn_of(result)
        if turn is None:
            return Repeat(result.key, result.rule.step)
        workloads, concerned = self._concerned(result)
        hit = [workload for workload in turn.hit if workload in concerned]
        if any(map(is_supplied, hit)):  # such a server is drilled with the workloads that need it
            hit = [
                *(workload for workload in hit if not is_supplied(workload)),
                *sorted(workloads & self._names.keys()),
            ]
        names = tuple(dict.fromkeys(self._names[workload] for workload in hit))
        # Only the outage shows which paths do without the server that hangs.
        needs_the_outage = result.rule.name == "collateral-failure" and turn.option in _HANGING
        drill = f"outage,{turn.option}" if needs_the_outage else turn.option
        return Repeat(result.key, Step.SURVIVES, drill=drill or "", workloads=names)

    def turn_of(self, result: Result) -> TurnEnd | None:
        """The turn that has shown it, or else the one that is most likely to."""
        workloads, concerned = self._concerned(result)
        turns = [turn for turn in self._turns if not concerned.isdisjoint(turn.hit)]
        return _most_significant(result, turns, workloads) if turns and result.rule.step is Step.SURVIVES else None

    def workloads_of(self, result: Result) -> set[str]:
        return self._behind_service.get(result.subject, {result.subject})

    def turns_for(self, result: Result, breadth: Breadth) -> Turns:
        """Those that measure it again. For a finding of an upgrade, they only restart its workloads."""
        if result.facts.restarted:
            restarts = _REPLACING[:2] if breadth is Breadth.ONE_TURN else _REPLACING
            return self._pairs(restarts, result.facts.restarted)
        if result.rule.step is not Step.SURVIVES:
            return frozenset()
        if result.subject.startswith("CronJob "):
            return self._pairs([ops.CRON_JOBS], [result.subject])
        workloads, concerned = self._concerned(result)
        usual = DRILLS_OF.get(result.rule.name, ())
        turns = [turn for turn in self._turns if not concerned.isdisjoint(turn.hit)]
        if not any(workloads.intersection(turn.hit) for turn in turns) and result.facts.drills:
            # Another workload of the same shape was drilled in its place.
            own = (turn.option or "" for turn in self._turns if turn.part in result.facts.drills)
            return self._pairs({*own, *usual}, concerned)
        if turns and breadth is not Breadth.ALL_DRILLS:
            first = _most_significant(result, turns, workloads)
            others = [turn for turn in turns if turn.part in result.facts.drills or turn.option in usual]
            turns = [first, *others] if breadth is Breadth.ITS_DRILLS else [first]
        pairs = {pair for turn in turns for pair in self._pairs([turn.option or ""], concerned.intersection(turn.hit))}
        hung = (workload for drill, workload in pairs if drill in _HANGING)
        return frozenset({*pairs, *(("outage", workload) for workload in hung)})  # as for the command that repeats it

    def _concerned(self, result: Result) -> tuple[set[str], set[str]]:
        """Its own workloads; and those with the ones whose faults may have caused it."""
        workloads = self.workloads_of(result)
        return workloads, workloads | set(result.facts.faulted) | self._needs.get(result.subject, set())

    def _pairs(self, drills: Iterable[str], subjects: Collection[str]) -> Turns:
        return frozenset((drill, self._ids[each]) for drill in drills for each in subjects if each in self._ids)


def _most_significant(result: Result, turns: Sequence[TurnEnd], workloads: set[str]) -> TurnEnd:
    """The turn that has shown the result of these workloads, or else the one that is most likely to."""
    usual = DRILLS_OF.get(result.rule.name, ())

    def rank(turn: TurnEnd) -> tuple[bool, bool, bool, int, bool]:
        is_another_drill = turn.part not in result.facts.drills
        misses_the_cause = set(turn.hit).isdisjoint(result.facts.faulted)
        preference = usual.index(turn.option) if turn.option in usual else len(usual)
        misses_the_subject = workloads.isdisjoint(turn.hit)
        depends_on_chance = not turn.facts.aims_at_a_write or is_another_drill or misses_the_subject
        return is_another_drill, misses_the_cause, depends_on_chance, preference, misses_the_subject

    return min(turns, key=rank)
