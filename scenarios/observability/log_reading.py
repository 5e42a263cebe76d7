"""Reads the collected logs for the log scenarios."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final, TypeVar

from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.log_protocol import LogEntry, LogStore
from sim.support.waiting import poll

_T = TypeVar("_T")

ARRIVAL_S: Final = 60.0
"""After this a line counts as lost. Filling one stream takes 3 s, and many times that on a busy machine."""
_POLL_S: Final = 0.1


def log_store(context: ScenarioContext) -> LogStore:
    found: LogStore = context.servers.client(context.plan.of_kind("log-agent")[0].name)
    return found


def writing_server(context: ScenarioContext) -> str:
    """The server whose log receives the test lines; no customer request depends on it."""
    return context.plan.of_kind("alert-sink")[0].name


def entries_with(store: LogStore, text: str, *apps: str) -> list[LogEntry]:
    return [entry for entry in store.entries(apps) if text in entry.text]


def wait_for(context: ScenarioContext, read: Callable[[], _T], deadline_s: float = ARRIVAL_S) -> _T:
    """Poll until the answer is truthy or the deadline passes. Returns the last answer."""
    return poll(read, context.clock, deadline_s=deadline_s, poll_s=_POLL_S)


@contextmanager
def recording(context: ScenarioContext, op: str, target: str) -> Iterator[Callable[..., None]]:
    """Records the details given inside the block, or the error that ended it."""
    answer: dict[str, Any] = {}
    try:
        yield answer.update
    except SimError as error:
        context.record(op, target, Outcome.INDETERMINATE, message=str(error))
        return
    context.record(op, target, Outcome.OK, **answer)
