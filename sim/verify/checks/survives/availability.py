"""Step 5: the downtime of workloads with one pod, and the interruptions of those with several."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

from sim.checks import operations as ledger_ops
from sim.checks.recovery import lasted
from sim.checks.timed import shortage_in
from sim.facts import Facts, Problem
from sim.history import only
from sim.manifests.audit.scaling_advice import database_file_fix, rolling_update_fix, second_pod_fix
from sim.manifests.audit.storage_advice import persistence_fix
from sim.manifests.discover.model import Server
from sim.manifests.discover.scaling import volume_obstacle
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.verdict import Fidelity
from sim.verify.checks import rule_names
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.drill_runs import DrillRun
from sim.verify.events.clients import AvailabilitySample
from sim.verify.events.drill_names import ROLLOUT
from sim.verify.events.drills import DrillSubject
from sim.verify.events.files import DATABASE, DataFiles, FilesCompared
from sim.verify.events.pods import LivenessKill
from sim.verify.events.servers import LedgerOpened, Primary, Settings

SINGLE_POINT = Rule(
    rule_names.SINGLE_POINT,
    Step.SURVIVES,
    Severity.WARNING,
    "Single points of failure",
    finds="A workload has only one pod. The finding gives the downtime that sim measured in each drill.",
    reason="Every node drain, crash or node failure makes the workload unavailable until its replacement is Ready. A "
    "database or broker needs replication too: more pods alone would each have their own data.",
    fix="Give an application a second replica, and a PodDisruptionBudget with maxUnavailable: 1. A server needs "
    "replication with failover instead, and data on a ReadWriteOnce volume must first move to shared storage.",
)
INTERRUPTED = Rule(
    "service-interrupted",
    Step.SURVIVES,
    Severity.WARNING,
    "A workload with several pods stops answering",
    promise="Workloads with several pods keep answering",
    finds="During a drill, all pods of a replicated workload stopped at once, or it did not answer for 2 s although "
    "a pod was left; for 60 s if an operator has to fail it over. If other work on the machine kept the run waiting, "
    "such a gap is measured again.",
    reason="The replicas do not give the availability that they are there for: one drain or rollout still causes "
    "downtime.",
    fix="Add a PodDisruptionBudget and topologySpreadConstraints, and let a rollout replace one pod at a time.",
)
_DOWNTIME_THRESHOLD_S = 2.0
"""While a pod is left, a shorter gap is the time that a client or an endpoint takes to move to it."""
_EVENT_LAG_S = 2.0
"""The kubelet's event of a kill may arrive after the first connection has failed."""
_FAILOVER_THRESHOLD_S = 60.0
"""An operator has to notice the loss of a primary, wait out its lease, and promote a replica."""
_WITH_PODS_LEFT = "Add a readiness probe that depends on nothing but the pod itself, and a preStop pause."
_WITH_REPLICAS_LEFT = "Configure failover, so that another of its pods takes over."


def judge_downtime(workload: DrillSubject, drills: Sequence[DrillRun], subjects: Subjects) -> Iterator[Result]:
    """The downtime in each drill whose fault is not that all pods stop."""
    counting = [drill for drill in drills if drill.took_place and not drill.facts.stops_all_pods]
    if workload.wanted > 1:
        for drill in counting:
            yield _judge_several_pods(workload, drill, subjects)
    elif counting:
        yield _single_point(workload, counting, subjects)


def _single_point(workload: DrillSubject, drills: Sequence[DrillRun], subjects: Subjects) -> Result:
    subject = workload.target
    outages_s = {drill.name: drill.outage_s for drill in drills}
    ended_s = [outage_s for outage_s in outages_s.values() if outage_s is not None and math.isfinite(outage_s)]
    longest_s = max(ended_s, default=0.0)
    message = f"It has one pod: up to {lasted(longest_s * 1000)} of downtime." if longest_s else "It has one pod."
    details: Details = {
        "place": subjects.place(subject, "spec", "replicas"),
        "fidelity": workload.fidelity,
        "numbers": {"outage_s": round(longest_s, 2)},
        "facts": Facts(drills=tuple(outages_s)),
    }
    if database := _database_file(drills):
        details["fix"] = database_file_fix(database.name)
        details["facts"] = Facts(drills=tuple(outages_s), data_directory=database.directory)
    elif subject in subjects.workloads:
        details["fix"] = second_pod_fix(subjects.inventory, subjects.workloads[subject])
    by_drill = "; ".join(f"{name}: {_describe_downtime(outage_s)}" for name, outage_s in outages_s.items())
    evidence = [by_drill, _measured_by(workload, drills[0]), *_delay_included(drills)]
    if (lost_s := max(drill.healing.lost_s or 0.0 for drill in drills)) >= 1 and longest_s:
        evidence.append(
            f"up to {lost_s:.0f} s of it may come from other work on this machine, such as sim's other copies"
        )
    return SINGLE_POINT.failed(subject, message, *evidence, **details)


def _database_file(drills: Sequence[DrillRun]) -> DataFiles | None:
    """A database that the application was seen to keep among its own files."""
    seen = (files for drill in drills for turn in FilesCompared.all_in(drill.history) for files in turn.data)
    return next((files for files in seen if files.kind == DATABASE), None)


