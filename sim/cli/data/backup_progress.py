"""Shows how far ``sim backup`` or ``sim restore`` is, as the text of a spinner."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager

from sim.cli.terminal.spinner import spinner
from sim.documented.backup.progress import BackupStep, Progress

_MIB = 2**20


@contextmanager
def shown_progress(first: str) -> Iterator[Progress]:
    """Inside the block, print with ``say`` only."""
    steps: dict[str, BackupStep] = {}
    lock = threading.Lock()
    with spinner(first) as shown:

        def report(step: BackupStep) -> None:
            with lock:
                steps[step.server] = step
                shown.show(describe([step for step in steps.values() if step.activity]) or first)

        yield report


def describe(steps: list[BackupStep]) -> str:
    """The step with most to do, and how many others are under way."""
    if not steps:
        return ""
    step = max(steps, key=lambda step: max(step.total_bytes, step.done_bytes))
    amount = f", {step.done_bytes / _MIB:.0f} MiB" if step.done_bytes >= _MIB else ""
    if step.total_bytes >= _MIB:
        amount = f", {step.done_bytes / _MIB:.0f} of {step.total_bytes / _MIB:.0f} MiB"
    return f"{step.server}: {step.activity}{amount}" + (f" (+{len(steps) - 1} more)" if len(steps) > 1 else "")
