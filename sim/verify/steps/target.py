"""The part of step 1 that is about the target cluster."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime

from sim.errors import SimError
from sim.manifests.target.model import Target
from sim.not_checked import NotChecked
from sim.result import Origin, Result
from sim.verify.checks.accepted.target.applied import Applied, not_checked
from sim.verify.checks.accepted.target.changes import change_results, rejection_results
from sim.verify.checks.accepted.target.fit import ASKED_OF_A_SERVER, fit_results
from sim.verify.checks.accepted.target.memory import memory_results
from sim.verify.context import Verification
from sim.verify.report.pictures.target import description_of, target_picture


def target_results(context: Verification, target: Target) -> Iterator[Result]:
    """Places the first unit, together with the other deployments that name this target."""
    units = [context.units[0], *context.options.beside]
    applied = Applied([unit.inventory for unit in units])
    description = description_of(target, datetime.now(UTC))
    context.note(description)
    if len(units) > 1 or len(context.units) > 1:
        context.note(f"placed on the target: {', '.join(unit.name for unit in units)}")
    yield from change_results(target, applied)
    yield from memory_results(target, applied)
    if context.server is False:
        for rule in ASKED_OF_A_SERVER:
            yield not_checked(rule, NotChecked.LEFT_OUT, "no API server was asked (--no-server)")
        return
    from sim.cluster.placement.questions import place  # noqa: PLC0415 - the engine's libraries are slow

    try:
        placement = place(target, applied.objects, context.say)
    except SimError as error:
        why, evidence = f"the scheduler gave no answer: {error.what}", filter(None, [error.evidence])
        yield ASKED_OF_A_SERVER[0].unknown("", why, *evidence, origin=Origin.SIM, fix=error.next_step)
        yield from (not_checked(rule, NotChecked.NO_API_SERVER, why) for rule in ASKED_OF_A_SERVER[1:])
        return
    yield from rejection_results(target, applied, placement)
    yield from fit_results(target, applied, placement)
    context.state.target = picture = target_picture(description, placement, applied.objects.keys())
    if picture.added_nodes:
        context.note(picture.added_nodes)
