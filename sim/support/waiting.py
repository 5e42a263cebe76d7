"""Waits for a condition with a deadline and a description, never for a fixed time."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from sim.clock import Clock
from sim.errors import RigError

_T = TypeVar("_T")

_SHORTEST_POLL_S = 0.001
"""Simulated time passes only during sleep, so without one the deadline would never come."""


def poll(
    read: Callable[[], _T],
    clock: Clock,
    *,
    deadline_s: float,
    satisfied: Callable[[_T], Any] = bool,
    retry: type[Exception] | tuple[type[Exception], ...] = (),
    poll_s: float = 0.1,
) -> _T:
    """Read repeatedly until ``satisfied`` or until the deadline. Returns the last answer either way.

    An exception of the kinds in ``retry`` counts as not satisfied; the last attempt's exception is raised.
    """
    ends_s = clock.now_s() + deadline_s
    while True:
        try:
            answer = read()
            if satisfied(answer) or clock.now_s() > ends_s:
                return answer
        except retry:
            if clock.now_s() > ends_s:
                raise
        clock.sleep_s(max(poll_s, _SHORTEST_POLL_S))


def wait_until(
    condition: Callable[[], str | None],
    what: str,
    clock: Clock,
    *,
    deadline_s: float,
    poll_s: float = 0.1,
    next_step: str = "sim status",
) -> float:
    """Poll until ``condition`` returns None; returns the seconds waited.

    Raises RigError at the deadline, with the condition's latest text as evidence.
    """
    began_s = clock.now_s()
    evidence = poll(condition, clock, deadline_s=deadline_s, satisfied=lambda found: found is None, poll_s=poll_s)
    waited_s = clock.now_s() - began_s
    if evidence is not None:
        raise RigError(f"{what}: timed out after {waited_s:.0f} s.", evidence=evidence, next_step=next_step)
    return waited_s
