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
class _Asked:
    """What API servers have answered, by unit. ``why_not``: why one has no answers. ``is_needed``: it should have."""

    answers: dict[str, ServerAnswers] = field(default_factory=dict)
    why_not: str = "no API server was asked (--no-server)"
    is_needed: bool = False


def accepted(context: Verification) -> Iterator[Result]:
    """Audits each unit, with the answers of an API server if there is one."""
    checked_units = [_Checked.of(context, unit) for unit in context.units]
    of_settings = _settings_results(context)
    asked = _Asked()
    if context.server is not False:
        # A server takes up to minutes to start.
        context.hooks.on_results(Step.ACCEPTED, chain(_offline_results(checked_units), of_settings))
        on_cluster = _gets_a_new_cluster(context)
        try:
            _ask(context, asked.answers, on_cluster=on_cluster)
        except SimError as error:
            asked.is_needed = on_cluster or context.server is True
            asked.why_not = f"no API server was asked: {error.what}"
    yield from across([(checked.unit, _results(context, checked, asked)) for checked in checked_units])
    yield from of_settings
    if target := context.options.target:
        from sim.verify.steps.target import target_results  # noqa: PLC0415 - only a target needs it

        yield from across([(context.units[0], target_results(context, target))])
    if not any(map(_has_workloads, context.units)):
        unread = [failure.message for unit in context.units for failure in unit.manifests.failures]
        yield no_evidence(Step.ACCEPTED).unknown(
            "", "No workload was found.", *unread[:_MAX_REASONS], fix="name the folder or repository that has them"
        )


def _settings_results(context: Verification) -> list[Result]:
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
    yield from across(
        [(checked.unit, (*checked.audit(None, "").findings, *checked.others)) for checked in checked_units]
    )


def _is_empty(context: Verification, unit: Unit) -> bool:
    """Whether nothing of it could be read, unlike other units."""
    return not unit.manifests.read and any(sibling.manifests.read for sibling in context.units)


def _has_workloads(unit: Unit) -> bool:
    return bool(unit.inventory.operated or Pods(unit.inventory.objects, unit.inventory.workloads).workloads)


def _results(context: Verification, checked: _Checked, asked: _Asked) -> Iterator[Result]:
    answers = asked.answers.get(checked.unit.name)
    audit = checked.audit(answers, asked.why_not)
    yield from (*audit.findings, *audit.unavailable)
    context.state.notes += audit.notes
    context.state.server_version = context.state.server_version or audit.server
    if _is_empty(context, checked.unit):
        return
    failed = {finding.rule for finding in (*audit.findings, *checked.others) if finding.status is Status.FAIL}
    for rule in audit.judged:
        if rule not in failed:
            yield rule.passed("", f"Not found: {rule.title[0].lower()}{rule.title[1:]}")
    fix = _how_to_get_answers(asked, answers)
    is_unasked = answers is None and bool(checked.unit.manifests.read)
    facts = Facts(problem=Problem.NO_API_SERVER if is_unasked else None)
    reason = _why_not_checked(context, checked.unit, asked)
    for rule, why in audit.not_checked.items():
        yield rule.unknown("", why, origin=Origin.SIM, not_checked=reason, fix=fix, facts=facts)
    yield from checked.others


def _why_not_checked(context: Verification, unit: Unit, asked: _Asked) -> NotChecked | None:
    """Why it does not count that some of the audit's rules have no result; None if it does."""
    if asked.is_needed:
        return None
    if not unit.manifests.read:
        return NotChecked.REPORTED_ELSEWHERE
    if unit.name in asked.answers:
        return NotChecked.NO_OPERATOR  # the server lacks the CRDs of some objects
    return NotChecked.LEFT_OUT if context.server is False else NotChecked.NO_API_SERVER


def _how_to_get_answers(asked: _Asked, answers: ServerAnswers | None) -> str:
    if asked.is_needed:
        return "sim doctor"
    return "--server" if answers is None else ""


def _results_beside_audit(context: Verification, unit: Unit) -> Iterator[Result]:
    yield from account_results(unit.inventory)
    yield from stray_login_results(unit.inventory)
    yield from job_results(unit.inventory)
    yield from (result for predict in PREDICTIONS for result in predict(unit.inventory))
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
    if others := [unit for unit in context.units if unit.manifests.read and unit.name not in answers]:
        with bare_api_server(connect(), context.say if context.server else None) as api:
            for unit in others:
                answers[unit.name] = dry_run(api, unit.manifests)
