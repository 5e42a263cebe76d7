"""The ACME certificate authority: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.acme_server.plan import plan_acme_server
from sim.documented.servers.kind import MIB, Kind

ACME_SERVER = Kind(
    name="acme-server",
    package=__package__,
    plan=plan_acme_server,
    image="acme-server",
    memory_bytes=16 * MIB,
    on_request=True,
    own_software="pebble",
)
