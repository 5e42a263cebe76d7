"""The InnoDB cluster's router: its row in the table of kinds."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.mysql_cluster.variables import router_variables

MYSQL_ROUTER = Kind(
    name="mysql-router",
    package=__package__,
    probed_like="mysql",
    image="mysql-router",
    memory_bytes=16 * MIB,
    variables=router_variables,
    adds_policies=True,
    on_request=True,
    own_software="mysql-router",
)
