"""The client of one pod of a service, or of the gateway."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.gateway.client import ServiceClient
from sim.documented.servers.live import Live
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> ServiceClient:
    return ServiceClient(server.name, stack.port(server, "http"), stack.port(server, "metrics"))


LIVE = Live(client=client)
