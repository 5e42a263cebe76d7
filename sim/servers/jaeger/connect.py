"""The client of the trace store."""

from __future__ import annotations

from sim.plan.model import ServerSpec
from sim.servers.connector import Connector
from sim.servers.jaeger.client import JaegerServer


def client(stack: Connector, server: ServerSpec) -> JaegerServer:
    return JaegerServer(server.name, stack.port(server, "http"))
