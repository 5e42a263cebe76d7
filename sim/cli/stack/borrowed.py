"""What any command does first about stacks that a test run has borrowed."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

import click

from sim.cli.terminal.spinner import say, spinner
from sim.errors import BadInput, RigError
from sim.stacks.inventory import meant_manifests, resolve_stack_id
from sim.stacks.saved import checkpoints, cluster_state, freshness, state
from sim.support.locks import lock, try_lock
from sim.support.wrapping import wrapped

RETURNED = "sim.returned"
"""The key in the command's ``meta`` for the stack whose data it has given back."""
_NEED_NO_DATA = frozenset({"down", "ls"})


def await_test_run(stack: str | None) -> None:
    """Waits while one restarts the stack that is meant. Its process goes on after pytest itself has been killed."""
    for stack_id in _meant(stack):
        _await_lock(checkpoints.abandoned_lock(stack_id), stack_id, shared=False)
        _await_lock(checkpoints.restart_lock(stack_id), stack_id, shared=True)
        if state.borrowed_folder(stack_id).exists() and not state.owner_alive(stack_id):
            _finish_return(stack_id)


def _meant(stack: str | None) -> list[str]:
    with suppress(BadInput, OSError):  # the command reports wrong settings if it needs them
        return [meant_manifests(stack) or resolve_stack_id(stack)]
    return [] if stack else state.borrowed()  # sim up chooses among several by its options


def _finish_return(stack_id: str) -> None:
    """Gives a documented stack its data back, after sim's own processes were killed together with pytest."""
    from sim.documented.containers.data.lending import finish_return  # noqa: PLC0415 - loads the drivers

    context = click.get_current_context()
    if context.command.name in _NEED_NO_DATA:
        return
    with spinner(f"returning the data of stack {stack_id}, which a killed test run or exercise had borrowed"):
        notes = finish_return(stack_id, is_late=True)
    if notes is None:  # the watchdog may have been a moment earlier; it has that lock alone until the data is back
        _await_lock(checkpoints.tests_lock(stack_id), stack_id, shared=True)
        return
    for note in (f"A test run or an exercise was killed. Stack {stack_id} has its own data again.", *notes):
        say(wrapped(note, "note: ", "  "))
    context.meta[RETURNED] = stack_id


def _await_lock(file: Path, stack_id: str, *, shared: bool) -> None:
    if not file.exists():
        return
    if (free := try_lock(file, shared=shared, create=False)) is None:
        with spinner(f"waiting for a test run or an exercise that restarts stack {stack_id}"):
            free = lock(file, deadline_s=checkpoints.RESTART_TIMEOUT_S, shared=shared)
    if free:
        free.close()


def warn_of_unreturned_data() -> None:
    for stack_id in (*cluster_state.remembered(), *state.borrowed()):
        with suppress(RigError):  # a command on that stack reports it
            if warning := freshness.unreturned_data_warning(stack_id):
                say(wrapped(warning, "warning: ", "  "))
