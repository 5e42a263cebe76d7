"""Step 1: what the audit's rules find, and what a real API server answers."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import chain
from typing import TYPE_CHECKING

from sim.errors import SimError
from sim.facts import Facts, Problem
from sim.manifests.audit.audit import Audit, auditor_of
from sim.manifests.pods import Pods
from sim.manifests.units.finding import Unit
from sim.manifests.units.results import across
from sim.not_checked import NotChecked
from sim.result import Origin, Result, Step, has_live_step
from sim.support.settings.supply_settings import SupplySettings
from sim.verdict import Status
from sim.verify.checks.accepted.accounts import account_results
from sim.verify.checks.accepted.chart_values import chart_value_results
from sim.verify.checks.accepted.jobs import job_results
from sim.verify.checks.accepted.renderings import rendering_results
from sim.verify.checks.accepted.stray_logins import stray_login_results
from sim.verify.checks.outcome import no_evidence
from sim.verify.checks.predicted.table import PREDICTIONS
from sim.verify.context import Verification

if TYPE_CHECKING:
    from sim.manifests.audit.answers import ServerAnswers


_MAX_REASONS = 3


@dataclass(frozen=True, slots=True)
class _Checked:
    """What is known of a unit before an API server is asked. ``others``: the results of the rules beside the audit."""

    unit: Unit
    audit: Callable[[ServerAnswers | None, str], Audit]
    others: Sequence[Result]

    @classmethod
    def of(cls, context: Verification, unit: Unit) -> _Checked:
        others = () if _is_empty(context, unit) else tuple(_results_beside_audit(context, unit))
        return cls(unit, auditor_of(unit.manifests, unit.base, unit.inventory), others)


@dataclass(slots=True)
class _DryRuns:
    """What API servers have answered to the dry runs."""

    answers: dict[str, ServerAnswers] = field(default_factory=dict)
    """By the unit's name."""
    why_not: str = "no API server was asked (--no-server)"
    """Why a unit has no answers."""
    is_needed: bool = False
    """Whether missing answers count against the verdict: the user or a later step has asked for a server."""


def accepted(context: Verification) -> Iterator[Result]:
    """Audits each unit, with the answers of an API server if there is one."""
    checked_units = [_Checked.of(context, unit) for unit in context.units]
    of_settings = _settings_results(context)
    if context.server is False:
        dry_runs = _DryRuns()
    else:
        # A server takes up to minutes to start, so the user first gets what is known without it.
        context.hooks.on_results(Step.ACCEPTED, chain(_offline_results(checked_units), of_settings))
        dry_runs = _try_dry_runs(context)
    yield from across([(checked.unit, _results(context, checked, dry_runs)) for checked in checked_units])
    yield from of_settings
    if context.options.target:
        from sim.verify.steps.target import target_results  # noqa: PLC0415 - only a target needs it

        yield from across([(context.units[0], target_results(context, context.options.target))])
    if not any(map(_has_workloads, context.units)):
        yield _no_workload_result(context.units)


def _try_dry_runs(context: Verification) -> _DryRuns:
    """Asks an API server about each unit. If none is available, the result says why."""
    dry_runs = _DryRuns()
    on_cluster = _gets_a_new_cluster(context)
    try:
        _ask(context, dry_runs.answers, on_cluster=on_cluster)
    except SimError as error:
        dry_runs.is_needed = on_cluster or context.server is True
        dry_runs.why_not = f"no API server was asked: {error.what}"
    return dry_runs


def _no_workload_result(units: Sequence[Unit]) -> Result:
    reasons: list[str] = []
    for unit in units:
        reasons += [failure.message for failure in unit.manifests.failures]
    return no_evidence(Step.ACCEPTED).unknown(
        "", "No workload was found.", *reasons[:_MAX_REASONS], fix="name the folder or repository that has them"
    )


def _settings_results(context: Verification) -> list[Result]:
    """Checks the journeys, URLs and supplies of ``sim.toml`` against the manifests."""
    project = context.options.project
    if not project.journeys and not project.urls and project.supply == SupplySettings():
        return []
    from sim.verify.steps.settings import settings_results  # noqa: PLC0415 - slow to load

    return list(settings_results(project, context.units))


def _gets_a_new_cluster(context: Verification) -> bool:
    """Whether a later step starts a cluster that is new and sim's own, as a dry run needs it."""
    options = context.options
    return has_live_step(context.steps) and options.capabilities.controls_nodes and not options.reuse


def _offline_results(checked_units: Sequence[_Checked]) -> Iterator[Result]:
    """Yields the findings that need no API server. A hook that does not read them costs no audit."""
    results_by_unit = []
    for checked in checked_units:
        audit = checked.audit(None, "")
        results_by_unit.append((checked.unit, (*audit.findings, *checked.others)))
    yield from across(results_by_unit)


