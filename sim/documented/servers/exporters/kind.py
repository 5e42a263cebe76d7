"""The exporters of the node and of MySQL: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.exporters.plan import plan_mysql_exporter, plan_node_exporter
from sim.documented.servers.kind import MIB, HttpReadiness, Kind

NODE_EXPORTER = Kind(
    name="node-exporter",
    package=__package__,
    plan=plan_node_exporter,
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
    plan=plan_mysql_exporter,
    has_documented_settings=True,
    image="mysql-exporter",
    memory_bytes=16 * MIB,
    readiness=HttpReadiness("metrics", "/"),
    on_kubernetes="overlay",
)
