"""One scenario for each statement of sections 5 to 9 that can be verified on a running server, by kind of server."""

from __future__ import annotations

from sim.scenario import Scenario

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
    *platform.SCENARIOS,
    *mysql.SCENARIOS,
    *mysql_accounts.SCENARIOS,
    *broker.SCENARIOS,
    *broker_settings.SCENARIOS,
    *broker_access.SCENARIOS,
    *messages.SCENARIOS,
    *object_store.SCENARIOS,
    *cache.SCENARIOS,
    *alerting.SCENARIOS,
    *exporters.SCENARIOS,
    *monitoring.SCENARIOS,
)
