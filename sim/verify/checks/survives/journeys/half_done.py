"""Writes that were never acknowledged, and that a kill has left in only some of their stores."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result
from sim.support.wording import counted, listed
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.journeys.rules import HALF_DONE, NOT_TESTED
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import AimingBrokenOff, UnansweredWriteFound, WriteAimedAt

_Found = dict[tuple[int, str], UnansweredWriteFound]
"""By copy and id, the latest that is known of a write."""


def described(aimed: WriteAimedAt, subjects: Subjects) -> str:
    sender, server = subjects.name(aimed.sender), subjects.name(aimed.server)
    held = f"the answer of {server}" if aimed.holds_answer else f"its request to {server}"
    return f"{sender} was killed while sim held {held} for {aimed.id}"


def judge_half_done(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """One result for each journey and sender, and one for each sender on which the drill was not finished."""
    found: _Found = {(each.copy, each.id): each for each in UnansweredWriteFound.all_in(observations)}
    by_sender: dict[tuple[str, str], list[WriteAimedAt]] = defaultdict(list)
    for aimed in WriteAimedAt.all_in(observations):
        if aimed.is_ok and not aimed.was_acknowledged:
            by_sender[aimed.target, aimed.sender].append(aimed)
    for writes in by_sender.values():
        yield _judge(writes, found, Subjects(inventory))
    yield from _judge_missed_points(observations, inventory)
    for broken_off in AimingBrokenOff.all_in(observations):
        message = f"It was killed at only some points of a write ({broken_off.part})."
        yield NOT_TESTED.unknown(
            broken_off.target, message, broken_off.message, aspect=broken_off.part, fix="Run it again."
        )


def _judge_missed_points(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """Only requests count: a server need not answer, as for a message without a confirm."""
    missed: dict[tuple[str, str], list[WriteAimedAt]] = defaultdict(list)
    for aimed in WriteAimedAt.all_in(observations):
        if not aimed.is_ok and not aimed.holds_answer:
            missed[aimed.target, aimed.sender].append(aimed)
    for (journey, sender), points in missed.items():
        name, servers = f"journey {journey_name(journey)}", Subjects(inventory).names(each.server for each in points)
        message = f"sim could not hold its request to {servers} in a write of {name}, so it was not killed there."
        yield NOT_TESTED.unknown(
            sender, message, **not_checked(NotChecked.NO_FAULT) | {"aspect": f"{name}, {points[0].part}"}
        )


def _judge(writes: Sequence[WriteAimedAt], found: _Found, subjects: Subjects) -> Result:
    sender, name = writes[0].sender, f"journey {journey_name(writes[0].target)}"
    details: Details = {
        "aspect": name,
        "place": subjects.place(sender),
        "origin": Origin.IMAGES,
        "facts": Facts(drills=(writes[0].part,)),
    }
    known = [(aimed, found[aimed.copy, aimed.id]) for aimed in writes if (aimed.copy, aimed.id) in found]
    if half_done := [(aimed, where) for aimed, where in known if where.outcome is Outcome.FAILED]:
        where = half_done[0][1]
        message = (
            f"A write of {name} that got no answer stayed in {listed(where.present)}, and never reached"
            f" {listed(where.absent)}."
        )
        return HALF_DONE.failed(sender, message, *(described(aimed, subjects) for aimed, _ in half_done), **details)
    if len(known) < len(writes):
        return HALF_DONE.unknown(sender, f"sim could not look for the unanswered writes of {name}.", **details)
    where = known[0][1]
    if where.outcome is Outcome.INDETERMINATE:
        message = f"sim sees the writes of {name} in only one place, so it would not see one that is half done."
        return HALF_DONE.unknown(sender, message, **details | not_checked(NotChecked.NOTHING_TO_TEST))
    message = f"Of {counted(len(writes), 'write')} of {name} that a kill left without an answer, none is half done."
    return HALF_DONE.passed(sender, message, f"sim looked in {listed((*where.present, *where.absent))}", **details)
