"""What the platform must do for its customers, as seen through the gateway, also while servers fail."""

from __future__ import annotations

from sim.scenario import Capability

from ..declaring import in_lane, needing
from . import compensation, gateway_errors, journeys, replicas, service_trouble, shopping_journey
from .bad_messages import bad_messages
from .commit_kills import orders_killed_at_commit
from .last_items import last_items

_JOURNEYS = [journey for journey in journeys.SCENARIOS if "rabbitmq" not in journey.needs]
_WITH_DEAD_LETTERS = [journey for journey in journeys.SCENARIOS if "rabbitmq" in journey.needs]
"""The broker's own scenarios take messages out of the same queues, so these need the broker to themselves."""

# Scenarios that only send requests come first, then many users at once, then faults.
SCENARIOS = (
    *in_lane("shop", (*_JOURNEYS, shopping_journey.SCENARIO, compensation.SCENARIO, replicas.SCENARIO)),
    # In the same step, which spares a reset, and after all its other scenarios that use these servers.
    *in_lane("shop", (*_WITH_DEAD_LETTERS, last_items()), disrupts=("gateway", "service", "rabbitmq", "mysql")),
    *needing((gateway_errors.SCENARIO,), Capability.FAULTS),
    bad_messages(),
    *needing((service_trouble.SCENARIO, orders_killed_at_commit()), Capability.FAULTS),
)
