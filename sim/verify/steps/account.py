"""What belongs to no single step: the routes that must work, and the end of the account of symptoms."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from itertools import chain

from sim.history import History
from sim.result import Result, Step
from sim.support.redaction import GATE
from sim.verify.checks.starts.running import Running
from sim.verify.checks.symptoms.attribution import ExplainingResults
from sim.verify.checks.unconfirmed import excused_workloads
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.missing import record_missing
from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.events import operations as ops
from sim.verify.observers.http.http_requests import Routes, first_answers, reachable_routes, usable_routes
from sim.verify.observers.http.route_checks import check_routes, secrets_in_urls
from sim.verify.observers.journeys.observer import Journeys, tried_journeys
from sim.verify.observers.last_look import record_symptoms_until, take_last_look
from sim.verify.observers.refused_clients import record_refused_clients
from sim.verify.options import NO_DRILLS
from sim.verify.steps.results import accounting_step

_WATCH_ALONE_S = 35.0
"""Three periods of a probe with the default settings, after which the kubelet acts on it."""


@contextmanager
def working_journeys(context: Verification) -> Iterator[Journeys]:
    """Tries the journeys, and yields those that work. For ``context.once``: a setup may work only the first time."""
    platform, options = context.once(deployed), context.options
    is_for_drills = Step.SURVIVES in context.steps and not options.only_upgrades
    recorder = platform.recorder.of(ops.SURVIVES if is_for_drills else ops.FAST)
    wanted = options.journeys if is_for_drills else options.left_out.remaining_journeys(options.project.journeys)
    with tried_journeys(platform, recorder, wanted, options.consent) as journeys:
        yield journeys


@contextmanager
def working_routes(context: Verification) -> Iterator[Routes]:
    """Tries every route, and yields those that answer well. For ``context.once``.

    Step 5 asks for them after the journeys' first writes, since a setup may install the application.
    """
    platform = context.once(deployed)
    recorder = platform.recorder.of(accounting_step(context).value)
    GATE.learn(secrets_in_urls(context.options))
    answers = first_answers(platform, reachable_routes(platform, context.options))
    answers = check_routes(platform, recorder, context.options, answers)
    record_refused_clients(platform, recorder, answers)
    yield usable_routes(platform, recorder, answers)


def close_account(context: Verification, results: Sequence[Result]) -> None:
    """Takes the last look at the workloads. ``results``: those of all steps. Raises SimError."""
    platform = context.once(deployed)
    step = accounting_step(context)
    routes = Routes()
    if step in {Step.STARTS, Step.SURVIVES} and platform.cluster.capabilities.may_change_workloads:
        routes = context.once(working_routes)
    recorder = platform.recorder.of(ops.SYMPTOMS)
    min_duration_s = _WATCH_ALONE_S if _have_copies_excused_symptoms(context, results) else 0.0
    take_last_look(
        platform,
        recorder,
        routes,
        step,
        given_up=given_up_in(platform, results),
        min_duration_s=min_duration_s,
        is_brief=NO_DRILLS in context.options.drills,
    )
    record_missing(platform)


def given_up_in(platform: Deployed, results: Sequence[Result]) -> set[str]:
    """Returns the workloads whose symptoms one of these results explains."""
    running = Running(tuple(platform.recorder.history), platform.inventory)
    return set(filter(ExplainingResults(results, running).is_down, running.starts))


def _have_copies_excused_symptoms(context: Verification, results: Sequence[Result]) -> bool:
    if len(context.state.histories) == 1:
        return False
    platform = context.once(deployed)
    so_far = replace(platform.recorder.of(ops.SYMPTOMS), history=History())
    record_symptoms_until(platform, so_far, so_far.elapsed_s())
    running = Running(tuple(platform.recorder.history), platform.inventory)
    return bool(excused_workloads([*chain(*context.state.histories), *so_far.history], running, results))
