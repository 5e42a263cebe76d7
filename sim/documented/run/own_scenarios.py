"""Wraps a scenario that the user wrote, so that its errors name the user's file and line."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from traceback import walk_tb
from typing import NoReturn

from sim.documented.checks.judging import malformed
from sim.errors import OwnScenarioError
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.stacks.effects import Stopped
from sim.support.user_code import UserCode
from sim.verdict import Verdict


def with_located_errors(scenario: Scenario, code: UserCode) -> Scenario:
    """The same scenario, whose ``run`` and ``judge`` raise OwnScenarioError for an error that is the user's."""
    return replace(scenario, run=partial(_run, scenario, code), judge=partial(_judge, scenario, code))


def _run(scenario: Scenario, code: UserCode, context: ScenarioContext) -> None:
    with _THREAD_ERRORS.collected(context, code) as errors:
        try:
            scenario.run(context)
        except Stopped:
            raise
        except (Exception, SystemExit) as error:  # noqa: BLE001 - raised below, unless a thread's error came first
            errors.append(error)
    if errors:
        _raise_located(errors[0], scenario.run, code)


def _judge(scenario: Scenario, code: UserCode, evidence: Evidence) -> Verdict:
    try:
        verdict = scenario.judge(evidence)
    except (Exception, SystemExit) as error:  # noqa: BLE001 - raised again with its place
        _raise_located(error, scenario.judge, code)
    if problem := malformed(verdict):
        raise OwnScenarioError(f"{code.definition(scenario.judge)}: {problem}")
    return verdict


def _raise_located(error: BaseException, function: object, code: UserCode) -> NoReturn:
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    if code.is_to_blame(error):
        raise OwnScenarioError(code.describe(error, function)) from error
    if location := code.location(error):
        error.add_note(f"Called from {location}")
    raise error


class _ThreadErrors:
    """Collects the errors that end threads. Python only prints them, and the scenario would pass on half its work.

    A process has one hook for them, which scenarios in different lanes share.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._by_context_id: dict[int, tuple[UserCode, list[BaseException]]] = {}
        self._previous_hook = threading.excepthook

    @contextmanager
    def collected(self, context: ScenarioContext, code: UserCode) -> Iterator[list[BaseException]]:
        errors: list[BaseException] = []
        with self._lock:
            if not self._by_context_id:
                self._previous_hook = threading.excepthook
                threading.excepthook = self._collect
            self._by_context_id[id(context)] = (code, errors)
        try:
            yield errors
        finally:
            with self._lock:
                del self._by_context_id[id(context)]
                if not self._by_context_id:
                    threading.excepthook = self._previous_hook

    def _collect(self, ended: threading.ExceptHookArgs) -> None:
        error = ended.exc_value
        if error is None or isinstance(error, SystemExit | Stopped):
            return
        local_ids: set[int] = set()
        for frame, _ in walk_tb(error.__traceback__):
            local_ids.update(map(id, frame.f_locals.values()))
        with self._lock:
            # A thread that holds no scenario's context may belong to any of them.
            context_ids = local_ids & self._by_context_id.keys() or set(self._by_context_id)
            running = [self._by_context_id[context_id] for context_id in context_ids]
        affected = [errors for code, errors in running if code.location(error) or code.is_to_blame(error)]
        for errors in affected:
            errors.append(error)
        if not affected:
            self._previous_hook(ended)


_THREAD_ERRORS = _ThreadErrors()
