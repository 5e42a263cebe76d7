"""Step 6: what a rollout, a drain or the loss of a pod does to a flow at production's rate."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.checks.climb.bottleneck import FAILS_REQUESTS_S
from sim.checks.climb.rates import MIN_ANSWERS, has_errors, rounded
from sim.checks.climb.stage import Stage
from sim.checks.climb.wording import objective_text, stage_text
from sim.checks.timed import shortage_in
from sim.facts import Facts
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.verify.checks.load.overload import how_it_ended
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects
from sim.verify.events.application_load import DrillAtRate, Pods

CAPACITY_LOST = Rule(
    "disruption-takes-capacity",
    Step.FAST,
    Severity.ERROR,
    "A rollout, a drain or a lost pod takes capacity that the traffic needs",
    promise="Applications carry their load while pods are replaced",
    finds="At the rate of its objective, a journey or a Service misses that objective during a rollout, a drain or the "
    "deletion of a pod. Without such a rate it is a warning: requests fail in a rollout at 80 % of the rate that held, "
    "or the pods that the rollout leaves Ready carry less than that rate. So is a drain of several "
    "pods that need not have shared a node. An application that stays down after the load is always an error.",
    reason="The other pods get the traffic of those that are replaced. They fall behind and fail their probes, which "
    "leaves still fewer.",
    fix="Add replicas until the others carry that rate without the pods that are replaced.",
)
_DURING = {"rollout": "a rollout", "drain": "a drain", "delete": "the loss of a pod"}
_KEEP_ALL_PODS = "Set strategy.rollingUpdate.maxUnavailable: 0, or add replicas."
_HAND_OVER = "Let new pods become Ready only once they are warm, and give old ones a preStop sleep of about 5 s."
_SPREAD = "Add a PodDisruptionBudget with maxUnavailable: 1, and replicas until the others carry that rate."
_CLEARLY_LESS = 0.9
_CLEARLY_MORE = 2.0


@dataclass(frozen=True, slots=True)
class _Excuse:
    """Without a ``reason``, it leaves the verdict open. ``shortage``: the other work, if another attempt may help."""

    why: str
    reason: NotChecked | None
    shortage: str = ""


def judge_drills_at_rate(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    for drill in DrillAtRate.all_in(observations):
        details: Details = {"aspect": f"{drill.flow}, {drill.option}", "place": subjects.place(drill.target)}
        if not drill.evidence and (drill.objective is None or drill.has_evicted_several):
            details["severity"] = Severity.WARNING
        if drill.stage and (is_missed(drill) or drill.is_ok):
            yield _judge(drill, drill.stage, subjects, details)
        else:
            message = f"{drill.label} was not measured during {_DURING[drill.option]}: {drill.message}."
            yield CAPACITY_LOST.unknown(drill.target, message, **details | not_checked(drill.not_checked))


def is_missed(drill: DrillAtRate) -> bool:
    """Whether the flow has suffered more than it may, whoever is to blame."""
    stage, objective = drill.stage, drill.objective
    if stage is None:
        return False
    is_slow = objective is not None and stage.p99_s * 1000 > objective.p99_ms
    return is_slow or _has_failures(drill, stage)


def _has_failures(drill: DrillAtRate, stage: Stage) -> bool:
    allowed_share = drill.objective.error_share if drill.objective else 0.0
    return has_errors(stage, allowed_share) or bool(drill.restarts or drill.evidence)


def shortage_behind_miss(drill: DrillAtRate) -> str:
    """The other work on the machine that may explain a miss; empty if there is none."""
    stage = drill.stage
    if stage is None or not is_missed(drill):
        return ""
    allowed_s = drill.objective.p99_ms / 1000 if drill.objective else 0.0
    return shortage_in(stage, FAILS_REQUESTS_S if _has_failures(drill, stage) else stage.p99_s - allowed_s)


def _is_of_the_machine(drill: DrillAtRate, stage: Stage) -> bool:
    """A pod's start takes the cores from those that serve here, which in production have other nodes.

    That explains only what happened while no core was free: the other seconds must be as they should.
    """
    objective = drill.objective
    if objective and stage.calm_p99_s * 1000 > objective.p99_ms:
        return False
    if not _has_failures(drill, stage):
        return objective is not None
    allowed = (objective.error_share if objective else 0.0) * (stage.acknowledged + stage.failed)
    return stage.saturated_s >= FAILS_REQUESTS_S and stage.calm_failed <= allowed


def _judge(drill: DrillAtRate, stage: Stage, subjects: Subjects, details: Details) -> Result:
    subject = drill.target
    message = f"During {_DURING[drill.option]}, {drill.label} at {stage_text(stage)}."
    if drill.evidence:
        message = f"{message} Then {drill.evidence}."
    fewer = [pods for pods in drill.pods if pods.fewest_ready < pods.wanted]
    evidence = [
        _asked(drill),
        *(f"{subjects.name(pods.workload)} had as few as {_ready(pods)}" for pods in fewer),
        *(f"{subjects.name(restart.workload)} {how_it_ended(restart)}" for restart in drill.restarts),
        *filter(None, [stage.message]),
    ]
    if drill.has_evicted_several:
        evidence.append("several of its pods were on the drained node, which its manifests allow")
    details["numbers"] = {"rate_per_s": round(stage.rate_per_s, 1), "failed": stage.failed}
    details["facts"] = Facts(values=(drill.option,))
    if is_missed(drill):
        if excuse := _excuse(drill, stage):
            details |= {"origin": Origin.SIM, "not_checked": excuse.reason, "shortage": excuse.shortage}
            return CAPACITY_LOST.unknown(subject, f"{message[:-1]}, but {excuse.why}.", *evidence, **details)
        return CAPACITY_LOST.failed(subject, message, *evidence, **details | {"fix": _fix(drill, fewer)})
    if fewer and (carried_per_s := _carried_by_fewest_per_s(drill)) is not None:
        less = (
            f"A rollout leaves it {_ready(fewer[0])}, which carry {rounded(carried_per_s)} a second of {drill.label}"
            f" instead of {rounded(drill.held_per_s)} or more."
        )
        details["numbers"] = {**details["numbers"], "carried_per_s": carried_per_s}
        return CAPACITY_LOST.failed(subject, less, message, _asked(drill), **details | {"fix": _KEEP_ALL_PODS})
    if drill.objective and stage.acknowledged < MIN_ANSWERS:
        return CAPACITY_LOST.unknown(subject, f"{message} That is too little load.", *evidence, **details)
    return CAPACITY_LOST.passed(subject, message, *evidence, **details)


def _excuse(drill: DrillAtRate, stage: Stage) -> _Excuse | None:
    """Nothing excuses an application that stays down, and no delay makes a process exit or exceed its limit."""
    if drill.evidence or any(not restart.is_by_a_probe for restart in drill.restarts):
        return None
    if 2 * stage.turned_away > stage.failed and not drill.restarts and _has_failures(drill, stage):
        return _Excuse("it turned sim's one user away", None if drill.objective else NotChecked.ONE_USER)
    is_usual = not has_errors(stage, _CLEARLY_MORE * drill.usual_error_share)
    if is_usual and not (drill.objective or drill.restarts):
        return _Excuse("about as many fail without a fault", NotChecked.NO_BASELINE)
    if _is_of_the_machine(drill, stage):
        return _Excuse(
            "this machine had no CPU left", None if drill.objective and drill.restarts else NotChecked.MACHINE
        )
    if shortage := shortage_behind_miss(drill):
        return _Excuse(shortage, None, shortage) if drill.objective else _Excuse(shortage, NotChecked.MACHINE)
    return None


def _carried_by_fewest_per_s(drill: DrillAtRate) -> float | None:
    """None unless that is clearly less than all pods carry: a database may be what limits both."""
    with_all, with_fewest = drill.overloaded, drill.overloaded_with_fewest
    if with_all is None or with_fewest is None or with_fewest.saturated_s or shortage_in(with_fewest):
        return None
    is_less = with_fewest.carried_per_s < min(drill.held_per_s, _CLEARLY_LESS * with_all.carried_per_s)
    return with_fewest.carried_per_s if is_less else None


def _asked(drill: DrillAtRate) -> str:
    if drill.objective:
        return f"objective: {objective_text(drill.objective)}, which it meets without a fault"
    return f"it held {rounded(drill.held_per_s)} a second without a fault; for a verdict, give it an objective's rate"


def _ready(pods: Pods) -> str:
    return f"{pods.fewest_ready} of {pods.wanted} pods Ready"


def _fix(drill: DrillAtRate, fewer: Sequence[Pods]) -> str:
    if not fewer:
        return _HAND_OVER
    return {"rollout": _KEEP_ALL_PODS, "drain": _SPREAD}.get(drill.option, CAPACITY_LOST.fix)
