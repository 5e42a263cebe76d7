"""Makes this process the owner of a new stack or cluster, which is removed if the process dies."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import TYPE_CHECKING

from sim.engine.connection import address_of
from sim.engine.host_helper import ask_host
from sim.engine.on_host import reaper
from sim.engine.tunnel.route import open_route
from sim.errors import RigError
from sim.stacks.saved import cluster_state, state
from sim.stacks.watchdog import WatchdogHandle, start_watchdog

if TYPE_CHECKING:
    import docker


@contextmanager
def watched_ownership(client: docker.DockerClient, stack_id: str) -> Iterator[WatchdogHandle]:
    """The watchdog starts first: taking the lock creates the stack's folder, which a kill must not leave behind.

    Its ports will be reachable from here. Raises RigError.
    """
    route = open_route(client)
    with start_watchdog(stack_id) as watchdog, ExitStack() as held:
        try:
            held.enter_context(state.ownership(stack_id))
        except (RigError, OSError):
            watchdog.release()  # nothing under that name belongs to this process
            raise
        if not cluster_state.is_kept(stack_id) and stack_id not in state.remembered():
            if address := address_of(client):
                state.engine_file(stack_id).write_text(address.url)
            if route.is_tunnelled:  # the watchdog may die with this process' container, or lose the engine too
                own = [f"{label}={value}" for label, value in state.owner_labels(stack_id).items()]
                watchdog.on_release = partial(ask_host, client, reaper.disarm, stack_id)
                ask_host(client, reaper.arm, stack_id, own)
        yield watchdog
