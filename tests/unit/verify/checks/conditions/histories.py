"""Changes one thing in a history."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from sim.history import Observation, Outcome
from sim.result import Result
from sim.verdict import Status
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import NOT_READY


def changed(
    history: Iterable[Observation], op: str, outcome: Outcome | None = None, **detail: object
) -> list[Observation]:
    """Gives each observation of ``op`` that outcome and these keys. A fault's phase may stand for ``op``."""
    return [
        replace(line, outcome=outcome or line.outcome, detail={**line.detail, **detail}) if _is_of(line, op) else line
        for line in history
    ]


def without(history: Iterable[Observation], op: str) -> list[Observation]:
    return [line for line in history if not _is_of(line, op)]


def _is_of(line: Observation, op: str) -> bool:
    return op in {line.op, line.detail.get("phase")}


def not_recovered(history: Iterable[Observation], **cause: object) -> list[Observation]:
    crashes = NOT_READY | {"reason": "CrashLoopBackOff", "message": "", "definite": True}
    return changed(history, "heal", Outcome.FAILED, **crashes | cause)


def in_drill(history: Iterable[Observation], name: str) -> list[Observation]:
    """Moves all that is not from before the drills to that one."""
    return [line if line.scenario == ops.SURVIVES else replace(line, scenario=name) for line in history]


def verdicts(results: Iterable[Result], rule: str) -> str:
    """Each result of the rule: PASS, a failure's severity, UNKNOWN, or "not checked", which changes no exit code."""
    return ", ".join(_verdict(result) for result in results if result.rule.name == rule)


def _verdict(result: Result) -> str:
    if result.status is Status.FAIL:
        return result.severity.value
    return "not checked" if result.not_checked else result.status.value
