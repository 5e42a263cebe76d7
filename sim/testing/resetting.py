"""Resets a stack between two tests: starts stopped servers, heals faults, restores data, messages and definitions.

``sim reset`` also compares every setting and proves by canaries that its comparison works, which takes seconds.
"""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from sim.backends.containers import active_faults, freshness
from sim.backends.containers.stack import LiveStack
from sim.errors import RigError, Unreachable
from sim.servers.data_parts import Part
from sim.servers.stack_data import parts_of
from sim.support.waiting import poll

_THREADS = 6
_DEADLINE_S = 30.0


def reset_contents(stack: LiveStack) -> None:
    """Raises RigError, which names what is left, when something cannot be restored."""
    _heal(stack)
    fresh = freshness.load(stack.id)
    with ThreadPoolExecutor(_THREADS) as pool:
        parts = parts_of(stack.servers, fresh, stack.set_up)

        def restore() -> str:
            list(pool.map(lambda part: part.restore(), parts))
            return "; ".join(what for found in pool.map(_leftovers, parts) for what in found)

        # A server that was just restarted, or a busy machine, can let one call time out.
        left = poll(restore, stack.clock, deadline_s=_DEADLINE_S, satisfied=lambda left: not left, retry=Unreachable)
        if left:
            raise RigError(f"Stack {stack.id} could not be reset.", evidence=left, next_step="start a new one")


def _heal(stack: LiveStack) -> None:
    """Needed after a test process was killed, which leaves its faults active."""
    active_faults.heal(stack.id, stack.engine, lambda _: True)
    for server, state in stack.engine.states().items():
        if state == "paused":
            stack.engine.unpause(server)
        elif state != "running":
            stack.engine.start(server)
        else:
            continue
        stack.wait_ready(server)


def _leftovers(part: Part) -> Sequence[str]:
    return [f"{part.name}: {what}" for what in part.differences()]
