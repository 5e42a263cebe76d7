"""Step 5: whether each workload has all its pods again after a drill."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.facts import Facts, Problem
from sim.history import Observation
from sim.manifests.audit.scaling_advice import RECREATE, is_updated_by_surge, rolling_update_fix, single_writer_fix
from sim.manifests.discover.connections.dependencies import likely_dependencies
from sim.manifests.discover.scaling import placement_obstacle, volume_obstacle
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.support.log_excerpts import misses_data
from sim.verify.checks.contention import doubt_of, shortage_behind
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects, not_ready_evidence, not_ready_facts
from sim.verify.checks.survives.drain import eviction_refused
from sim.verify.checks.survives.drill_runs import DrillRun
from sim.verify.events import operations as ops
from sim.verify.events.common import NotReady
from sim.verify.events.drills import DrillSubject, DroppedOut, Healing, TurnLeftOut
from sim.verify.events.start import Start

NO_RETURN = Rule(
    "does-not-recover",
    Step.SURVIVES,
    Severity.ERROR,
    "A workload does not recover",
    promise="Workloads recover by themselves",
    finds="After a drill, a workload does not get all of its pods back, is not Ready again although its server is, or "
    "does not finish its rollout. It is a warning if pod anti-affinity leaves no node for the new pod.",
    reason="A routine restart, drain or deployment becomes an outage that needs manual repair.",
    fix="It started once, so look in the quoted event or log for state from that run: a lock file, lost data, a "
    "held volume.",
)
_WAITS_FOR_PEERS = (
    "Its other pods are created only once this one is Ready. If it waits for them, set podManagementPolicy: Parallel."
)
_RESTARTED_BY_PROBE = (
    "Its liveness probe keeps restarting it. If it is only slow, raise timeoutSeconds or add a startupProbe."
)
_VOLUME_IN_USE = "The new pod needs the volume that the old one holds."


def judge_recoveries(workload: DrillSubject, drills: Sequence[DrillRun], subjects: Subjects) -> Iterator[Result]:
    """One PASS for all drills from which it has recovered, and a result for each of the others."""
    subject = workload.target
    details: Details = {"place": subjects.place(subject), "fidelity": workload.fidelity}
    if recovered := [drill.name for drill in drills if drill.took_place and drill.has_recovered]:
        message = f"It had all its pods again after: {', '.join(recovered)}."
        yield NO_RETURN.passed(subject, message, **details | {"facts": Facts(drills=tuple(recovered))})
    for drill in drills:
        of_drill = details | {"aspect": drill.name, "facts": Facts(drills=(drill.name,))}
        if result := _judge_missing_recovery(drill, of_drill, subjects):
            yield result


def _judge_missing_recovery(drill: DrillRun, details: Details, subjects: Subjects) -> Result | None:
    subject, injection = drill.subject, drill.injection
    if injection.by_budget:
        return eviction_refused(injection, details, subjects)
    if injection.left_out:
        return NO_RETURN.unknown(
            subject, f"Not drilled ({drill.name}): {injection.evidence}.", **details | not_checked(NotChecked.NO_FAULT)
        )
    if not drill.took_place:
        message = f"The drill did not take place ({drill.name})."
        return NO_RETURN.unknown(subject, message, injection.evidence, **details)
    if drill.healing.cause and drill.facts.judges_recovery:
        what = drill.facts.not_back or f"It did not recover ({drill.name})"
        return judge_not_recovered(drill.healing, drill.healing.cause, what, details, subjects)
    return None


def judge_dropouts(history: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    for dropout in DroppedOut.all_in(history):
        details: Details = {"aspect": "others disrupted", "place": subjects.place(dropout.target)}
        yield judge_not_recovered(
            dropout, dropout.cause, "It is not Ready again after others were disrupted", details, subjects
        )


def judge_not_disrupted(workload: DrillSubject, history: Sequence[Observation], subjects: Subjects) -> Result:
    """The UNKNOWN of a workload that did not run, or had no drill."""
    left_out = TurnLeftOut.all_in(history)
    lacks_an_operator = any(start.operators_object for start in Start.all_in(history))
    details: Details = {"place": subjects.place(workload.target)}
    if lacks_an_operator:
        details["not_checked"] = NotChecked.REPORTED_ELSEWHERE
    if not workload.is_ok:
        why = "it was not running"
    elif any(left.is_for_time for left in left_out):
        why = "no time was left for its drills"
        details |= not_checked(NotChecked.LEFT_OUT)
    elif workload.no_drill or left_out:
        why = "none of the drills that ran applies to it"
        details |= not_checked(NotChecked.NOTHING_TO_TEST)
    else:
        why = "no drill of it was finished"
    return NO_RETURN.unknown(workload.target, f"It was not disrupted: {why}.", **details)


def judge_not_recovered(
    event: Healing | DroppedOut, cause: NotReady, what: str, details: Details, subjects: Subjects
) -> Result:
    """The result of a workload that is not Ready again at that event. ``what`` begins its message."""
    subject = event.target
    message = f"{what}: {cause.reason}."
    evidence = not_ready_evidence(cause)
    drills = () if event.part == ops.SURVIVES else (event.part,)
    facts = not_ready_facts(cause, *drills)
    if misses_data(cause.log) and (emptied := _needed_servers_without_pvc(subject, subjects)):
        facts = replace(facts, problem=Problem.STORED_DATA_LOST, faulted=emptied)
    details = details | {"facts": facts}
    if doubt := doubt_of(cause):
        return NO_RETURN.unknown(subject, message, *evidence, doubt, **details | {"shortage": shortage_behind(cause)})
    return NO_RETURN.failed(subject, message, *evidence, **details | _advice(subject, cause, subjects))


def _needed_servers_without_pvc(subject: str, subjects: Subjects) -> tuple[str, ...]:
    needs = likely_dependencies(subjects.inventory)
    needed = {str(server) for client in needs if str(client) == subject for server in needs[client]}
    servers = {name: subjects.servers[name] for name in sorted(needed & subjects.servers.keys())}
    return tuple(
        name for name, each in servers.items() if each.has_no_persistent_volume and not each.store.often_a_cache
    )


def _advice(subject: str, cause: NotReady, subjects: Subjects) -> Details:
    """The fix for a cause that has one of its own."""
    if cause.reason == "Unschedulable" and "anti-affinity" in cause.message:
        return {"severity": Severity.WARNING, "fix": _make_room(subject, subjects)}
    if cause.reason == "Unschedulable" and "free ports" in cause.message:
        return {"fix": _make_room(subject, subjects)}
    if cause.reason == "FailedAttachVolume":
        return {"fix": _release_volume(subject, subjects), "place": subjects.place(subject, "spec", "strategy")}
    if cause.uncreated and cause.reason in {"Unhealthy", "NotReady"}:
        return {"fix": _WAITS_FOR_PEERS, "place": subjects.place(subject, "spec", "podManagementPolicy")}
    if cause.reason == "Unhealthy" and "Liveness probe failed" in cause.message:
        return {"fix": _RESTARTED_BY_PROBE}
    return {"fix": "Make it a Deployment or a StatefulSet."} if cause.reason == "NoController" else {}


def _make_room(subject: str, subjects: Subjects) -> str:
    """The advice for a new pod that may share a node with none of the old ones."""
    workload = subjects.workloads.get(subject)
    if workload and workload.id.kind == "Deployment" and placement_obstacle(workload):
        return rolling_update_fix(subjects.inventory, workload)
    return "Keep a spare node for its new pod."


def _release_volume(subject: str, subjects: Subjects) -> str:
    workload = subjects.workloads.get(subject)
    if workload and workload.replicas > 1 and volume_obstacle(workload):
        return single_writer_fix(subjects.inventory, workload)
    if workload and is_updated_by_surge(workload):
        return f"{_VOLUME_IN_USE} {RECREATE}"
    return f"{_VOLUME_IN_USE} Let no other pod mount it."
