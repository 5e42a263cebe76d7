"""Reads what the servers logged during one test, for the test itself and for the report of its failure."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from sim.errors import Unreachable
from sim.stacks.log_streams import LogSource, merge_logs, now_s
from sim.support.redaction import GATE
from sim.support.waiting import poll

if TYPE_CHECKING:
    from sim.stacks.live_stack import LiveStack

MOST_LINES = 30
_LINE_CHARACTERS = 400
_CLOCK_SKEW_S = 60.0
"""The engine stamps the lines, and its clock may be ahead of this machine's."""


def merged_log(
    stack: LiveStack, sources: Sequence[LogSource], since_s: float | None, until: str, timeout_s: float
) -> str:
    """The lines of these containers in the order of time, also from before a restart. It waits for ``until``."""

    def read() -> str:
        lines = merge_logs(sources, since_s=since_s, until_s=now_s() + _CLOCK_SKEW_S, tail=None)
        return GATE.redact("".join(f"{line.text}\n" for line in lines))

    return poll(read, stack.clock, deadline_s=timeout_s, satisfied=lambda log: until in log)


def logs_since(stack: LiveStack, since_s: float) -> dict[str, str]:
    """Server → the end of its log since that Unix time; without those that run and have logged nothing."""
    found = {}
    for server, state in stack.engine.states().items():
        try:
            log = b"".join(stack.engine.log_stream(server, since_s=since_s, tail=MOST_LINES + 1))
        except Unreachable as error:
            log = error.what.encode()
        lines = excerpt(log.decode(errors="replace"))
        if state != "running":
            lines.append(f"(container {state})")
        if lines:
            found[server] = "\n".join(lines)
    return found


def excerpt(log: str) -> list[str]:
    """The last lines, shortened. Secrets are redacted first: half of one would no longer be found."""
    lines = GATE.redact(log).splitlines()
    shown = [line if len(line) <= _LINE_CHARACTERS else f"{line[:_LINE_CHARACTERS]}…" for line in lines[-MOST_LINES:]]
    return shown if len(lines) <= MOST_LINES else [f"(only the last {MOST_LINES} lines)", *shown]
