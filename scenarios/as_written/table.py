"""One scenario for each harmful contradiction that can be run here. ``limits/mysql-stock`` is the one for C5."""

from __future__ import annotations

from sim.scenario import Scenario

from ..declaring import in_lane
from . import acknowledgement, attachments, cluster, mysql, policies, redis

SCENARIOS: tuple[Scenario, ...] = (
    *in_lane("stock-mysql", mysql.SCENARIOS),
    *in_lane("stock-redis", (redis.SCENARIO,)),
    *in_lane("object-store", (attachments.SCENARIO,)),
    *in_lane("rabbitmq", (acknowledgement.SCENARIO,)),
    *in_lane("bare-network", policies.SCENARIOS),
    *cluster.SCENARIOS,
)
