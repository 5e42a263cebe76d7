"""Step 5: acknowledged writes lost, downtime, and what does not come back."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence

from sim.checks import operations as ledger_ops
from sim.checks.recovery import lasted
from sim.facts import Facts, Problem
from sim.history import Observation, Outcome, only
from sim.manifests.audit.rules import budgets
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.verdict import Fidelity, Status
from sim.verify.checks.contention import doubt_of, shortage_behind, shortage_in
from sim.verify.checks.subjects import Subjects, is_shared, log_lines, not_ready_facts
from sim.verify.checks.survives.attempts import last_attempts
from sim.verify.checks.survives.drill_runs import Drill, by_workload, drills_in
from sim.verify.checks.survives.durability import WRITES_LOST, judge_ledger, not_drilled, predicted_loss
from sim.verify.checks.survives.spared import judge_spared, reason_of
from sim.verify.events import operations as ops

SINGLE_POINT = Rule(
    "single-point-of-failure",
    Step.SURVIVES,
    Severity.WARNING,
    "Single points of failure",
    finds="A workload has only one pod. The finding gives the downtime that sim measured in each drill.",
    reason="Every node drain, crash or node failure makes the workload unavailable until its replacement is Ready. A "
    "database or broker needs replication too: more pods alone would each have their own data.",
    mend="Set replicas to 2 or more, and add a PodDisruptionBudget.",
)
INTERRUPTED = Rule(
    "service-interrupted",
    Step.SURVIVES,
    Severity.WARNING,
    "A workload with several pods stops answering",
    promise="Workloads with several pods keep answering",
    finds="During a drill, all pods of a replicated workload stopped at once, or it did not answer for 2 s although "
    "a pod was left. If other work on the machine kept the run waiting, such a gap is measured again.",
    reason="The replicas do not give the availability that they are there for: one drain or rollout still causes "
    "downtime.",
    mend="Add a PodDisruptionBudget and topologySpreadConstraints, and roll out with maxUnavailable: 0.",
)
NO_RETURN = Rule(
    "does-not-recover",
    Step.SURVIVES,
    Severity.ERROR,
    "A workload does not recover",
    promise="Workloads recover by themselves",
    finds="After a drill, a workload does not get all of its pods back, is not Ready again although its server is, or "
    "does not finish its rollout. It is a warning if pod anti-affinity leaves no node for the new pod.",
    reason="A routine restart, drain or deployment becomes an outage that needs manual repair.",
    mend="It started once, so look in the quoted event or log for state from that run: a lock file, lost data, a "
    "held volume.",
)
DRAIN_BLOCKED = Rule(
    "drain-blocked",
    Step.SURVIVES,
    Severity.ERROR,
    budgets.DRAIN_BLOCKED.title,
    finds=budgets.DRAIN_BLOCKED.finds,
    reason=budgets.DRAIN_BLOCKED.reason,
    mend="Let its PodDisruptionBudget allow one eviction: maxUnavailable: 1, or more replicas than minAvailable.",
)
CANNOT_MOVE = Rule(
    "pod-cannot-move",
    Step.SURVIVES,
    Severity.WARNING,
    "A pod cannot move to another node",
    finds="A pod's PVC is bound to a `local` or `hostPath` PersistentVolume, or its replacement was unschedulable "
    "while its node was cordoned.",
    reason="The pod is down for as long as its node is, during every node upgrade, and permanently if the node is "
    "lost.",
    mend="Relax the nodeSelector or nodeAffinity that ties it to one node, or use a network-attached volume.",
)
DRAINED, EVICTED = "node drained", "pods evicted"
"""The aspect of ``drain-blocked``, whether an eviction was refused or not tried."""

_NOT_CHECKED: Details = {"origin": Origin.SIM, "beyond_fidelity": True}
_OF_THESE_NODES = ("anti-affinity", "Insufficient", "topology spread", "free ports")
_NOTICED_S = 2.0
"""While a pod is left, a shorter gap is the time that a client or an endpoint takes to move to it."""
_WITH_PODS_LEFT = "Add a readiness probe that depends on nothing but the pod itself, and a preStop pause."
_WAITS_FOR_PEERS = (
    "Its other pods are created only once this one is Ready. If it waits for them, set podManagementPolicy: Parallel."
)
_VOLUME_IN_USE = "Use the strategy Recreate, or a StatefulSet: the new pod needs the volume that the old one holds."


def of_drills(observations: Iterable[Observation]) -> list[Observation]:
    """Step 5's own, and those of each drill's last attempt."""
    return last_attempts(of_all_attempts(observations))


def of_all_attempts(observations: Iterable[Observation]) -> list[Observation]:
    return [each for each in observations if each.scenario not in {ops.STARTS, ops.ISOLATED, ops.FAST, ops.UPGRADE}]


def judge_survives(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects, shared = Subjects(inventory), is_shared(observations)
    if not only(observations, ops.SUBJECT) and not only(observations, ops.SPARED):
        yield NO_RETURN.unknown("", "No workload was disrupted.")
    spared = list(judge_spared(observations, subjects))
    predicted = {each.subject for each in spared if each.status is Status.FAIL}
    yield from spared
    for server in inventory.operated:
        yield predicted_loss(server, subjects) or not_drilled(server, "an operator creates its pods", subjects)
    for subject, seen in by_workload(observations).items():
        before = next(iter(only(seen, ops.SUBJECT)), None)
        yield from _never_evicted(seen, subjects)
        for cause in only(seen, ops.DROPPED_OUT):
            details: Details = {"aspect": "others disrupted", "place": subjects.place(subject)}
            yield not_back(cause, "It is not Ready again after others were disrupted", details, subjects)
        if before is not None:
            yield from _of_subject(before, seen, subjects, is_predicted=subject in predicted, shared=shared)


def _of_subject(
    before: Observation, seen: Sequence[Observation], subjects: Subjects, *, is_predicted: bool, shared: bool
) -> Iterator[Result]:
    drills = list(drills_in(seen))
    yield from _bound_to_node(before, drills, subjects, shared=shared)
    if before.detail.get("same_as") and not before.detail["own_drills"]:
        return
    if before.outcome is not Outcome.OK or not drills:
        yield _not_disrupted(before, seen, subjects)
        return
    if before.target in subjects.servers:
        of_ledger = judge_ledger(before, seen, drills, subjects)
        yield from (each for each in of_ledger if each.aspect or each.rule is not WRITES_LOST or not is_predicted)
    yield from _recoveries(before, drills, subjects)
    done = [each for each in drills if each.took_place and not each.facts.stops_all_pods]
    if before.detail["wanted"] > 1:
        yield from (_with_several_pods(before, each, subjects) for each in done)
    elif done:
        yield _single_point(before, done, subjects)


def lost_with_its_pod(observations: Sequence[Observation], inventory: Inventory) -> set[str]:
    """The servers with one pod that lost writes when it was replaced."""
    servers = {name: each for name, each in Subjects(inventory).servers.items() if each.workload.replicas == 1}
    return {
        subject
        for subject, seen in by_workload(observations).items()
        for drill in (drills_in(seen) if subject in servers else ())
        if drill.facts.replaces_pod and drill.facts.judges_writes and drill.was_read
        if (found := drill.durability(servers[subject].kind)) and found.numbers.get("lost")
    }


def _not_disrupted(before: Observation, seen: Sequence[Observation], subjects: Subjects) -> Result:
    why = "no drill of it was finished" if before.outcome is Outcome.OK else "it was not running"
    details: Details = {"place": subjects.place(before.target)}
    details["beyond_fidelity"] = any(each.detail.get("operators_object") for each in only(seen, ops.START))
    if before.outcome is Outcome.OK and before.detail.get("no_drill"):
        why, details = "none of the drills that ran applies to it", details | _NOT_CHECKED
    return NO_RETURN.unknown(before.target, f"It was not disrupted: {why}.", **details)


def _never_evicted(seen: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    """In the user's cluster no eviction is tried where the PDB's status says how it would end."""
    blocked = [each for each in only(seen, ops.SPARED) if reason_of(each).blocks_drains]
    for each in blocked[:1]:
        message = "Its pod would never be evicted, although all its pods are ready."
        evidence = (
            reason_of(each).why,
            f"so these drills were skipped: {', '.join(e.detail['drill'] for e in blocked)}",
        )
        yield DRAIN_BLOCKED.failed(each.target, message, *evidence, aspect=DRAINED, place=subjects.place(each.target))


def _bound_to_node(
    before: Observation, drills: Sequence[Drill], subjects: Subjects, *, shared: bool
) -> Iterator[Result]:
    subject, stranded = before.target, [why for each in drills if (why := each.injected.detail.get("stranded"))]
    details: Details = {"place": subjects.place(subject)}
    if volume := before.detail.get("node_bound"):
        details["mend"] = "Use a StorageClass whose volumes can be attached to other nodes, or replicate the data."
        yield CANNOT_MOVE.failed(subject, f"Its data is on {volume}, which stays on its node.", *stranded, **details)
    elif stranded and not shared and any(each in stranded[0] for each in _OF_THESE_NODES):
        message = "Its new pod was unschedulable during the drain, but your nodes may differ from sim's three."
        yield CANNOT_MOVE.unknown(subject, message, stranded[0], **details | _NOT_CHECKED)
    elif stranded:
        message = "Its new pod was unschedulable for as long as its node was cordoned."
        yield CANNOT_MOVE.failed(subject, message, stranded[0], **details)


def _recoveries(before: Observation, drills: Sequence[Drill], subjects: Subjects) -> Iterator[Result]:
    subject, fidelity = before.target, Fidelity(before.detail["fidelity"])
    back = [each.name for each in drills if each.took_place and each.healed.outcome is Outcome.OK]
    if back:
        message = f"It had all its pods again after: {', '.join(back)}."
        yield NO_RETURN.passed(subject, message, place=subjects.place(subject), fidelity=fidelity)
    for drill in drills:
        details: Details = {"aspect": drill.name, "place": subjects.place(subject), "fidelity": fidelity}
        details["facts"] = Facts(drills=(drill.name,))
        refusal = drill.injected.detail["evidence"]
        if drill.injected.detail["by_budget"]:
            message = "Its pod is never evicted, although all its pods are ready."
            if "more than one" in refusal:
                details["mend"] = "Let only one PodDisruptionBudget select its pods."
            yield DRAIN_BLOCKED.failed(subject, message, refusal, **details)
        elif drill.injected.detail.get("left_out"):
            yield NO_RETURN.unknown(subject, f"Not drilled ({drill.name}): {refusal}.", **details | _NOT_CHECKED)
        elif not drill.took_place:
            yield NO_RETURN.unknown(subject, f"The drill did not take place ({drill.name}).", refusal, **details)
        elif drill.healed.outcome is not Outcome.OK and drill.facts.judges_recovery:
            what = drill.facts.not_back or f"It did not recover ({drill.name})"
            yield not_back(drill.healed, what, details, subjects)


def not_back(seen: Observation, what: str, details: Details, subjects: Subjects) -> Result:
    subject, cause = seen.target, seen.detail
    message, evidence = f"{what}: {cause['reason']}.", (cause["message"], *log_lines(cause))
    drills = () if seen.scenario == ops.SURVIVES else (seen.scenario,)
    details = details | {"facts": not_ready_facts(cause, *drills)}
    if doubt := doubt_of(cause):
        return NO_RETURN.unknown(subject, message, *evidence, doubt, **details | {"shortage": shortage_behind(cause)})
    if cause["reason"] == "Unschedulable" and "anti-affinity" in cause["message"]:
        details |= {"severity": Severity.WARNING, "mend": "Keep a spare node, or set maxUnavailable to 1."}
    elif cause["reason"] == "FailedAttachVolume":
        details |= {"mend": _VOLUME_IN_USE, "place": subjects.place(subject, "spec", "strategy")}
    elif cause.get("uncreated") and cause["reason"] in {"Unhealthy", "NotReady"}:
        details |= {"mend": _WAITS_FOR_PEERS, "place": subjects.place(subject, "spec", "podManagementPolicy")}
    elif cause["reason"] == "NoController":
        details["mend"] = "Make it a Deployment or a StatefulSet."
    return NO_RETURN.failed(subject, message, *evidence, **details)


def _gap(outage_s: float | None) -> str:
    if outage_s is None:
        return "not measured"
    if math.isinf(outage_s):
        return "down from then on"
    return f"{lasted(outage_s * 1000)} of downtime" if outage_s else "no downtime was seen"


def _measured_by(before: Observation, drill: Drill) -> str:
    if any(each.op == ops.LEDGER and each.outcome is Outcome.OK for each in drill.seen):
        return "measured by acknowledged writes"
    how = f"connections to the Service {before.detail['service']}" if before.detail["service"] else "ready pods"
    how += f", since the proxy of {before.detail['mesh']} accepts every connection" if before.detail.get("mesh") else ""
    starts = "; a stand-in starts sooner than a real application" * (
        before.detail["fidelity"] == Fidelity.STAND_IN.value
    )
    return f"measured by {how}{starts}"


def _single_point(before: Observation, drills: Sequence[Drill], subjects: Subjects) -> Result:
    subject, gaps = before.target, {each.name: each.outage_s for each in drills}
    longest_s = max((gap for gap in gaps.values() if gap is not None and math.isfinite(gap)), default=0.0)
    message = "It has one pod" + (f": up to {lasted(longest_s * 1000)} of downtime." if longest_s else ".")
    evidence = ["; ".join(f"{name}: {_gap(gap)}" for name, gap in gaps.items()), _measured_by(before, drills[0])]
    if delay_s := next((each.shortened_delay_s for each in drills if each.shortened_delay_s), 0):
        evidence.append(f"it includes the readiness probe's initial delay of {delay_s} s, which sim did not wait for")
    details: Details = {
        "place": subjects.place(subject, "spec", "replicas"),
        "fidelity": Fidelity(before.detail["fidelity"]),
        "numbers": {"outage_s": round(longest_s, 2)},
        "facts": Facts(drills=tuple(gaps)),
    }
    if subject in subjects.servers:
        details["mend"] = "Replicate it, or accept this finding if its clients can wait that long."
    return SINGLE_POINT.failed(subject, message, *evidence, **details)


def _with_several_pods(before: Observation, drill: Drill, subjects: Subjects) -> Result:
    subject, outage_s = before.target, drill.outage_s
    evidence = (drill.injected.detail["evidence"], _measured_by(before, drill))
    details: Details = {
        "aspect": drill.name,
        "place": subjects.place(subject),
        "fidelity": Fidelity(before.detail["fidelity"]),
        "facts": Facts(drills=(drill.name,)),
    }
    if outage_s is None:
        return INTERRUPTED.unknown(subject, f"It did not answer before the drill ({drill.name}).", **details)
    if math.isfinite(outage_s):
        details["numbers"] = {"outage_s": round(outage_s, 2)}
    what = f"{drill.name.capitalize()}: {_gap(outage_s)}"
    if not drill.fewest_left:
        details["mend"] = drill.facts.all_at_once_fix
        details["facts"] = Facts(problem=Problem.ALL_PODS_DOWN, drills=(drill.name,))
        return INTERRUPTED.failed(
            subject, f"{what}; all {before.detail['wanted']} pods were down at once.", *evidence, **details
        )
    if _NOTICED_S <= outage_s < math.inf and (shortage := shortage_in(drill.healed.detail)):
        details |= {"shortage": shortage, "beyond_fidelity": True}  # a warning would not fail, either
        return INTERRUPTED.unknown(subject, f"{what}, but {shortage}.", *evidence, **details)
    if outage_s < _NOTICED_S and before.detail.get("mesh") and not only(drill.seen, ledger_ops.WRITE):
        message = f"{drill.name.capitalize()}: a pod stayed Ready, but no request was sent."
        return INTERRUPTED.unknown(subject, message, *evidence, **details | _NOT_CHECKED)
    if outage_s >= _NOTICED_S:
        details["facts"] = Facts(problem=Problem.DOWN_WITH_A_POD_LEFT, drills=(drill.name,))
        details["mend"] = (
            "Configure failover, so that another of its pods takes over."
            if subject in subjects.servers
            else _WITH_PODS_LEFT
        )
        return INTERRUPTED.failed(subject, f"{what}, although a pod was left.", *evidence, **details)
    return INTERRUPTED.passed(subject, f"{what}.", *evidence, **details)
