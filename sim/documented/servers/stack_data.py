"""Lists the components of a running stack that hold data."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from sim.documented.servers.clients import LiveServers
from sim.documented.servers.kinds import components, kinds_in
from sim.documented.servers.live import live_of
from sim.servers.data_parts import Part, RecordedContents
from sim.topology.plan.model import ServerSpec


def parts_of(servers: LiveServers, fresh: RecordedContents, set_up: Callable[[ServerSpec], None]) -> tuple[Part, ...]:
    """All components that hold data, in the order of ``KINDS``.

    RabbitMQ comes first: services could otherwise still consume its messages and write to a database that was already
    restored.
    """
    return tuple(
        data(name, server, servers.client(server.name), fresh, partial(set_up, server))
        for kind in kinds_in(servers.connector.plan)
        if (data := live_of(kind).data)
        for name, server in components(servers.connector.plan, kind.name).items()
    )
