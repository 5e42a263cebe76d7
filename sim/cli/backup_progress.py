"""Shows how far ``sim backup`` or ``sim restore`` is: one line that changes on a terminal, else a line now and then."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

from sim.actions.backup.progress import Progress, Step
from sim.cli.spinner import is_animated, say, spinner

_MIB = 2**20
_LINE_EVERY_S = 5.0


@contextmanager
def shown_progress(first: str) -> Iterator[Progress]:
    """Inside the block, print with ``say`` only."""
    steps: dict[str, Step] = {}
    lock, stopped = threading.Lock(), threading.Event()

    def line() -> str:
        with lock:
            return describe([step for step in steps.values() if step.activity]) or first

    def print_lines() -> None:
        began_s = time.monotonic()
        while not stopped.wait(_LINE_EVERY_S):
            say(f"{time.monotonic() - began_s:4.0f} s  {line()}")

    with spinner(first) as shown:

        def report(step: Step) -> None:
            with lock:
                steps[step.server] = step
            shown.show(line())

        if not is_animated():
            threading.Thread(target=print_lines, name="progress", daemon=True).start()
        try:
            yield report
        finally:
            stopped.set()


def describe(steps: list[Step]) -> str:
    """The step with most to do, and how many others are under way."""
    if not steps:
        return ""
    step = max(steps, key=lambda one: max(one.total_bytes, one.done_bytes))
    amount = f", {step.done_bytes / _MIB:.0f} MiB" if step.done_bytes >= _MIB else ""
    if step.total_bytes >= _MIB:
        amount = f", {step.done_bytes / _MIB:.0f} of {step.total_bytes / _MIB:.0f} MiB"
    return f"{step.server}: {step.activity}{amount}" + (f" (+{len(steps) - 1} more)" if len(steps) > 1 else "")
