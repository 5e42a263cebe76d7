"""``python -m sim.cli.watchdog STACK_ID`` removes a stack when the sim process that owns it dies.

A stack that was kept stays: the faults that the dead process left on it are healed, and its test pods removed. One
that tests or an exercise had borrowed gets its data back. Modules are imported only when there is work: while it waits,
the watchdog uses a few MiB and no CPU.
"""

from __future__ import annotations

import os
import signal
import sys
from contextlib import suppress

from sim.stacks.watchdog import RELEASE

_DEADLINE_S = 120.0
_RETRY_S = 0.5


def main() -> None:
    stack_id = sys.argv[1]
    for ignored in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(ignored, signal.SIG_IGN)
    if sys.stdin.buffer.read().endswith(RELEASE):
        return
    _return_borrowed_data(stack_id)
    _return_data_of_manifests(stack_id)
    _sweep_with_retries(stack_id)


def _return_borrowed_data(stack_id: str) -> None:
    from sim.errors import SimError  # noqa: PLC0415 - nothing heavy before it is needed
    from sim.stacks.saved import state  # noqa: PLC0415

    if state.borrowed_folder(stack_id).exists():
        from sim.documented.containers.data.lending import finish_return  # noqa: PLC0415
        from sim.stacks.saved.checkpoints import RESTART_TIMEOUT_S  # noqa: PLC0415

        with suppress(SimError, OSError):  # the next command tries again, and reports it
            finish_return(stack_id, is_late=False, patience_s=RESTART_TIMEOUT_S)


def _return_data_of_manifests(stack_id: str) -> None:
    from sim.errors import SimError  # noqa: PLC0415 - nothing heavy before it is needed
    from sim.stacks.saved import checkpoints, state  # noqa: PLC0415

    with suppress(SimError, OSError):  # the next command warns of it
        checkpoint = checkpoints.load(stack_id, checkpoints.SET_ASIDE)
        if checkpoint and checkpoint.taken_by == checkpoints.BY_EXERCISE and not state.owner_alive(stack_id):
            from sim.develop.checkpoints.lending import finish_return  # noqa: PLC0415

            finish_return(stack_id)


def _sweep_with_retries(stack_id: str) -> None:
    """Remove or heal the stack; retry until it works or the deadline passes: the engine may be restarting too.

    Holds the stack's lock: a new sim process may use the same name by now, and a stack that it keeps must not be
    removed.
    """
    from sim.clock import SystemClock  # noqa: PLC0415 - nothing heavy before it is needed
    from sim.documented.containers.stack import heal_orphaned_faults  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415
    from sim.errors import SimError  # noqa: PLC0415
    from sim.stacks.saved import cluster_state, state  # noqa: PLC0415 - slow to load
    from sim.stacks.sweeping import QUIET_S, remove_bare_pods, sweep  # noqa: PLC0415
    from sim.support.waiting import poll  # noqa: PLC0415

    def clean_up() -> bool:
        with state.ownership(stack_id):
            if _kept(stack_id):
                heal_orphaned_faults(connect(), stack_id)
                remove_bare_pods(connect(), stack_id)
            elif not cluster_state.is_kept(stack_id):
                sweep(connect(), stack_id, quiet_s=QUIET_S)
        return True

    try:
        poll(clean_up, SystemClock(), deadline_s=_DEADLINE_S, retry=(SimError, OSError), poll_s=_RETRY_S)
    except (SimError, OSError):
        os._exit(1)


def _kept(stack_id: str) -> bool:
    from sim.errors import SimError  # noqa: PLC0415
    from sim.stacks.saved import state  # noqa: PLC0415

    with suppress(SimError):
        return state.load(stack_id).kept
    return False


if __name__ == "__main__":
    main()
