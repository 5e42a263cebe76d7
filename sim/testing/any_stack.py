"""Opens the stack that a command or a test means, of the documented platform or of the user's manifests."""

from __future__ import annotations

from sim.develop.opening import open_manifests
from sim.documented.containers.stack import open_stack
from sim.engine.connection import connect
from sim.stacks.inventory import meant_manifests, resolve_stack_id
from sim.stacks.live_stack import LiveStack
from sim.stacks.saved import cluster_state


def meant_stack(stack: str | None) -> str:
    """Raises BadInput when there is none, or several."""
    return meant_manifests(stack) or resolve_stack_id(stack)


def open_meant(stack: str | None, *, only_started: bool = False) -> LiveStack:
    client, stack_id = connect(), meant_stack(stack)
    if cluster_state.has_manifests(stack_id):
        return open_manifests(stack_id, only_started=only_started)
    return open_stack(client, stack_id)
