"""The ACME server is ready when it serves the root certificate that it generates at start-up."""

from __future__ import annotations

from collections.abc import Mapping

from sim.documented.servers.acme_server.client import AcmeServer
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


PROBE = root_probe
