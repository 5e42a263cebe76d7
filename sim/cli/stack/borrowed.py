"""What any command does first about stacks that a test run has borrowed."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from sim.cli.terminal.spinner import say, spinner
from sim.errors import BadInput, RigError
from sim.stacks.inventory import meant_manifests
from sim.stacks.saved import checkpoints, cluster_state, freshness
from sim.support.locks import lock, try_lock
from sim.support.wrapping import wrapped


def await_test_run(stack: str | None) -> None:
    """Waits while one restarts the stack that is meant. Its process goes on after pytest itself has been killed."""
    stack_id = None
    with suppress(BadInput, OSError):  # the command reports wrong settings if it needs them
        stack_id = meant_manifests(stack)
    if stack_id:
        _await_lock(checkpoints.abandoned_lock(stack_id), stack_id, shared=False)
        _await_lock(checkpoints.restart_lock(stack_id), stack_id, shared=True)


def _await_lock(file: Path, stack_id: str, *, shared: bool) -> None:
    if not file.exists():
        return
    if (free := try_lock(file, shared=shared, create=False)) is None:
        with spinner(f"waiting for a test run that restarts stack {stack_id}"):
            free = lock(file, deadline_s=checkpoints.RESTART_TIMEOUT_S, shared=shared)
    if free:
        free.close()


def warn_of_unreturned_data() -> None:
    for stack_id in cluster_state.remembered():
        with suppress(RigError):  # a command on that stack reports it
            if warning := freshness.unreturned_data_warning(stack_id):
                say(wrapped(warning, "warning: ", "  "))
