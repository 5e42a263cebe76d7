"""The one way to try something again: each repeat is recorded with its reason, and every verdict lists them."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar

from sim.checks.operations import REPEAT
from sim.history import Outcome
from sim.scenario import ScenarioContext

Result = TypeVar("Result")


def repeat(
    context: ScenarioContext,
    what: str,
    attempt: Callable[[], Result],
    why_again: Callable[[Result], str],
    *,
    most: int,
    pause_s: float = 0.0,
) -> Result:
    """Make at most ``most`` attempts, until ``why_again`` has no reason for another. Returns the last result.

    Nothing between two attempts may restart or reconfigure a server: the next would try another platform.
    """
    result = attempt()
    for _ in range(most - 1):
        if not (why := why_again(result)):
            break
        context.record(REPEAT, what, Outcome.OK, why=why)
        context.clock.sleep_s(pause_s)
        result = attempt()
    return result
