"""Custom resources whose pods did not run, and the advice for those whose pods did."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.operated import operator_of
from sim.result import Details, Result
from sim.verdict import Status
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.checks.subjects import NOT_CHECKED, Subjects, log_lines
from sim.verify.checks.survives.availability import SINGLE_POINT
from sim.verify.checks.survives.drain import DRAIN_BLOCKED
from sim.verify.checks.survives.durability import WRITES_LOST
from sim.verify.checks.survives.journeys.rules import IN_DRILLS
from sim.verify.events.start import NotOperated

_OF_ONE_POD = (SINGLE_POINT.name, DRAIN_BLOCKED.name)
_OF_A_FAILOVER = (WRITES_LOST.name, IN_DRILLS.lost.name)


def judge_not_operated(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    """Never an error: the user's operator may have another version, other settings and plugins."""
    for event in NotOperated.all_in(observations):
        subject = event.target
        details: Details = {"place": subjects.place(subject)}
        if event.outcome is not Outcome.FAILED:
            details["mend"] = "Make that operator or image available: --pull, --image, or sim images import FILE."
            yield NOT_STARTED.unknown(subject, f"It did not run: {event.message.rstrip('.')}.", **details | NOT_CHECKED)
            continue
        details["mend"] = "Run again with --keep, and read its status and its operator's log."
        namespace = subjects.ids[subject].created_in
        if any(policy.created_in == namespace for policy, _ in subjects.inventory.of("NetworkPolicy")):
            details["mend"] += " The NetworkPolicies must let the operator reach its pods, and those the API server."
        evidence = filter(None, (event.message, event.evidence, *log_lines(event.log)))
        yield NOT_STARTED.unknown(subject, "Its operator runs, but it did not become Ready.", *evidence, **details)


def with_operators_advice(results: Iterable[Result], inventory: Inventory) -> Iterator[Result]:
    """The results, with advice about the custom resource where an operator would undo a change of its workload."""
    created = {str(workload.id): workload for workload in inventory.workloads if workload.created_for}
    for result in results:
        workload = created.get(result.subject) if result.status is Status.FAIL else None
        yield replace(result, mend=_advice(result, workload)) if workload else result


def _advice(result: Result, workload: Workload) -> str:
    rule, own = result.rule.name, ""
    if operator := operator_of(workload.created_for):
        own = operator.fixes.get(rule, "")
        if rule in _OF_ONE_POD and workload.replicas == 1:
            own = operator.single_pod_fix
        elif rule in _OF_A_FAILOVER and workload.replicas > 1 and result.facts.problem is None:
            own = operator.replication_fix
    return own or f"{result.mend} An operator creates its pods, so make the change in {workload.created_for}."
