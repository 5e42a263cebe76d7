"""Turns the scheduler's answers into results."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.manifests.target.model import Placement, SchedulerAnswer, SchedulerQuestion, Shortfall, Target, workload_of
from sim.not_checked import NotChecked
from sim.result import Result, Severity
from sim.support.object_id import ObjectId
from sim.support.plain import at, entries, mapping
from sim.support.wording import counted, listed
from sim.verify.checks.accepted.target import rules
from sim.verify.checks.accepted.target.applied import Applied, not_checked

_RULES = {
    SchedulerQuestion.AT_REST: rules.NO_ROOM,
    SchedulerQuestion.ROLLOUT: rules.ROLLOUT_STALLS,
    SchedulerQuestion.HPA_MAXIMA: rules.NO_ROOM_TO_SCALE,
    SchedulerQuestion.NODE_LOSS: rules.NODE_LOSS,
    SchedulerQuestion.ZONE_LOSS: rules.ZONE_LOSS,
}
ASKED_OF_A_SERVER = (*_RULES.values(), rules.PREEMPTS, rules.APPLY_REJECTED)
_OBSTACLES = {
    " quota: ": ("ResourceQuota", "Raise the ResourceQuota, or set requests and limits that it has room for."),
    "usage per ": ("LimitRange", "Set requests and limits within the namespace's LimitRange."),
    "free ports": ("hostPort", "Remove hostPort and hostNetwork, or choose a port that is free on enough nodes."),
    "PersistentVolume's": ("PersistentVolume", "Its volume cannot move: replicate the data, and keep room beside it."),
}
"""What is in a pod's way and the fix, by words of the scheduler or the API server."""
_HOLD_ROOM = frozenset({"Node", "Pod", "DaemonSet", "ResourceQuota", "LimitRange"})


def fit_results(target: Target, applied: Applied, placement: Placement) -> Iterator[Result]:
    """A rule passes only if all of the target was loaded and a workload was placed."""
    doubt = _doubt(target, applied, placement)
    for question, rule in _RULES.items():
        answers = [answer for answer in placement.answers if answer.question is question]
        failures = [_failure(target, applied, placement, answer, short) for answer, short in _worst(answers)]
        yield from failures
        if not answers and (why := doubt or _why_not_asked(question, placement)):
            yield not_checked(rule, NotChecked.NO_ACCESS if doubt else NotChecked.NOTHING_TO_TEST, why)
        elif answers and not failures:
            yield not_checked(rule, NotChecked.NO_ACCESS, doubt) if doubt else _success(answers)
    preempted = list(_preempted(placement))
    yield from preempted or [
        not_checked(rules.PREEMPTS, NotChecked.NO_ACCESS, doubt)
        if doubt
        else rules.PREEMPTS.passed("", "No pod is preempted.")
    ]
    for known, why in placement.left_out.items():
        yield not_checked(
            rules.NO_ROOM, NotChecked.NO_OPERATOR, f"It was left out of the placement: {why}.", subject=known
        )


def _doubt(target: Target, applied: Applied, placement: Placement) -> str:
    if unloaded := [f"{known}: {words}" for known, words in placement.unloaded.items() if known.kind in _HOLD_ROOM]:
        return f"{counted(len(unloaded), 'object')} of the target could not be loaded, such as {min(unloaded)}"
    if target.of("Node") and not target.lists("Pod"):
        return "The target has no pods, so the room on its nodes is not known."
    has_shortfall = any(answer.shortfalls for answer in placement.answers)
    if not has_shortfall and not any(workload_of(pod) in applied.objects for pod in placement.pods):
        return "No long-running pod of the manifests was placed."
    return ""


def _why_not_asked(question: SchedulerQuestion, placement: Placement) -> str:
    if len(placement.answers) == 1:
        return "The pods do not fit at rest."
    return "The target has no second zone for these pods." if question is SchedulerQuestion.ZONE_LOSS else ""


