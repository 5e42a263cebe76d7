"""What belongs to no single step: the routes that must work, and the end of the account of symptoms."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from sim.result import Result, Step
from sim.verify.checks.starts.running import Running
from sim.verify.checks.symptoms.attribution import Findings
from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.events import operations as ops
from sim.verify.observers.http_requests import Routes, first_answers, reachable_routes, usable_routes
from sim.verify.observers.last_look import take_last_look
from sim.verify.observers.route_checks import check_routes, secrets_in_urls
from sim.verify.steps.results import accounting_step


@contextmanager
def working_routes(context: Verification) -> Iterator[Routes]:
    """Tries every route, and yields those that answer well. For ``context.once``.

    Step 5 asks for them after the journeys' first writes, since a setup may install the application.
    """
    platform = context.once(deployed)
    recorder = platform.recorder.of(accounting_step(context).value)
    context.state.secrets.update(secrets_in_urls(context.options))
    answers = first_answers(platform, reachable_routes(platform, context.options))
    yield usable_routes(platform, recorder, check_routes(platform, recorder, context.options, answers))


def close_account(context: Verification, results: Sequence[Result]) -> None:
    """Takes the last look at the workloads. ``results``: those of all steps. Raises SimError."""
    platform = context.once(deployed)
    step = accounting_step(context)
    routes = Routes()
    if step in {Step.STARTS, Step.SURVIVES} and platform.cluster.capabilities.may_change_workloads:
        routes = context.once(working_routes)
    running = Running(tuple(platform.recorder.history), platform.inventory)
    findings = Findings(results, running)
    given_up = {subject for subject in running.starts if findings.is_down(subject)}
    take_last_look(platform, platform.recorder.of(ops.SYMPTOMS), routes, step, given_up=given_up)
