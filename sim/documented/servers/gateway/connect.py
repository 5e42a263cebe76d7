"""The client of one gateway pod."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.gateway.client import GatewayClient
from sim.documented.servers.live import Live
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> GatewayClient:
    return GatewayClient(server.name, stack.port(server, "http"), stack.published)


LIVE = Live(client=client, keeps_client=True)
