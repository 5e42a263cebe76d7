"""Builds a server's row for reports and ``sim status``."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from sim.clock import SystemClock
from sim.servers.endpoint import Endpoint
from sim.servers.listening import NO_GREETING
from sim.stacks.server_rows import ServerRow
from sim.support.waiting import poll
from sim.topology.plan.model import ServerSpec

PROBED_AT_ONCE = 8
_GREETING_DEADLINE_S = 3.0


def server_row(
    server: ServerSpec,
    state: str,
    endpoints: Callable[[], Mapping[int, Endpoint]],
    probe: Callable[[], str | None],
    ready_at_s: float | None = None,
) -> ServerRow:
    """``state`` is the container's state as the engine reports it.

    A running one is probed, and shown as ``ready`` or ``starting``. A silent one is probed again: a probe waits only
    briefly for the greeting, too briefly for a ready server on a busy machine.
    """
    ports: dict[str, int] = {}
    if state == "running":
        published = endpoints()
        ports = {p.name: published[p.number].port for p in server.ports if p.number in published}
        reason = poll(probe, SystemClock(), deadline_s=_GREETING_DEADLINE_S, satisfied=lambda r: r != NO_GREETING)
        state = "ready" if reason is None else "starting"
    return ServerRow(
        name=server.name,
        kind=server.kind,
        namespace=server.namespace,
        app=server.app,
        state=state,
        address=server.address,
        ports=ports,
        fidelity=server.image.fidelity,
        section=server.section,
        ready_at_s=ready_at_s,
    )
