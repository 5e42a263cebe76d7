"""Step 5: whether a cluster is one server again after a partition or a failover, and what healing has cost."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.facts import Facts
from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.result import Details, Result, Severity, measured
from sim.verify.checks.contention import shortage_in
from sim.verify.checks.predicted.partitions import SPLIT_BRAIN
from sim.verify.checks.subjects import Subjects, fidelity_of
from sim.verify.checks.survives.drill_runs import Drill, by_workload, drills_in
from sim.verify.checks.survives.durability import WRITES_LOST, storage_facts
from sim.verify.events import operations as ops

PARTITION = "partition"

_RULE = measured(SPLIT_BRAIN)


def judge_partition(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    for subject, seen in by_workload(observations).items():
        if (server := subjects.servers.get(subject)) is None:
            continue
        drills = {each.name: each for each in drills_in(seen) if each.took_place}
        details: Details = {"place": subjects.place(subject, *server.container.path)}
        details["fidelity"] = fidelity_of(subject, seen)
        yield from _rejoined(server, only(seen, ops.REJOINED), drills, details)
        if PARTITION in drills:
            yield from _writes(server, drills[PARTITION], details)


def _rejoined(
    server: Server, seen: Sequence[Observation], drills: dict[str, Drill], details: Details
) -> Iterator[Result]:
    """Only a partition withdraws the prediction."""
    subject, details = server.workload.id, details | {"severity": Severity.ERROR}
    split = sorted((each for each in seen if each.outcome is not Outcome.OK), key=lambda each: not _is_certain(each))
    for each in split[:1]:
        found, drill = each.detail, drills.get(each.scenario)
        evidence = [found["message"], *([drill.injected.detail["evidence"]] if drill else [])]
        waited = f"{found['waited_s']:.0f} s"
        when = f"{waited} after {drill.facts.when}" if drill else f"after {waited} without a fault"
        if drill:
            details["facts"] = Facts(drills=(drill.name,))
        if _is_certain(each):
            details["mend"] = server.store.clustering.split_fix
            because = f": {found['setting']}" * bool(found["setting"])
            yield _RULE.failed(subject, f"It was still split {when}{because}.", *evidence, **details)
        else:
            details["shortage"] = shortage_in(found)
            doubt = filter(None, [details["shortage"]])
            yield _RULE.unknown(
                subject, f"It was not seen to rejoin as one cluster {when}.", *evidence, *doubt, **details
            )
    for each in [each for each in seen if each.scenario == PARTITION and PARTITION in drills and not split][:1]:
        message = f"Its pods formed one cluster again {each.detail['waited_s']:.0f} s after a partition had healed."
        yield _RULE.passed(subject, message, drills[PARTITION].injected.detail["evidence"], **details)


def _is_certain(split: Observation) -> bool:
    return split.outcome is Outcome.FAILED and bool(split.detail["setting"] or not shortage_in(split.detail))


def _writes(server: Server, drill: Drill, details: Details) -> Iterator[Result]:
    """No crash was involved, so no setting excuses a loss."""
    found, ledger, subject = drill.durability(server.kind), server.store.ledger, server.workload.id
    if found is None or ledger is None or (not drill.was_read and drill.healed.outcome is not Outcome.OK):
        return
    acknowledged, lost = found.numbers["acknowledged"], found.numbers["lost"]
    details, cut = details | {"aspect": drill.name}, drill.injected.detail["evidence"]
    details["facts"] = replace(storage_facts(server), drills=(drill.name,))
    if not drill.was_read or (found.inconclusive and not lost):
        reasons = (*found.failures, *found.inconclusive)
        yield WRITES_LOST.unknown(
            subject, f"It is not known whether writes were lost when {drill.facts.when}.", *reasons, **details
        )
        return
    details["numbers"] = {"acknowledged": acknowledged, "lost": lost}
    if not lost:
        message = f"{acknowledged:.0f} {ledger.entries} acknowledged and 0 lost when {drill.facts.when}."
        yield WRITES_LOST.passed(subject, message, cut, **details)
        return
    details["mend"] = server.store.clustering.fencing_fix
    if server.store.often_a_cache:
        details["severity"] = Severity.WARNING
        details["mend"] += " Accept this finding if it is only a cache."
    taken_over = (each.detail for each in only(drill.seen, ops.FAILOVER) if each.outcome is Outcome.OK)
    both = (f"{each['successor']} became the primary while {each['primary']} was cut off" for each in taken_over)
    message = f"{lost:.0f} of {acknowledged:.0f} acknowledged {ledger.entries} were lost when {drill.facts.when}."
    yield WRITES_LOST.failed(subject, message, cut, *both, **details)
