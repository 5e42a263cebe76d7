"""The client of any server with a ``metrics`` port."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.exporters.client import MetricsExporter
from sim.documented.servers.live import Live
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> MetricsExporter:
    """Raises KeyError when the server has no such port."""
    return MetricsExporter(server.name, stack.port(server, server.port("metrics").name))


LIVE = Live(client=client)
