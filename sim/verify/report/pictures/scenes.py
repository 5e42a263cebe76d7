"""Where each finding of a drill can be seen: in which drills, and in what the workloads logged at that time."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Step
from sim.support.log_excerpts import error_lines
from sim.verdict import Status
from sim.verify.checks.predicted.upgrade import is_of_the_change
from sim.verify.checks.repeats import DRILLS_OF, RepeatFinder, direction_of
from sim.verify.checks.survives.attempts import last_attempts
from sim.verify.events.drills import TurnEnd, TurnLog

_MAX_OTHER_LOGS = 2


@dataclass(frozen=True, slots=True)
class Scene:
    """``logs`` are from the first of the ``drills``."""

    drills: tuple[str, ...]
    logs: tuple[TurnLog, ...]


def scenes_in(
    history: Sequence[Observation], inventory: Inventory, results: Sequence[Result]
) -> Mapping[tuple[str, str, str], Scene]:
    """By the key of each failure that step 5 has measured."""
    failures = [each for each in results if each.status is Status.FAIL and each.rule.step is Step.SURVIVES]
    if not failures:
        return {}
    finder = RepeatFinder(history, inventory)
    logs = TurnLog.all_in(last_attempts(history))
    scenes = {}
    for failure in (each for each in failures if each.was_measured):
        if is_of_the_change(failure):
            drill = direction_of(failure)
            of_its_time = [log for log in logs if log.part == drill]
        elif (turn := finder.turn_of(failure)) and _has_shown(turn, failure):
            drill = turn.part
            of_its_time = [log for log in logs if log.track == turn.track and turn.began_s <= log.t_s <= turn.t_s]
        else:
            continue
        drills = tuple(dict.fromkeys((drill, *failure.facts.drills)))
        scenes[failure.key] = Scene(drills, _telling(of_its_time, finder.workloads_of(failure)))
    return scenes


def _has_shown(turn: TurnEnd, failure: Result) -> bool:
    if failure.facts.drills:
        return turn.part in failure.facts.drills
    return turn.option in DRILLS_OF.get(failure.rule.name, ())


def _telling(logs: Sequence[TurnLog], workloads: Collection[str]) -> tuple[TurnLog, ...]:
    """Those of the finding's workloads, and others with errors: a server's fault shows in the logs of its clients."""
    own = [log for log in logs if log.target in workloads]
    others = [log for log in logs if log not in own and any(error_lines(line.log) for line in log.lines)]
    return (*own, *others[:_MAX_OTHER_LOGS])
