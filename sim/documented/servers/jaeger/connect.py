"""The client of the trace store."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.jaeger.client import JaegerServer
from sim.documented.servers.live import Live
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> JaegerServer:
    return JaegerServer(server.name, stack.port(server, "http"))


LIVE = Live(client=client)
