"""The InnoDB cluster's router: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, Kind
from sim.documented.servers.mysql_cluster.plan import plan_router
from sim.documented.servers.mysql_cluster.policies import router_policies
from sim.documented.servers.mysql_cluster.variables import router_variables

MYSQL_ROUTER = Kind(
    name="mysql-router",
    package=__package__,
    plan=plan_router,
    image="mysql-router",
    memory_bytes=16 * MIB,
    variables=router_variables,
    policies=router_policies,
    on_request=True,
    own_software="mysql-router",
)
