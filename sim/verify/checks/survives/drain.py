"""Step 5: pods that cannot be evicted, and pods that cannot move to another node."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.history import Observation
from sim.manifests.audit.rules import budgets
from sim.manifests.audit.scaling_advice import ALLOW_ONE_EVICTION
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.drill_runs import DrillRun
from sim.verify.events.drill_names import DRAINED
from sim.verify.events.drills import DrillSubject, Injection, Spared

DRAIN_BLOCKED = Rule(
    "drain-blocked",
    Step.SURVIVES,
    Severity.ERROR,
    budgets.DRAIN_BLOCKED.title,
    finds=budgets.DRAIN_BLOCKED.finds,
    reason=budgets.DRAIN_BLOCKED.reason,
    fix=ALLOW_ONE_EVICTION,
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
    fix="Relax the nodeSelector or nodeAffinity that ties it to one node, or use a network-attached volume.",
)
_MOVE_THE_DATA = "Copy its data to a new PVC that other nodes can attach, or replicate the data."
_OF_THESE_NODES = ("anti-affinity", "Insufficient", "topology spread", "free ports")


def eviction_refused(injection: Injection, details: Details, subjects: Subjects) -> Result:
    """The finding for an eviction that a PDB has refused."""
    refusal = injection.evidence
    if "more than one" in refusal:  # the API server's words
        details = details | {"fix": budgets.ONE_PDB}
    else:
        details = details | _if_on_purpose(injection.target, subjects)
    message = "Its pod is never evicted, although all its pods are ready."
    return DRAIN_BLOCKED.failed(injection.target, message, refusal, **details)


def judge_skipped_evictions(history: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    """The same finding in the user's cluster, where no eviction is tried if the PDB's status says how it would end."""
    blocked = [spared for spared in Spared.all_in(history) if spared.reason.blocks_drains]
    if not blocked:
        return
    subject = blocked[0].target
    details: Details = {"aspect": DRAINED, "place": subjects.place(subject)}
    yield DRAIN_BLOCKED.failed(
        subject,
        "Its pod would never be evicted, although all its pods are ready.",
        blocked[0].reason.why,
        f"so these drills were skipped: {', '.join(spared.drill for spared in blocked)}",
        **details | _if_on_purpose(subject, subjects),
    )


def _if_on_purpose(subject: str, subjects: Subjects) -> Details:
    workload = subjects.workloads.get(subject)
    is_meant = workload and workload.traits.is_never_to_be_evicted
    return {"severity": Severity.WARNING, "fix": budgets.ON_PURPOSE} if is_meant else {}


def judge_node_binding(
    workload: DrillSubject, drills: Sequence[DrillRun], subjects: Subjects, *, shared: bool
) -> Iterator[Result]:
    """A result if its volume or its scheduling constraints tie the workload to one node."""
    subject = workload.target
    stranded = [drill.injection.stranded for drill in drills if drill.injection.stranded]
    details: Details = {"place": subjects.place(subject)}
    if volume := workload.node_bound:
        details["fix"] = _MOVE_THE_DATA
        yield CANNOT_MOVE.failed(subject, f"Its data is on {volume}, which stays on its node.", *stranded, **details)
    elif stranded and not shared and any(words in stranded[0] for words in _OF_THESE_NODES):
        message = "Its new pod was unschedulable during the drain, but your nodes may differ from sim's three."
        yield CANNOT_MOVE.unknown(subject, message, stranded[0], **details | not_checked(NotChecked.OTHER_NODES))
    elif stranded:
        message = "Its new pod was unschedulable for as long as its node was cordoned."
        yield CANNOT_MOVE.failed(subject, message, stranded[0], **details)
