"""The ACME certificate authority: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind

ACME_SERVER = Kind(
    name="acme-server",
    package=__package__,
    image="acme-server",
    memory_bytes=16 * MIB,
    on_request=True,
    own_software="pebble",
)
