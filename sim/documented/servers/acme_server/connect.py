"""The client of the ACME server."""

from __future__ import annotations

from sim.documented.servers.acme_server.client import AcmeServer
from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> AcmeServer:
    return AcmeServer(
        server.name, lambda port: stack.port(server, port)(), stack.secret(server, "tls_authority_secret")
    )


LIVE = Live(client=client)
