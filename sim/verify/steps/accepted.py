"""Step 1: what the audit's rules find, and what a real API server answers."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass

from sim.errors import SimError
from sim.manifests.audit.answers import ServerAnswers
from sim.manifests.audit.audit import Audit, auditor_of
from sim.manifests.pods import Pods
from sim.manifests.units.finding import Unit
from sim.manifests.units.results import across
from sim.result import Origin, Result, Step
from sim.verify.checks.accepted.accounts import account_results
from sim.verify.checks.accepted.chart_values import chart_value_results
from sim.verify.checks.accepted.jobs import job_results
from sim.verify.checks.accepted.stray_logins import stray_login_results
from sim.verify.checks.outcome import no_evidence
from sim.verify.checks.predicted.table import PREDICTIONS
from sim.verify.context import Verification
from sim.verify.steps.documented import as_documented

_REASONS = 3


@dataclass(frozen=True, slots=True)
class _Checked:
    """What is known of a unit before an API server is asked. ``others``: the results of the rules beside the audit."""

    unit: Unit
    audit: Callable[[ServerAnswers | None, str], Audit]
    others: Sequence[Result]

    @classmethod
    def of(cls, context: Verification, unit: Unit) -> _Checked:
        others = () if _is_empty(context, unit) else tuple(_beside_audit(context, unit))
        return cls(unit, auditor_of(unit.manifests, unit.base), others)


def accepted(context: Verification) -> Iterator[Result]:
    answers, why_not, needed = dict[str, ServerAnswers](), "no API server was asked (--no-server)", False
    options = context.options  # a dry run needs a cluster that is new and sim's own
    live = context.steps[-1].number > Step.DOCUMENTED.number and not (options.shared or options.deploy or options.reuse)
    checked = [_Checked.of(context, each) for each in context.units]
    if context.server is not False:
        context.found(Step.ACCEPTED, _without_server(checked))  # a server takes up to minutes to start
        try:
            _ask(context, answers, live=live)
        except SimError as error:
            needed = live or context.server is True
            why_not = f"no API server was asked: {error.what}"
    yield from across(
        [(each.unit, _results(context, each, answers.get(each.unit.name), why_not, needed=needed)) for each in checked]
    )
    if not any(map(_has_workloads, context.units)):
        unread = [each.message for unit in context.units for each in unit.manifests.failures]
        yield no_evidence(Step.ACCEPTED).unknown(
            "", "No workload was found.", *unread[:_REASONS], mend="name the folder or repository that has them"
        )


def _without_server(checked: Sequence[_Checked]) -> Iterator[Result]:
    yield from across([(each.unit, (*each.audit(None, "").findings, *each.others)) for each in checked])


def _is_empty(context: Verification, unit: Unit) -> bool:
    """Nothing of it could be read, unlike other units."""
    return not unit.manifests.read and any(each.manifests.read for each in context.units)


def _has_workloads(unit: Unit) -> bool:
    return bool(unit.inventory.operated or Pods(unit.inventory.objects, unit.inventory.workloads).workloads)


def _results(
    context: Verification, checked: _Checked, answers: ServerAnswers | None, why_not: str, *, needed: bool
) -> Iterator[Result]:
    found = checked.audit(answers, why_not)
    yield from (*found.findings, *found.unavailable)
    context.notes += found.notes
    if _is_empty(context, checked.unit):
        return
    failed = {each.rule for each in found.findings}
    for rule in found.judged:
        if rule not in failed:
            yield rule.passed("", f"Not found: {rule.title[0].lower()}{rule.title[1:]}")
    for rule, why in found.not_checked.items():
        mend = "sim doctor" if needed else "--server" if answers is None else ""
        yield rule.unknown("", why, origin=Origin.SIM, beyond_fidelity=not needed, mend=mend)
    yield from checked.others


def _beside_audit(context: Verification, unit: Unit) -> Iterator[Result]:
    yield from account_results(unit.inventory)
    yield from stray_login_results(unit.inventory)
    yield from job_results(unit.inventory)
    yield from (result for predict in PREDICTIONS for result in predict(unit.inventory))
    yield from context.predictions(unit)
    yield from chart_value_results(unit.manifests, unit.values, unit.base)


def _ask(context: Verification, answers: dict[str, ServerAnswers], *, live: bool) -> None:
    """A dry run creates namespaces, so only the unit that is deployed later is tried on that cluster.

    The others get an API server alone. Raises SimError.
    """
    from sim.backends.containers.engine import connect  # noqa: PLC0415 - the engine's libraries are slow to load
    from sim.backends.kubernetes.control_plane.prerequisites import WITHOUT_METRICS, has_images  # noqa: PLC0415
    from sim.backends.kubernetes.dry_run.objects import dry_run  # noqa: PLC0415
    from sim.backends.kubernetes.dry_run.server import bare_api_server  # noqa: PLC0415
    from sim.verify.deployment.cluster_source import drilled_cluster  # noqa: PLC0415

    if live and context.manifests.read:
        if Step.DOCUMENTED in context.steps and context.topology and not has_images(WITHOUT_METRICS):
            with suppress(SimError):  # step 2 reports it in its turn
                context.found(Step.DOCUMENTED, as_documented(context))  # the cluster's images take minutes
        api = context.once(drilled_cluster).api
        context.say("asking the API server about every object")
        answers[context.units[0].name] = dry_run(api, context.manifests)
    if others := [each for each in context.units if each.manifests.read and each.name not in answers]:
        with bare_api_server(connect(), context.say if context.server else None) as api:
            for unit in others:
                answers[unit.name] = dry_run(api, unit.manifests)
