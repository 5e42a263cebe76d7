"""Actions at fixed times during a load segment: measurements, faults and their healing."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from sim.clock import Clock


@dataclass(frozen=True, slots=True)
class TimedAction:
    """``act`` is called ``at_s`` after the segment began, or as soon as earlier actions have finished."""

    at_s: float
    act: Callable[[], None]


def interleaved(
    due_s: Sequence[float], send: Callable[[int], None], actions: Sequence[TimedAction], clock: Clock, began_s: float
) -> None:
    """Sends all operations in one thread, and runs each action before the first operation due after it.

    ``due_s`` counts from ``began_s``; ``send`` itself waits until its operation is due.
    """
    coming = deque(sorted(actions, key=lambda action: action.at_s))
    for number, at_s in enumerate(due_s):
        while coming and coming[0].at_s <= max(at_s, clock.now_s() - began_s):
            run_actions((coming.popleft(),), clock, began_s)
        send(number)
    run_actions(coming, clock, began_s)


def run_actions(actions: Sequence[TimedAction], clock: Clock, began_s: float) -> None:
    """Runs all actions in the order of their times."""
    for action in sorted(actions, key=lambda action: action.at_s):
        clock.sleep_s(began_s + action.at_s - clock.now_s())
        action.act()
