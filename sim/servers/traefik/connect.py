"""The client of Traefik."""

from __future__ import annotations

from sim.servers.connector import Connector
from sim.servers.live import Live
from sim.servers.traefik.acme import STORAGE
from sim.servers.traefik.certificate import authority_of
from sim.servers.traefik.client import TraefikServer
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> TraefikServer:
    ports = {port.name: stack.port(server, port.name) for port in server.ports}
    authority = authority_of(stack.secret(server, "certificate_secret"))
    return TraefikServer(
        server.name, server.facts["host"], ports, authority, lambda: stack.execute(server.name, ("cat", STORAGE), {})[1]
    )


LIVE = Live(client=client)