def _delay_included(drills: Sequence[DrillRun]) -> list[str]:
    for drill in drills:
        if delay_s := drill.shortened_delay_s:
            return [f"it includes the readiness probe's initial delay of {delay_s} s, which sim did not wait for"]
    return []


def _judge_several_pods(workload: DrillSubject, drill: DrillRun, subjects: Subjects) -> Result:
    subject, outage_s = workload.target, drill.outage_s
    details: Details = {
        "aspect": drill.name,
        "place": subjects.place(subject),
        "fidelity": workload.fidelity,
        "facts": Facts(drills=(drill.name,)),
    }
    if outage_s is None:
        return INTERRUPTED.unknown(subject, f"It did not answer before the drill ({drill.name}).", **details)
    if math.isfinite(outage_s):
        details["numbers"] = {"outage_s": round(outage_s, 2)}
    what = f"{drill.name.capitalize()}: {_describe_downtime(outage_s)}"
    evidence = (drill.injection.evidence, _measured_by(workload, drill))

    if not drill.fewest_left:
        details["fix"] = _all_at_once_fix(drill, subjects)
        details["facts"] = Facts(problem=Problem.ALL_PODS_DOWN, drills=(drill.name,))
        message = f"{what}; all {workload.wanted} pods were down at once."
        return INTERRUPTED.failed(subject, message, *evidence, **details)
    server = subjects.servers.get(subject)
    is_operated = server is not None and server.fails_over_by_operator
    if is_operated and math.isfinite(outage_s) and (takeover := _takeover_in(drill)):
        what += f" until {takeover.primary} had taken over from {takeover.previous}"
        details["numbers"] = {**details["numbers"], "failover_s": round(outage_s, 2)}
    threshold_s = _FAILOVER_THRESHOLD_S if is_operated else _DOWNTIME_THRESHOLD_S
    if server and drill.facts.kills_process:
        threshold_s += server.store.clustering.election_s
    if outage_s < threshold_s:
        if workload.mesh and not only(drill.history, ledger_ops.WRITE):
            message = f"{drill.name.capitalize()}: a pod stayed Ready, but no request was sent."
            return INTERRUPTED.unknown(subject, message, *evidence, **details | not_checked(NotChecked.PROTOCOL))
        return INTERRUPTED.passed(subject, f"{what}.", *evidence, **details)
    if math.isfinite(outage_s) and (shortage := shortage_in(drill.healing, outage_s - threshold_s)):
        details |= {"shortage": shortage, "not_checked": NotChecked.MACHINE}  # a warning would not fail, either
        return INTERRUPTED.unknown(subject, f"{what}, but {shortage}.", *evidence, **details)
    probe = "livenessProbe" if _follows_a_liveness_kill(drill) else ""
    details["facts"] = Facts(problem=Problem.DOWN_WITH_A_POD_LEFT, drills=(drill.name,), probe=probe)
    details["fix"] = _with_replicas_left(server, drill) if server else _WITH_PODS_LEFT
    if server and math.isinf(outage_s) and server.has_no_persistent_volume and not server.store.often_a_cache:
        details["fix"] = persistence_fix(server)
    return INTERRUPTED.failed(subject, f"{what}, although a pod was left.", *evidence, **details)


def _with_replicas_left(server: Server, drill: DrillRun) -> str:
    recorded = Settings.first_in(drill.history)
    return server.store.clustering.downtime_fix(recorded.settings if recorded else {}) or _WITH_REPLICAS_LEFT


def _follows_a_liveness_kill(drill: DrillRun) -> bool:
    """Whether it answered until a probe killed one of its containers, as when a drain also evicts its database."""
    kill = LivenessKill.first_in(drill.history)
    failed_s = [sample.t_s for sample in AvailabilitySample.all_in(drill.history) if not sample.is_ok]
    return kill is not None and bool(failed_s) and kill.t_s <= failed_s[0] + _EVENT_LAG_S


def _takeover_in(drill: DrillRun) -> Primary | None:
    return next((role for role in Primary.all_in(drill.history) if role.previous not in {"", role.primary}), None)


def _all_at_once_fix(drill: DrillRun, subjects: Subjects) -> str:
    """The drill's own advice, unless the workload cannot follow it."""
    workload = subjects.workloads.get(drill.subject)
    if workload is None:
        return drill.facts.all_at_once_fix
    if volume_obstacle(workload):  # spread over nodes, or held back by a PDB, its pods would wait for each other
        return second_pod_fix(subjects.inventory, workload)
    if drill.name == ROLLOUT and workload.id.kind == "Deployment":
        return rolling_update_fix(subjects.inventory, workload)
    return drill.facts.all_at_once_fix


def _describe_downtime(outage_s: float | None) -> str:
    if outage_s is None:
        return "not measured"
    if math.isinf(outage_s):
        return "down from then on"
    return f"{lasted(outage_s * 1000)} of downtime" if outage_s else "no downtime was seen"


def _measured_by(workload: DrillSubject, drill: DrillRun) -> str:
    if any(ledger.is_ok for ledger in LedgerOpened.all_in(drill.history)):
        return "measured by acknowledged writes"
    how = f"connections to the Service {workload.service}" if workload.service else "ready pods"
    if workload.mesh:
        how += f", since the proxy of {workload.mesh} accepts every connection"
    if workload.fidelity is Fidelity.STAND_IN:
        how += "; a stand-in starts sooner than a real application"
    return f"measured by {how}"
