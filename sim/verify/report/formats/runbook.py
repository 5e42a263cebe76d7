"""The runbook of one drill on the user's manifests."""

from __future__ import annotations

import shlex
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.checks import operations as ledger_ops
from sim.history import Observation, Outcome
from sim.report.runbook_sections import RunbookSection, events_of
from sim.result import Result
from sim.verdict import Status
from sim.verify.events import operations as ops
from sim.verify.report.model import Report

_NO_ALERTS = "There are no alerts to show: sim evaluates no alert rules on a stack of your manifests."
_HEALTHY = "Healthy: READY shows all replicas, the log has no new error, and no Warning event repeats."


def as_operation(observation: Observation, *, of_journeys: bool) -> Observation | None:
    """Makes a journey's write look like any other. With journeys, sim's own writes to the servers are left out."""
    if observation.op == ops.JOURNEY_WRITE:
        return replace(observation, op=ledger_ops.WRITE)
    if observation.op == ledger_ops.FAULT and not observation.detail.get("evidence"):
        evidence = "its pods are ready" if observation.outcome is Outcome.OK else "not all its pods are ready"
        return replace(observation, detail={**observation.detail, "evidence": evidence})
    return None if of_journeys and observation.op in ledger_ops.REQUESTED else observation


def drill_runbook(report: Report, drill: str, history: Sequence[Observation]) -> list[RunbookSection]:
    own = [observation for observation in history if observation.scenario == drill]
    has_journeys = any(observation.op == ops.JOURNEY_WRITE for observation in own)
    seen = list(filter(None, (as_operation(observation, of_journeys=has_journeys) for observation in own)))
    results = [result for step in report.steps for result in step.results if result.subject and not result.not_checked]
    fixes = (f"{result.subject}: {result.fix}" for result in results if result.status is Status.FAIL and result.fix)
    hit = dict.fromkeys(observation.target for observation in seen if observation.op == ledger_ops.FAULT)
    return [
        RunbookSection("The drill", (f"Verdict: {report.status}.", f"{', '.join(report.paths)}, seed {report.seed}.")),
        RunbookSection("What happened", tuple(events_of(seen))),
        RunbookSection("What users would have seen", tuple(_writes(seen)) or ("No write was sent: sim docs journeys",)),
        RunbookSection(
            "What to do in production",
            (*(dict.fromkeys(fixes) or ["This drill found nothing to change."]), _NO_ALERTS, _HEALTHY),
            tuple(command for workload in hit for command in _commands(workload)),
        ),
        RunbookSection(
            "Evidence", tuple(dict.fromkeys(f"{_grade(each)} {each.subject}: {each.message}" for each in results))
        ),
    ]


def _grade(result: Result) -> str:
    if result.status is not Status.FAIL:
        return result.status
    return "ACCEPTED" if result.accepted else result.severity.upper()


def _writes(seen: Sequence[Observation]) -> Iterator[str]:
    outcomes: dict[str, Counter[Outcome]] = defaultdict(Counter)
    for observation in seen:
        if observation.op in ledger_ops.REQUESTED:
            outcomes[observation.target][observation.outcome] += 1
    for target, counts in outcomes.items():
        yield (
            f"{target}: of {counts.total()} writes, {counts[Outcome.OK]} were confirmed and {counts[Outcome.FAILED]}"
            f" refused; {counts[Outcome.INDETERMINATE]} had no known result."
        )


def _commands(workload: str) -> Iterator[str]:
    kind, _, path = workload.partition(" ")
    namespace, _, name = path.rpartition("/")
    kubectl = shlex.join(["kubectl", *(("-n", namespace) if namespace else ())])
    yield f"{kubectl} get {shlex.quote(f'{kind.lower()}/{name}')} --watch"
    if kind in {"Deployment", "StatefulSet", "DaemonSet"}:
        yield f"{kubectl} logs {shlex.quote(f'{kind.lower()}/{name}')} --tail 50"
    yield f"{kubectl} events --types Warning"
