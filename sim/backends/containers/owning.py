"""Makes this process the owner of a new stack or cluster, which is removed if the process dies."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from sim.backends.containers.saved import state
from sim.backends.containers.watchdog import WatchdogHandle, start_watchdog
from sim.errors import RigError


@contextmanager
def watched_ownership(stack_id: str) -> Iterator[WatchdogHandle]:
    """The watchdog starts first: taking the lock creates the stack's folder, which a kill must not leave behind."""
    with start_watchdog(stack_id) as watchdog, ExitStack() as held:
        try:
            held.enter_context(state.ownership(stack_id))
        except (RigError, OSError):
            watchdog.release()  # nothing under that name belongs to this process
            raise
        yield watchdog
