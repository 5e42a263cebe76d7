"""Sets a developer's data aside for a test run or an exercise, and gives it back, also when that was killed.

Its snapshot is deleted only after the servers have its files again, and each step can be repeated. So the keeper of
the tests, its watchdog and any later command all finish a return in the same way.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path

from sim.documented.containers.data import alert_waits, checkpoints, snapshot
from sim.documented.containers.stack import DocumentedStack, heal_orphaned_faults, open_stack
from sim.engine.connection import connect
from sim.engine.host_helper import ask_host
from sim.engine.on_host.machine import sync_disks
from sim.errors import RigError, SimError
from sim.stacks.saved import freshness, state
from sim.stacks.saved.checkpoints import SET_ASIDE, abandoned_lock, leave_notes, restarting, tests_lock
from sim.stacks.watchdog import start_watchdog
from sim.support.locks import lock
from sim.support.whole_files import sync_to_disk


@contextmanager
def lent(stack_id: str) -> Iterator[DocumentedStack]:
    """Owns the stack for the block, after which it gets back the data that it has now."""
    leave_notes(stack_id, finish_return(stack_id, is_late=True) or ())
    client = connect()
    with ExitStack() as borrowed:
        with restarting(stack_id):
            borrowed.enter_context(state.ownership(stack_id))
            if state.borrowed_folder(stack_id).exists():  # this run would overwrite the only copy
                raise RigError(f"Another test run or exercise still uses stack {stack_id}.", next_step="wait for it")
            watchdog = borrowed.enter_context(start_watchdog(stack_id))
            borrowed.callback(watchdog.release)
            abandoned_lock(stack_id).touch()
            with suppress(SimError):  # the stack is then refused for its faults
                heal_orphaned_faults(client, stack_id)
            stack = open_stack(client, stack_id)
            borrowed.callback(_give_back, stack, borrowed.pop_all())
            set_aside(stack)
        yield stack


def _give_back(stack: DocumentedStack, ownership: ExitStack) -> None:
    """The test processes have ended by now, so what there is to say is left as notes."""
    with restarting(stack.id), ownership:
        try:
            leave_notes(stack.id, give_back(stack))
        except SimError as error:
            leave_notes(stack.id, [f"{failed_return(stack.id)} {error.what} {error.evidence}"])


def set_aside(stack: DocumentedStack) -> None:
    """Changes no data. Raises BadInput for a stack whose data cannot be kept, and RigError for a full disk."""
    freshness.refuse_half_reset(stack.id)
    checkpoints.require_keepable(stack)
    checkpoints.take(stack, SET_ASIDE)


def give_back(stack: DocumentedStack) -> list[str]:
    """Returns what its developer should know. The caller owns the stack. Raises SimError, and then keeps the data."""
    waiting = checkpoints.snapshot_of(stack.id, SET_ASIDE)
    in_place = waiting.with_name("returned")
    alert_waits.restore(stack)
    if waiting.exists():
        checkpoints.put_files_back(stack, SET_ASIDE)
        ask_host(stack.engine.client, sync_disks)
        waiting.rename(in_place)  # once the servers run, they may get writes that no second return must undo
        sync_to_disk(in_place.parent)
    unrestored = checkpoints.start_again(stack, SET_ASIDE) if in_place.exists() else []
    in_place.unlink(missing_ok=True)
    checkpoints.forget_all(stack.id)
    return [f"After the return of its data, a setting is not as before. {what}" for what in unrestored]


def finish_return(stack_id: str, *, is_late: bool, patience_s: float = 0.0) -> list[str] | None:
    """Does what a dead keeper has not. Returns as :func:`give_back`, or None if there was nothing to do.

    It waits for ``patience_s`` until no test runs any more. If it ``is_late``, the developer may have worked on the
    stack since, so what that holds now is saved first.
    """
    if not state.borrowed_folder(stack_id).exists():
        return None
    if (no_test_runs := lock(tests_lock(stack_id), deadline_s=patience_s)) is None:
        return None
    with no_test_runs, restarting(stack_id):
        if not state.borrowed_folder(stack_id).exists() or state.owner_alive(stack_id):
            return None
        with state.ownership(stack_id):
            stack = open_stack(connect(), stack_id)
            present = _save_present_data(stack) if is_late else None
            notes = [f"What it held until now: sim snapshot restore {present}"] if present else []
            try:
                return notes + give_back(stack)
            except SimError as error:
                raise RigError(f"{failed_return(stack_id)} {error.what}", evidence=error.evidence) from error


def _save_present_data(stack: DocumentedStack) -> Path | None:
    if checkpoints.snapshot_of(stack.id, SET_ASIDE).exists():
        file = state.folder(stack.id) / f"after-tests-{datetime.now(UTC):%Y%m%dT%H%M%S}.snapshot"
        with suppress(SimError):  # nobody has worked on a stack that is stopped or half returned
            snapshot.save(stack, file)
            return file
    return None


def failed_return(stack_id: str) -> str:
    """Says where the data is."""
    waiting = checkpoints.snapshot_of(stack_id, SET_ASIDE)
    file = waiting if waiting.exists() else waiting.with_name("returned")
    return (
        f"Stack {stack_id} has not got its own data back. The next command on it tries again, and"
        f" sim snapshot restore {file} starts another stack with that data."
    )