def _worst(answers: Sequence[SchedulerAnswer]) -> list[tuple[SchedulerAnswer, Shortfall]]:
    """Each workload once, with the zone whose loss costs it most."""
    pairs = sorted(
        ((answer, short) for answer in answers for short in answer.shortfalls), key=lambda pair: pair[1].missing
    )
    return list({short.workload: (answer, short) for answer, short in pairs}.values())


def _success(answers: Sequence[SchedulerAnswer]) -> Result:
    question, added = answers[0].question, max(answer.added_nodes for answer in answers)
    condition = f", once the node autoscaler has added {counted(added, 'node')}" if added else ""
    evidence = [line for answer in answers for line in _side_effects(answer)]
    return _RULES[question].passed(
        "", f"The pods fit {question}{condition}.", *evidence, numbers={"added_nodes": added}
    )


def _failure(
    target: Target, applied: Applied, placement: Placement, answer: SchedulerAnswer, short: Shortfall
) -> Result:
    rule = _RULES[answer.question]
    when = f"without {answer.lost}" if answer.lost else answer.question
    pods = (
        "a new pod"
        if answer.question is SchedulerQuestion.ROLLOUT
        else f"{short.missing} of {counted(short.wanted, 'pod')}"
    )
    words = short.reason
    obstacle, advice = next((found for sign, found in _OBSTACLES.items() if sign in words), ("", rule.fix))
    evidence = [*_side_effects(answer), *(_port_holders(placement, short.workload) if obstacle == "hostPort" else ())]
    severity = rule.severity
    if answer.added_nodes:
        evidence.append(f"the node autoscaler has added {counted(answer.added_nodes, 'node')}")
    if not short.is_rejected and not target.pools and _has_node_autoscaler(target):
        evidence.append("the target has a node autoscaler: describe its pools in sim.toml (sim docs target)")
        severity = Severity.WARNING
    return applied.failed(
        rule,
        short.workload,
        (),
        f"{when}, {pods} cannot be {'created' if short.is_rejected else 'scheduled'}: {words}",
        *evidence,
        severity=severity,
        fix=advice,
        numbers={"missing_pods": short.missing, "wanted_pods": short.wanted},
        facts=Facts(reason=obstacle, replicas_of=(str(short.workload),)),
    )


def _side_effects(answer: SchedulerAnswer) -> Iterator[str]:
    if answer.others_pending:
        yield f"without {answer.lost}, {counted(answer.others_pending, 'pod')} of other workloads cannot be scheduled"
    if answer.lost and answer.preempted:
        yield f"without {answer.lost}, pods of these are preempted: {listed(map(str, answer.preempted))}"


def _has_node_autoscaler(target: Target) -> bool:
    has_karpenter = any("karpenter.sh/nodepool" in node["metadata"]["labels"] for node in target.of("Node").values())
    return has_karpenter or any("cluster-autoscaler" in known.name for known in target.of("Deployment", "Pod"))


def _port_holders(placement: Placement, workload: ObjectId) -> Iterator[str]:
    """The scheduler names neither the port nor the pod that has it."""
    holders: dict[str, set[ObjectId]] = {}
    for pod in placement.pods:
        for container in entries(at(pod, "spec", "containers")):
            for port in filter(None, (mapping(port).get("hostPort") for port in entries(at(container, "ports")))):
                holders.setdefault(str(port), set()).add(workload_of(pod))
    for number, workloads in holders.items():
        if workload in workloads:
            yield f"hostPort {number} is also used by {listed(map(str, workloads - {workload})) or 'its own pods'}"


def _preempted(placement: Placement) -> Iterator[Result]:
    reported = set()
    for answer in (answer for answer in placement.answers if not answer.lost):
        for victim, count in Counter(answer.preempted).items():
            if victim not in reported:
                reported.add(victim)
                yield rules.PREEMPTS.failed(
                    victim, f"{answer.question}, it loses {counted(count, 'pod')} to preemption"
                )
