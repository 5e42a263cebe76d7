"""The drills of ``sim drill`` on a server, and for a time, that the user has chosen."""

from __future__ import annotations

from dataclasses import replace
from fnmatch import fnmatchcase

from sim.errors import BadInput
from sim.faults.table import FaultRequest
from sim.scenario import Capability, Scenario
from sim.topology.plan.model import ServerSpec

from ..declaring import needing
from ..requirements import with_requirements
from .restoring import with_restore
from .shop_drills import under_fault

_KIND_TO_CHOOSE = {
    "failover/mysql-commits": "mysql",
    "failover/mysql-power-loss": "mysql",
    "failover/database-alert": "mysql",
    "failover/shop-broker-node": "rabbitmq",
}
"""The drills that would otherwise draw a server of that kind."""
_OF_ANY_LENGTH = ("failover/mysql-commits", "failover/cache-entries", "failover/object-store-puts", "failover/shop-*")


def fault_drill(request: FaultRequest) -> Scenario:
    (drill,) = with_requirements(
        needing([with_restore(under_fault(request))], Capability.FAULTS, Capability.PACKET_FAULTS)
    )
    return drill


def kind_to_choose(drill: Scenario) -> str:
    """Raises BadInput for a drill that finds its server by itself."""
    if drill.name not in _KIND_TO_CHOOSE:
        others = ", ".join(name.partition("/")[2] for name in _KIND_TO_CHOOSE)
        raise BadInput(f"{drill.name} takes no server.", next_step=f"sim drill kill SERVER, or one of {others}")
    return _KIND_TO_CHOOSE[drill.name]


def on_server(drill: Scenario, server: ServerSpec) -> Scenario:
    return replace(drill, run=lambda context: drill.run(replace(context, chosen_server=server.name)))


def lasting(drill: Scenario, outage_s: float) -> Scenario:
    """Raises BadInput for a drill whose fault lasts until something has happened, such as an election."""
    if not any(fnmatchcase(drill.name, pattern) for pattern in _OF_ANY_LENGTH):
        raise BadInput(f"The fault of {drill.name} has its own length.", next_step="sim drill kill SERVER --for TIME")
    return replace(drill, parameters={**drill.parameters, "outage_s": outage_s})
