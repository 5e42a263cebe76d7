"""The client of the ACME server, which is ready when it serves the root certificate that it generates at start-up."""

from __future__ import annotations

from collections.abc import Mapping

from sim.documented.servers.acme_server.client import AcmeServer
from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.readiness import reason_of
from sim.errors import Refused, Unreachable
from sim.servers.endpoint import PortLookup, Probe
from sim.topology.plan.model import ServerSpec


def root_probe(server: ServerSpec, endpoint: PortLookup, secrets: Mapping[str, str]) -> Probe:
    found = AcmeServer(server.name, endpoint, secrets[server.facts["tls_authority_secret"]])

    def shows_root() -> str | None:
        try:
            found.root()
        except (Refused, Unreachable) as error:
            return reason_of(error)
        return None

    return shows_root


def client(stack: Connector, server: ServerSpec) -> AcmeServer:
    return AcmeServer(
        server.name, lambda port: stack.port(server, port)(), stack.secret(server, "tls_authority_secret")
    )


LIVE = Live(probe=root_probe, client=client)
