"""The client of Traefik."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.traefik.acme import STORAGE
from sim.documented.servers.traefik.client import TraefikServer
from sim.servers.traefik.certificate import authority_of
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> TraefikServer:
    ports = {port.name: stack.port(server, port.name) for port in server.ports}
    authority = authority_of(stack.secret(server, "certificate_secret"))
    return TraefikServer(
        server.name, server.facts["host"], ports, authority, lambda: stack.execute(server.name, ("cat", STORAGE), {})[1]
    )


LIVE = Live(client=client)
