"""The nodes of the InnoDB cluster: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.mysql.terminal import terminal
from sim.documented.servers.mysql_cluster.variables import node_variables

MYSQL_CLUSTER = Kind(
    name="mysql-cluster",
    package=__package__,
    image="mysql",
    memory_bytes=500 * MIB,
    variables=node_variables,
    terminal=terminal,
    on_request=True,
    workload="StatefulSet",
)
