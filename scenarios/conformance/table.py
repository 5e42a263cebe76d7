"""One scenario for each statement of sections 5 to 9 that can be verified on a running server, by kind of server."""

from __future__ import annotations

from sim.scenario import Scenario

from ..declaring import in_lane
from . import (
    alerting,
    broker,
    broker_access,
    broker_settings,
    cache,
    exporters,
    messages,
    monitoring,
    mysql,
    mysql_accounts,
    object_store,
    platform,
)

# Prometheus comes last: its first scrapes take up to one interval, during which the others run.
SCENARIOS: tuple[Scenario, ...] = (
    *in_lane("containers", platform.SCENARIOS),
    *in_lane("mysql", (*mysql.SCENARIOS, *mysql_accounts.SCENARIOS)),
    *in_lane("rabbitmq", (*broker.SCENARIOS, *broker_settings.SCENARIOS, *broker_access.SCENARIOS)),
    *in_lane("rabbitmq", messages.SCENARIOS),
    *in_lane("object-store", object_store.SCENARIOS),
    *in_lane("redis", cache.SCENARIOS),
    *in_lane("alertmanager", alerting.SCENARIOS),
    *in_lane("prometheus", (*exporters.SCENARIOS, *monitoring.SCENARIOS)),
)
