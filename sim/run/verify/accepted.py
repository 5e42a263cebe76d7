"""Step 1: what the audit's rules find, and what a real API server answers."""

from __future__ import annotations

from collections.abc import Iterator

from sim.checks.verify.accounts import account_results
from sim.checks.verify.chart_values import chart_value_results
from sim.checks.verify.jobs import job_results
from sim.checks.verify.predicted.table import PREDICTIONS
from sim.errors import SimError
from sim.manifests.audit.answers import ServerAnswers
from sim.manifests.audit.audit import audit_set
from sim.result import Origin, Result, Step
from sim.run.verify.context import Verification


def accepted(context: Verification) -> Iterator[Result]:
    answers, why_not, needed = None, "no API server was asked (--no-server)", False
    live = context.steps[-1].number > Step.DOCUMENTED.number and context.options.shared is None
    if context.server is not False and context.manifests.read:
        try:
            answers = _ask(context, live=live)
        except SimError as error:
            needed = live or context.server is True
            why_not = f"no API server was asked: {error.what}"
    found = audit_set(context.manifests, context.base, answers, why_not)
    yield from found.findings
    failed = {each.rule for each in found.findings}
    for rule in found.judged:
        if rule not in failed:
            yield rule.passed("", f"Not found: {rule.title[0].lower()}{rule.title[1:]}")
    for rule, why in found.not_checked.items():
        mend = "sim doctor" if needed else "--server" if answers is None else ""
        yield rule.unknown("", why, origin=Origin.SIM, beyond_fidelity=not needed, mend=mend)
    context.notes += found.notes
    yield from account_results(context.inventory)
    yield from job_results(context.inventory)
    yield from (result for predict in PREDICTIONS for result in predict(context.inventory))
    yield from chart_value_results(context.manifests, context.values, context.base)


def _ask(context: Verification, *, live: bool) -> ServerAnswers:
    """On the new cluster that later steps need anyway, else on an API server alone: a dry run creates namespaces.

    Raises SimError.
    """
    from sim.backends.containers.engine import connect  # noqa: PLC0415 - the engine's libraries are slow to load
    from sim.backends.kubernetes.dry_run.objects import dry_run  # noqa: PLC0415
    from sim.backends.kubernetes.dry_run.server import bare_api_server  # noqa: PLC0415
    from sim.run.verify.cluster import drilled_cluster  # noqa: PLC0415

    if live:
        api = context.once(drilled_cluster).api
        context.say("asking the API server about every object")
        return dry_run(api, context.manifests)
    with bare_api_server(connect(), context.say if context.server else None) as api:
        return dry_run(api, context.manifests)
