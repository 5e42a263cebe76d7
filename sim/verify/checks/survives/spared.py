"""Step 5, for workloads that a drill left alone: what their spec predicts, and what was therefore not checked."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

import msgspec

from sim.facts import Facts, Problem
from sim.history import Observation, only
from sim.result import Details, Origin, Result, Severity, Step
from sim.verify.checks.left_out import left_out_rule
from sim.verify.checks.subjects import Subjects, container_named
from sim.verify.checks.survives.durability import WRITES_LOST, storage_facts
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts, Loss, Reason


def reason_of(spared: Observation) -> Reason:
    return msgspec.convert(spared.detail["reason"], Reason)


def judge_spared(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    """One result for each workload and reason, under the first drill that it kept away."""
    command = next((each.detail["command"] for each in only(observations, ops.CLUSTER)), "sim verify PATH")
    alike: dict[tuple[str, Reason], list[Observation]] = defaultdict(list)
    for each in only(observations, ops.SPARED):
        alike[each.target, reason_of(each)].append(each)
    for (subject, reason), spared in alike.items():
        drills = ", ".join(dict.fromkeys(each.detail["drill"] for each in spared))
        flag = f"--disposable {subjects.ids[subject].created_in}"
        if reason.loss is not None:
            evidence = [
                f"predicted from its spec, so these drills were skipped: {drills}",
                *_proof(subject, f"{command} --only {Step.SURVIVES}", subjects),
                f"{flag} runs the drills here, and loses that data",
            ]
            yield _predicted(spared[0], reason.why, reason.loss, evidence, subjects)
        elif not reason.blocks_drains:
            message = f"Skipped ({drills}), because {reason.why}."
            details: Details = {"aspect": drills, "origin": Origin.SIM, "beyond_fidelity": True}
            details["mend"] = f"{flag}, if everything there may be lost." if reason.unless_disposable else ""
            details["place"] = subjects.place(subject)
            yield left_out_rule(Step.SURVIVES).unknown(subject, message, **details)


def _proof(subject: str, command: str, subjects: Subjects) -> list[str]:
    """Only a server that takes a ledger can be seen to lose writes."""
    if subject in subjects.servers and subjects.servers[subject].store.ledger:
        return [f"to see it on a local cluster: {command}"]
    static = f"{command.rpartition(' ')[0]} {Step.ACCEPTED}"
    return [f"sim cannot write test data to it; to see the cause without a cluster: {static}"]


def _predicted(spared: Observation, why: str, loss: Loss, evidence: Sequence[str], subjects: Subjects) -> Result:
    """Its other pods may have a copy, and a cache's data may be worth nothing: then it is only likely to break."""
    subject, facts = spared.target, DrillFacts(**spared.detail["facts"])
    container = container_named(subjects.workloads[subject], loss.container)
    when = "with its pod" if facts.replaces_pod else "in a crash"
    details: Details = {
        "aspect": spared.detail["drill"],
        "place": subjects.place(subject, *(container.path if container else ()), *loss.field),
        "mend": loss.fix + " Accept this finding if it is only a cache." * loss.is_cache,
    }
    if server := subjects.servers.get(subject):
        problem = _problem(loss, facts)
        details["facts"] = replace(storage_facts(server), predicted=True, problem=problem, drills=(details["aspect"],))
    else:
        details["facts"] = Facts(predicted=True, drills=(details["aspect"],))
    if loss.is_cache or spared.detail["wanted"] > 1:
        details["severity"] = Severity.WARNING
    elif subject in subjects.servers and subjects.servers[subject].store.often_a_cache:
        details["severity"] = Severity.ERROR
    return WRITES_LOST.failed(subject, f"Predicted: it loses data {when}, because {why}.", *evidence, **details)


def _problem(loss: Loss, drill: DrillFacts) -> Problem | None:
    if loss.field == ("volumeMounts",):
        return Problem.NO_PVC
    return None if drill.replaces_pod else Problem.WRITES_BUFFERED
