"""Verdicts on log collection, from handwritten histories."""

from __future__ import annotations

from typing import Any

import pytest
from sim.scenarios.observability.checks.logs import (
    COMPLETE,
    MISSING,
    NumberedLines,
    judge_newest_lines,
    judge_search,
    judge_secrets,
    judge_size,
    judge_stack_trace,
)
from sim.scenarios.observability.logs import SCENARIOS

from sim.checks import operations as ops
from sim.history import Observation, Outcome
from sim.verdict import Status
from tests.unit.samples.histories.drill_histories import evidence, seen

_REDIS_DOWN = NumberedLines("although Redis was away")
_AGENT_DOWN = NumberedLines("although the agent was dead", gap=True)
_FAULT = [seen(t_s, ops.FAULT, "redis", phase=phase, name="kill") for t_s, phase in ((1.0, "inject"), (2.0, "heal"))]
_TRACE = "Traceback (most recent call last):\n  File x\nValueError: y"
_SEARCHED = {"secrets": 3, "entries": 90, "canary_found": True}
_SIZE = {"written_bytes": 300, "most_bytes": 100, "size_bytes": 104, "newest": True, "others_kept": True}


def _lines(phase: str, written: int, *numbers: int) -> Observation:
    return seen(1, ops.LOG_LINES, "alert-sink", written=written, numbers=list(numbers), phase=phase)


def _found(waited_s: float, **levels: str) -> Observation:
    entries = [{"server": server, "level": level} for server, level in levels.items()]
    return seen(1, ops.LOG_SEARCH, "0af7", servers=["gateway", "orders"], entries=entries, waited_s=waited_s)


def _newest(server: str, *, found: bool) -> Observation:
    return seen(1, ops.LOG_NEWEST, server, found=found, waited_s=15.0, level="")


@pytest.mark.parametrize(
    ("judge", "history", "message"),
    [
        (judge_newest_lines, [_newest("redis", found=True), _newest("traefik", found=False)], "traefik: its newest"),
        (judge_search, [_found(0.4, gateway="info")], "orders: no line of it"),
        (judge_search, [_found(0.4, gateway="info", orders="")], "without its level"),
        (judge_search, [_found(2.4, gateway="info", orders="info")], "found after 2.4 s"),
        (_REDIS_DOWN, [_lines(COMPLETE, 5, 0, 1, 4)], "2 of 5 lines are lost, the first is 2"),
        (_AGENT_DOWN, [_lines(MISSING, 3), _lines(COMPLETE, 3)], "3 of 3 lines are lost"),
        (judge_stack_trace, [seen(1, ops.LOG_TRACE, text=_TRACE, parts=_TRACE.split("\n"))], "is in 3 entries"),
        (judge_stack_trace, [seen(1, ops.LOG_TRACE, text=_TRACE, parts=[])], "was not collected"),
        (
            judge_secrets,
            [seen(1, ops.LOG_SECRETS, **_SEARCHED, found={"minio": ["MINIO_ROOT_PASSWORD"]})],
            "minio: its log has the value of MINIO_ROOT_PASSWORD",
        ),
        (judge_size, [seen(1, ops.LOG_SIZE, **{**_SIZE, "size_bytes": 300})], "takes 300 bytes"),
        (judge_size, [seen(1, ops.LOG_SIZE, **{**_SIZE, "newest": False})], "the newest line made room"),
        (judge_size, [seen(1, ops.LOG_SIZE, **{**_SIZE, "others_kept": False})], "customer's data is gone"),
    ],
)
def test_defect_in_the_collected_logs_fails_and_is_named(judge: Any, history: list[Observation], message: str) -> None:
    verdict = judge(evidence(history))
    assert verdict.status is Status.FAIL, verdict
    assert any(message in line for line in verdict.evidence), verdict.evidence


@pytest.mark.parametrize(
    ("judge", "history"),
    [
        (judge_newest_lines, [_newest("redis", found=True)]),
        (judge_search, [_found(0.4, gateway="info", orders="error")]),
        (_REDIS_DOWN, [*_FAULT, _lines(COMPLETE, 3, 0, 1, 1, 2)]),
        (_AGENT_DOWN, [*_FAULT, _lines(MISSING, 3), _lines(COMPLETE, 3, 2, 1, 0)]),
        (judge_stack_trace, [seen(1, ops.LOG_TRACE, text=_TRACE, parts=[_TRACE])]),
        (judge_secrets, [seen(1, ops.LOG_SECRETS, **_SEARCHED, found={})]),
        (judge_size, [seen(1, ops.LOG_SIZE, **_SIZE)]),
    ],
)
def test_good_history_passes(judge: Any, history: list[Observation]) -> None:
    verdict = judge(evidence(history))
    assert verdict.status is Status.PASS, verdict


@pytest.mark.parametrize(
    ("judge", "history"),
    [
        (_REDIS_DOWN, [_lines(COMPLETE, 3, 0, 1, 2)]),  # Redis was never down
        (_AGENT_DOWN, [*_FAULT, _lines(COMPLETE, 3, 0, 1, 2)]),
        (_AGENT_DOWN, [*_FAULT, _lines(MISSING, 3, 1), _lines(COMPLETE, 3, 0, 1, 2)]),
        (judge_secrets, [seen(1, ops.LOG_SECRETS, **{**_SEARCHED, "canary_found": False}, found={})]),
        (judge_secrets, [seen(1, ops.LOG_SECRETS, **{**_SEARCHED, "secrets": 0}, found={})]),
        (judge_size, [seen(1, ops.LOG_SIZE, **{**_SIZE, "written_bytes": 90})]),
    ],
)
def test_missing_fault_canary_or_log_data_is_unknown(judge: Any, history: list[Observation]) -> None:
    verdict = judge(evidence(history))
    assert verdict.status is Status.UNKNOWN, verdict


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario.name)
def test_empty_history_or_log_store_without_an_answer_is_unknown(scenario: Any) -> None:
    assert scenario.judge(evidence([])).status is Status.UNKNOWN
    for op in (ops.LOG_NEWEST, ops.LOG_SEARCH, ops.LOG_LINES, ops.LOG_TRACE, ops.LOG_SECRETS, ops.LOG_SIZE):
        silent = seen(1, op, outcome=Outcome.INDETERMINATE, message="redis gave no answer")
        assert scenario.judge(evidence([silent])).status is Status.UNKNOWN