def _is_empty(context: Verification, unit: Unit) -> bool:
    """Whether nothing of it could be read, unlike other units."""
    return not unit.manifests.read and any(sibling.manifests.read for sibling in context.units)


def _has_workloads(unit: Unit) -> bool:
    return bool(unit.inventory.operated or Pods(unit.inventory.objects, unit.inventory.workloads).workloads)


def _results(context: Verification, checked: _Checked, dry_runs: _DryRuns) -> Iterator[Result]:
    """Yields one unit's findings, a PASS for each rule that found nothing, and an UNKNOWN for each unchecked one."""
    answers = dry_runs.answers.get(checked.unit.name)
    audit = checked.audit(answers, dry_runs.why_not)
    yield from (*audit.findings, *audit.unavailable)
    context.state.notes += audit.notes
    context.state.server_version = context.state.server_version or audit.server
    if _is_empty(context, checked.unit):
        return
    failed = {finding.rule for finding in (*audit.findings, *checked.others) if finding.status is Status.FAIL}
    for rule in audit.judged:
        if rule not in failed:
            yield rule.passed("", f"Not found: {rule.title[0].lower()}{rule.title[1:]}")
    fix = _how_to_get_answers(dry_runs, answers)
    is_unasked = answers is None and bool(checked.unit.manifests.read)
    facts = Facts(problem=Problem.NO_API_SERVER if is_unasked else None)
    reason = _why_not_checked(context, checked.unit, dry_runs)
    for rule, why in audit.not_checked.items():
        yield rule.unknown("", why, origin=Origin.SIM, not_checked=reason, fix=fix, facts=facts)
    yield from checked.others


def _why_not_checked(context: Verification, unit: Unit, dry_runs: _DryRuns) -> NotChecked | None:
    """Why it does not count that some of the audit's rules have no result; None if it does."""
    if dry_runs.is_needed:
        return None
    if not unit.manifests.read:
        return NotChecked.REPORTED_ELSEWHERE
    if unit.name in dry_runs.answers:
        return NotChecked.NO_OPERATOR  # the server lacks the CRDs of some objects
    return NotChecked.LEFT_OUT if context.server is False else NotChecked.NO_API_SERVER


def _how_to_get_answers(dry_runs: _DryRuns, answers: ServerAnswers | None) -> str:
    if dry_runs.is_needed:
        return "sim doctor"
    return "--server" if answers is None else ""


def _results_beside_audit(context: Verification, unit: Unit) -> Iterator[Result]:
    yield from account_results(unit.inventory)
    yield from stray_login_results(unit.inventory)
    yield from job_results(unit.inventory)
    for predict in PREDICTIONS:
        yield from predict(unit.inventory)
    yield from context.hooks.predict_upgrade(unit)
    yield from context.hooks.findings_in_source(unit)
    yield from chart_value_results(unit.manifests, unit.values, unit.base)
    yield from rendering_results(unit.manifests, unit.base)


def _ask(context: Verification, answers: dict[str, ServerAnswers], *, on_cluster: bool) -> None:
    """Fills ``answers`` by a dry run of each unit. Raises SimError, and leaves those that it has.

    A dry run creates namespaces, so only the unit that is deployed later is tried on that cluster. The others get an
    API server alone.
    """
    from sim.cluster.control_plane.prerequisites import WITHOUT_METRICS, has_images  # noqa: PLC0415
    from sim.cluster.dry_run.objects import dry_run  # noqa: PLC0415
    from sim.cluster.dry_run.server import bare_api_server  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415 - the engine's libraries are slow to load
    from sim.verify.deployment.cluster_source import drilled_cluster, installed_operators  # noqa: PLC0415
    from sim.verify.deployment.operators.preparation import operators_under_way  # noqa: PLC0415

    if on_cluster and context.manifests.read:
        may_build = context.once(operators_under_way) or not has_images(WITHOUT_METRICS)
        if Step.DOCUMENTED in context.steps and context.topology and may_build:
            from sim.verify.steps.documented import as_documented  # noqa: PLC0415

            with suppress(SimError):  # step 2 reports it in its turn
                context.hooks.on_results(Step.DOCUMENTED, as_documented(context))  # a build takes minutes
        api = context.once(drilled_cluster).api
        installed = context.once(installed_operators)
        context.say("asking the API server about every object")
        answers[context.units[0].name] = dry_run(api, context.manifests, installed.running)
    remaining_units = [unit for unit in context.units if unit.manifests.read and unit.name not in answers]
    if remaining_units:
        with bare_api_server(connect(), context.say if context.server else None) as api:
            for unit in remaining_units:
                answers[unit.name] = dry_run(api, unit.manifests)
