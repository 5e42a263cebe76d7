"""The exporters of the node and of MySQL: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind

NODE_EXPORTER = Kind(
    name="node-exporter",
    package=__package__,
    has_documented_settings=True,
    image="node-exporter",
    memory_bytes=16 * MIB,
    readiness=HttpReadiness("metrics", "/"),
    workload="DaemonSet",
    on_kubernetes="overlay",
)
MYSQL_EXPORTER = Kind(
    name="mysql-exporter",
    package=__package__,
    has_documented_settings=True,
    image="mysql-exporter",
    memory_bytes=16 * MIB,
    readiness=HttpReadiness("metrics", "/"),
    on_kubernetes="overlay",
)
