"""Which drill, on which workloads, measures a finding again."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from sim.history import Observation, only
from sim.result import Result, Step
from sim.topology.object_id import ObjectId
from sim.verdict import Status
from sim.verify.checks.judge import LIVE_STEPS, Evidence
from sim.verify.checks.predicted.upgrade import PREFIX as OF_AN_UPGRADE
from sim.verify.checks.survives.attempts import last_attempts
from sim.verify.checks.survives.turns import all_needs
from sim.verify.events import operations as ops

_REPLACING = ("delete", "rollout", "drain")
DRILLS_OF: Mapping[str, tuple[str, ...]] = {
    "writes-lost": ("delete",),
    "drain-blocked": ("drain",),
    "pod-cannot-move": ("drain",),
    "requests-dropped": _REPLACING,
    "traffic-before-ready": _REPLACING,
    "sigterm-ignored": _REPLACING,
    "liveness-cascades": ("outage", "hang"),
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


@dataclass(frozen=True, slots=True)
class Repeat:
    """``drill`` and ``workloads`` are as ``--drills`` and ``--workload`` take them; empty for all."""

    key: tuple[str, str, str]
    step: Step
    drill: str = ""
    workloads: tuple[str, ...] = ()


def repeats_in(evidence: Evidence, results: Iterable[Result]) -> tuple[Repeat, ...]:
    """One for each failure of a live step."""
    # An earlier version has not recorded the option.
    turns = [each for each in only(last_attempts(evidence.observations), ops.TURN) if "option" in each.detail]
    needs, inventory = all_needs(evidence.observations), evidence.inventory
    behind = {str(each.id): {str(one.id) for one in each.workloads} for each in inventory.services}
    ids = [each.id for each in inventory.workloads]
    names = {str(each): shortest_name(each, ids) for each in ids}

    def repeat(result: Result) -> Repeat:
        if result.rule.name.startswith(OF_AN_UPGRADE):
            return Repeat(result.key, Step.SURVIVES, ops.UPGRADE)
        own = behind.get(result.subject, {result.subject})
        concerned = own | needs.get(result.subject, set())
        touching = [each for each in turns if not concerned.isdisjoint(each.detail["hit"])]
        if result.rule.step is not Step.SURVIVES or not touching:
            return Repeat(result.key, result.rule.step)
        turn = _most_telling(result, touching, own)
        hit = tuple(names[each] for each in turn.detail["hit"] if each in concerned)
        return Repeat(result.key, Step.SURVIVES, turn.detail["option"], hit)

    return tuple(repeat(each) for each in results if each.status is Status.FAIL and each.rule.step in LIVE_STEPS)


def _most_telling(result: Result, turns: Sequence[Observation], own: set[str]) -> Observation:
    """The turn that has shown the result, or else the one that is most likely to."""
    facts, usual = result.facts, DRILLS_OF.get(result.rule.name, ())

    def rank(turn: Observation) -> tuple[bool, bool, int, bool]:
        hit, option = set(turn.detail["hit"]), turn.detail["option"]
        preference = usual.index(option) if option in usual else len(usual)
        return turn.scenario not in facts.drills, hit.isdisjoint(facts.faulted), preference, hit.isdisjoint(own)

    return min(turns, key=rank)


def names_of(workload: ObjectId) -> tuple[str, ...]:
    """What ``--workload`` takes for it, the shortest first."""
    in_namespace = f"{workload.created_in}/{workload.name}"
    return workload.name, in_namespace, f"{workload.kind}/{in_namespace}"


def shortest_name(workload: ObjectId, among: Sequence[ObjectId]) -> str:
    others = {name for each in among if each != workload and each.name == workload.name for name in names_of(each)}
    return next((each for each in names_of(workload) if each not in others), names_of(workload)[-1])
