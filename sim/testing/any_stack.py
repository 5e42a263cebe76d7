"""Opens the stack that a command or a test means, of the documented platform or of the user's manifests."""

from __future__ import annotations

from sim.backends.containers.engine import connect
from sim.backends.containers.inventory import meant_manifests, resolve_stack_id
from sim.backends.containers.live_stack import LiveStack
from sim.backends.containers.saved import cluster_state
from sim.backends.containers.stack import open_stack
from sim.manifest_stack.opening import open_manifests


def meant_stack(stack: str | None) -> str:
    """Raises BadInput when there is none, or several."""
    return meant_manifests(stack) or resolve_stack_id(stack)


def open_meant(stack: str | None, *, only_started: bool = False) -> LiveStack:
    client, stack_id = connect(), meant_stack(stack)
    if cluster_state.has_manifests(stack_id):
        return open_manifests(stack_id, only_started=only_started)
    return open_stack(client, stack_id)
