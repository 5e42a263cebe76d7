"""Step 5, for workloads that a drill left alone: the predicted loss, and what was therefore not checked."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.facts import Facts, Problem
from sim.history import Observation
from sim.manifests.audit.storage_advice import persistence_fix
from sim.not_checked import NotChecked
from sim.result import Details, Result, Severity, Step
from sim.verify.checks.left_out import left_out_rule
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects, container_named
from sim.verify.checks.survives.data.durability import WRITES_LOST, cache_fix, storage_facts
from sim.verify.events.drill_facts import DrillFacts, Loss, Reason
from sim.verify.events.drills import Spared
from sim.verify.events.start import ClusterUsed


def judge_spared(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    """One result for each workload and reason, under the first drill that it kept away."""
    cluster = ClusterUsed.first_in(observations)
    command = cluster.command if cluster else "sim verify PATH"
    by_reason: dict[tuple[str, Reason], list[Spared]] = defaultdict(list)
    for spared in Spared.all_in(observations):
        by_reason[spared.target, spared.reason].append(spared)
    for (subject, reason), occasions in by_reason.items():
        drills = ", ".join(dict.fromkeys(spared.drill for spared in occasions))
        flag = f"--disposable {subjects.ids[subject].created_in}"
        if reason.loss is not None:
            evidence = [
                f"{occasions[0].evidence or 'predicted from its spec'}, so these drills were skipped: {drills}",
                _how_to_see_it(subject, command, subjects),
                f"{flag} runs the drills here, and loses that data",
            ]
            yield _predicted_loss(occasions[0], reason.loss, evidence, subjects)
        elif not reason.blocks_drains:
            fix = f"{flag}, if everything there may be lost." if reason.unless_disposable else ""
            details: Details = {"aspect": drills, "fix": fix, "place": subjects.place(subject)}
            message = f"Skipped ({drills}), because {reason.why}."
            answers = dict.fromkeys(spared.evidence for spared in occasions if spared.evidence)
            yield left_out_rule(Step.SURVIVES).unknown(
                subject, message, *answers, **details | not_checked(NotChecked.ON_YOUR_CLUSTER)
            )


def _how_to_see_it(subject: str, command: str, subjects: Subjects) -> str:
    """The command that shows the loss, or only its cause if the server accepts no test writes."""
    if subject in subjects.servers and subjects.servers[subject].store.ledger:
        return f"to see it on a local cluster: {command} --steps {Step.SURVIVES}"
    return f"sim cannot write test data to it; to see the cause without a cluster: {command} --steps {Step.ACCEPTED}"


def _predicted_loss(spared: Spared, loss: Loss, evidence: Sequence[str], subjects: Subjects) -> Result:
    subject = spared.target
    server = subjects.servers.get(subject)
    container = container_named(subjects.workloads[subject], loss.container)
    path = container.path if container else ()
    facts = replace(storage_facts(server), problem=_problem(loss, spared.facts)) if server else Facts()
    fix = persistence_fix(server) if server and facts.problem is Problem.NO_PVC else loss.fix
    details: Details = {
        "aspect": spared.drill,
        "place": subjects.place(subject, *path, *loss.field),
        "fix": cache_fix(server, fix) if loss.is_cache else fix,
        "facts": replace(facts, predicted=True, drills=(spared.drill,)),
    }
    # Its other pods may have a copy, and a cache's data may be worth nothing: then it is only likely to break.
    if loss.is_cache or spared.wanted > 1:
        details["severity"] = Severity.WARNING
    elif server and server.store.often_a_cache:
        details["severity"] = Severity.ERROR
    when = "with its pod" if spared.facts.replaces_pod else "in a crash"
    message = f"Predicted: it loses data {when}, because {spared.reason.why}."
    return WRITES_LOST.failed(subject, message, *evidence, **details)


def _problem(loss: Loss, drill: DrillFacts) -> Problem | None:
    if loss.field == ("volumeMounts",):
        return Problem.NO_PVC
    return None if drill.replaces_pod else Problem.WRITES_BUFFERED
