"""Step 5: whether a cluster is one server again after a partition or a failover, and what healing has cost."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from sim.checks.timed import shortage_in
from sim.facts import Facts
from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.result import Details, Result, Severity, measured
from sim.verify.checks.predicted.partitions import SPLIT_BRAIN
from sim.verify.checks.subjects import Subjects, fidelity_of
from sim.verify.checks.survives.data.durability import (
    WRITES_LOST,
    cache_fix,
    entries_of,
    failover_advice,
    judge_drill,
    storage_facts,
)
from sim.verify.checks.survives.drill_runs import DrillRun, by_workload, drills_in
from sim.verify.events.drill_names import PARTITION
from sim.verify.events.servers import Failover, Rejoined

_RULE = measured(SPLIT_BRAIN)


def judge_partition(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    for subject, history in by_workload(observations).items():
        if (server := subjects.servers.get(subject)) is None:
            continue
        drills = {drill.name: drill for drill in drills_in(history) if drill.took_place}
        details: Details = {
            "place": subjects.place(subject, *server.container.path),
            "fidelity": fidelity_of(subject, history),
        }
        yield from _judge_rejoining(server, Rejoined.all_in(history), drills, details | {"severity": Severity.ERROR})
        if PARTITION in drills and (writes := _judge_writes(server, drills[PARTITION], details, subjects)):
            yield writes


def _judge_rejoining(
    server: Server, waits: Sequence[Rejoined], drills: Mapping[str, DrillRun], details: Details
) -> Iterator[Result]:
    """The most certain split, or else a PASS after a partition: no other drill withdraws the prediction."""
    if splits := [wait for wait in waits if not wait.is_ok]:
        split = next(filter(_is_certain, splits), splits[0])
        yield _still_split(server, split, drills.get(split.part), details)
        return
    healed = next((wait for wait in waits if wait.part == PARTITION), None)
    if healed and PARTITION in drills:
        message = f"Its pods formed one cluster again {healed.waited_s:.0f} s after a partition had healed."
        yield _RULE.passed(healed.target, message, drills[PARTITION].injection.evidence, **details)


def _is_certain(split: Rejoined) -> bool:
    return split.outcome is Outcome.FAILED and bool(split.setting or not shortage_in(split))


def _still_split(server: Server, split: Rejoined, drill: DrillRun | None, details: Details) -> Result:
    evidence = [split.message]
    if drill:
        when = f"{split.waited_s:.0f} s after {drill.facts.when}"
        evidence.append(drill.injection.evidence)
        details = details | {"facts": Facts(drills=(drill.name,))}
    else:
        when = f"after {split.waited_s:.0f} s without a fault"
    if _is_certain(split):
        because = f": {split.setting}" if split.setting else ""
        details = details | {"fix": server.store.clustering.split_fix}
        return _RULE.failed(split.target, f"It was still split {when}{because}.", *evidence, **details)
    if shortage := shortage_in(split):
        evidence.append(shortage)
    message = f"It was not seen to rejoin as one cluster {when}."
    return _RULE.unknown(split.target, message, *evidence, **details | {"shortage": shortage})


def _judge_writes(server: Server, drill: DrillRun, details: Details, subjects: Subjects) -> Result | None:
    """What the partition did to the test writes. No crash was involved, so no setting excuses a loss."""
    findings = drill.durability(server.kind)
    if findings is None or not (drill.was_read or drill.has_recovered):
        return None
    subject, when, noun = drill.subject, drill.facts.when, entries_of(server)
    acknowledged, lost = findings.numbers["acknowledged"], findings.numbers["lost"]
    details = details | {"aspect": drill.name, "facts": replace(storage_facts(server), drills=(drill.name,))}
    if drill.was_read and findings.failures and not lost:
        return judge_drill(server, drill, findings, details, subjects)
    if not drill.was_read or (findings.inconclusive and not lost):
        message = f"It is not known whether writes were lost when {when}."
        return WRITES_LOST.unknown(subject, message, *findings.failures, *findings.inconclusive, **details)
    details["numbers"] = {"acknowledged": acknowledged, "lost": lost}
    if not lost:
        message = f"{acknowledged:.0f} {noun} acknowledged and 0 lost when {when}."
        return WRITES_LOST.passed(subject, message, drill.injection.evidence, **details)
    details["fix"], causes = failover_advice(server, drill)
    if server.store.often_a_cache:
        details["severity"] = Severity.WARNING
        details["fix"] = cache_fix(server, details["fix"])
    message = f"{lost:.0f} of {acknowledged:.0f} acknowledged {noun} were lost when {when}."
    evidence = (*causes, drill.injection.evidence, *_second_primaries(drill))
    return WRITES_LOST.failed(subject, message, *evidence, **details)


def _second_primaries(drill: DrillRun) -> list[str]:
    return [
        f"{failover.successor} became the primary while {failover.primary} was cut off"
        for failover in Failover.all_in(drill.history)
        if failover.is_ok
    ]
