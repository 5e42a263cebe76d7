"""Joins the results that an incremental run carries over with its own. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sim.result import LIVE_STEPS, Result, Step, StepRun
from sim.verdict import Status
from sim.verify.checks.isolated import connections
from sim.verify.checks.outcome import Coverage, no_evidence
from sim.verify.checks.survives.clients.cascades import BLAST_RADIUS
from sim.verify.saved.carried import Carried

OF_CONNECTIONS = frozenset(
    {
        connections.AS_WRITTEN.name,
        connections.OWN_DATABASE.name,
        connections.SERVICE_TO_SERVICE.name,
        connections.GATEWAY.name,
        connections.OPEN_SERVER.name,
    }
)
"""Rules that probing the connections between pods decides."""
OF_CLIENTS = frozenset(
    {"liveness-cascades", "readiness-cascades", "does-not-reconnect", "start-up-deadlock", "job-gives-up"}
    | {"collateral-failure", "cannot-start-without", "retries-multiply-calls", "outage-outlasts-its-cause"}
)
"""Rules about a program that a fault of its dependency measures."""
_IF_NOTHING_RAN = frozenset({"does-not-start", "does-not-recover", "server-too-slow"})
"""Without a subject, their result says that a step had no workload."""


def with_carried(carried: Carried, runs: Sequence[StepRun], coverage: Coverage | None) -> list[StepRun]:
    """This run's steps with the carried results added. ``coverage`` is that of both runs."""
    return [
        replace(run, results=_joined_results(carried, run, coverage)) if run.step in LIVE_STEPS else run for run in runs
    ]


def _joined_results(carried: Carried, run: StepRun, coverage: Coverage | None) -> tuple[Result, ...]:
    """The step's new results that count, and then the earlier ones that they do not replace."""
    earlier = [result for result in carried.results if result.rule.step is run.step]
    passed_earlier = {result.key for result in earlier if result.status is Status.PASS}
    new = []
    for result in run.results:
        # A drill that did not hit its other servers takes nothing from what was shown of an unchanged client.
        shows_less = result.not_checked and result.key in passed_earlier
        if not shows_less and _counts(carried, result, run.step, earlier, coverage):
            new.append(result)
    replaced = {result.key for result in new}
    return (*new, *(result for result in earlier if result.key not in replaced))


def _counts(carried: Carried, result: Result, step: Step, earlier: Sequence[Result], coverage: Coverage | None) -> bool:
    """Whether a new result belongs in the report, although this run has tried only a part of the platform."""
    if result.rule.name in OF_CONNECTIONS and carried.keeps_connections:
        return not result.subject and result.is_undecided
    if result.rule == no_evidence(step):
        return not _has_evidence(step, coverage)
    if result.rule.name == BLAST_RADIUS.name and result.subject in carried.watched:
        return True
    if not result.subject:
        return result.rule.name not in _IF_NOTHING_RAN or not earlier
    if result.subject in carried.kept.get(step, ()):  # it ran only as a dependency
        return _is_new_failure(result, earlier)
    return True


def _has_evidence(step: Step, coverage: Coverage | None) -> bool:
    if not coverage:
        return False
    return bool(coverage.disrupted if step is Step.SURVIVES else coverage.own_programs)


def _is_new_failure(result: Result, earlier: Sequence[Result]) -> bool:
    """Whether the result fails a rule that its subject has not failed before, in whichever aspect."""
    failed_earlier = {(failure.rule.name, failure.subject) for failure in earlier if failure.status is Status.FAIL}
    return result.status is Status.FAIL and (result.rule.name, result.subject) not in failed_earlier
