"""The client of the alert sink."""

from __future__ import annotations

from sim.documented.servers.alert_sink.client import SinkServer
from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> SinkServer:
    return SinkServer(server.name, stack.port(server, "http"))


LIVE = Live(client=client)
