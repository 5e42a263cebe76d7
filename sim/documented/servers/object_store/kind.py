"""The single object store: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.object_store.variables import variables

OBJECT_STORE = Kind(
    name="object-store",
    package=__package__,
    has_documented_settings=True,
    image="object-store",
    memory_bytes=120 * MIB,
    variables=variables,
    console=("minio", "console"),
    on_kubernetes="overlay",
)
