"""Writes numbered log lines around a fault, and records which of them the log agent collected."""

from __future__ import annotations

import re
from functools import partial
from typing import Final

from sim.checks import operations as ops
from sim.faults.kill import Kill
from sim.faults.rolling import Rolling
from sim.scenario import ScenarioContext

from ..failover.serving import ready, serves
from .checks.delay import FOUND_WITHIN_S
from .checks.logs import COMPLETE, MISSING
from .log_reading import entries_with, log_store, recording, wait_for, writing_server

_LINES_A_SECOND: Final = 10


def redis_outage(context: ScenarioContext) -> None:
    """Lines are written throughout the outage."""
    cache, lines = context.plan.of_kind("redis")[0].name, _NumberedLog(context)
    lines.write(_LINES_A_SECOND)
    with Kill(cache, partial(serves, context, cache)).inject(context) as effective:
        ends_s = context.clock.now_s() + context.parameters["outage_s"]
        while effective and context.clock.now_s() < ends_s:
            lines.write(_LINES_A_SECOND)
            context.clock.sleep_s(1.0)
    if effective:
        lines.write(_LINES_A_SECOND)
        lines.record_collected(COMPLETE)


def agent_killed(context: ScenarioContext) -> None:
    agent, lines = log_store(context).name, _NumberedLog(context)
    with Kill(agent, partial(serves, context, agent)).inject(context) as effective:
        if effective:
            lines.write(_LINES_A_SECOND)
            context.clock.sleep_s(FOUND_WITHIN_S)
            lines.record_collected(MISSING)
    if effective:
        lines.record_collected(COMPLETE)


def replaced_server(context: ScenarioContext) -> None:
    """A new container begins with an empty log, and the old one's is deleted with it."""
    lines = _NumberedLog(context)
    lines.write(_LINES_A_SECOND)
    lines.await_all()
    with Rolling((lines.server,), ready(context), change_image=True).inject(context) as effective:
        if effective and lines.mark not in context.control.logs(lines.server):
            lines.record_collected(COMPLETE)


class _NumberedLog:
    """Numbered lines in one server's log."""

    def __init__(self, context: ScenarioContext) -> None:
        self.server = writing_server(context)
        self.mark = f"{context.rng.getrandbits(64):016x}"
        self._context = context
        self._store = log_store(context)
        self._written = 0

    def write(self, count: int) -> None:
        numbers = range(self._written, self._written + count)
        self._store.write(self.server, "".join(f"{self.mark} n={number}\n" for number in numbers))
        self._written += count

    def await_all(self) -> list[int]:
        """Wait until all lines are collected or the deadline passes. Returns the numbers of the collected ones."""
        wait_for(self._context, lambda: len(set(self._numbers())) == self._written)
        return self._numbers()

    def record_collected(self, phase: str) -> None:
        """Record which have been collected; in the phase COMPLETE after waiting for all."""
        with recording(self._context, ops.LOG_LINES, self.server) as record:
            record(
                written=self._written, numbers=self.await_all() if phase == COMPLETE else self._numbers(), phase=phase
            )

    def _numbers(self) -> list[int]:
        entries = entries_with(self._store, self.mark, self._context.plan.server(self.server).app)
        return [int(number) for entry in entries for number in re.findall(rf"{self.mark} n=(\d+)", entry.text)]
