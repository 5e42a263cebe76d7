"""What the platform must do for its customers, as seen through the gateway, also while servers fail."""

from __future__ import annotations

from sim.scenario import Capability

from ..declaring import in_lane, needing
from . import compensation, gateway_errors, journeys, replicas, service_trouble, shopping_journey
from .bad_messages import bad_messages
from .commit_kills import orders_killed_at_commit
from .last_items import last_items

# Scenarios that only send requests come first, then many users at once, then faults.
SCENARIOS = (
    *in_lane("shop", (*journeys.SCENARIOS, shopping_journey.SCENARIO, compensation.SCENARIO, replicas.SCENARIO)),
    last_items(),
    *needing((gateway_errors.SCENARIO,), Capability.FAULTS),
    bad_messages(),
    *needing((service_trouble.SCENARIO, orders_killed_at_commit()), Capability.FAULTS),
)
