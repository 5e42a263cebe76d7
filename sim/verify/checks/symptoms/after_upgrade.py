"""The symptoms on the cluster of the upgrade drill, once the new version is rolled out."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.history import Observation, only
from sim.result import Result
from sim.verdict import Status
from sim.verify.checks.predicted.upgrade import is_of_the_change
from sim.verify.checks.starts.running import Running
from sim.verify.checks.symptoms.account import judge_symptoms
from sim.verify.checks.symptoms.rules import AFTER_UPGRADE, CRASHES, POD_FAILS, PROBE_FAILS
from sim.verify.events import operations as ops
from sim.verify.events.symptoms import Symptom

_OF_PODS = frozenset(rule.name for rule in (CRASHES, POD_FAILS, PROBE_FAILS))


def judge_after_upgrade(upgraded: Sequence[Observation], running: Running, known: Sequence[Result]) -> Iterator[Result]:
    """Yields the errors that neither a fresh installation has, nor another result of the upgrade explains."""
    errors = (result for result in known if _is_open_error(result))
    reported = {error.subject for error in errors if error.rule.name in _OF_PODS or is_of_the_change(error)}
    watched = [*only(upgraded, ops.DISTURBED), *only(upgraded, ops.WATCH_ENDED)]
    for observation in only(upgraded, ops.SYMPTOM):
        symptom = Symptom.from_observation(observation)
        if not symptom.is_old or symptom.was_ready:
            watched.append(observation)
        elif not symptom.created:  # it was down before the watch began
            reported.add(symptom.target)
    for result in filter(_is_open_error, judge_symptoms(watched, running, ())):
        if reported.isdisjoint({result.subject, *running.needs_of(result.subject)}):
            yield replace(
                result,
                rule=AFTER_UPGRADE,
                aspect=f"{result.rule.name} {result.aspect}",
                fix=AFTER_UPGRADE.fix if result.status is Status.FAIL else result.fix,
            )


def _is_open_error(result: Result) -> bool:
    return result.status is not Status.PASS and result.severity.is_error and not result.not_checked
