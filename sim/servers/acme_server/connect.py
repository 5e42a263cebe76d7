"""The client of the ACME server."""

from __future__ import annotations

from sim.servers.acme_server.client import AcmeServer
from sim.servers.acme_server.readiness import root_probe
from sim.servers.connector import Connector
from sim.servers.live import Live
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> AcmeServer:
    return AcmeServer(
        server.name, lambda port: stack.port(server, port)(), stack.secret(server, "tls_authority_secret")
    )


LIVE = Live(probe=root_probe, client=client)
