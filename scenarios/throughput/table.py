"""Load tests: how much the platform can handle, and how fast it responds."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from sim.scenario import Capability, Scenario
from sim.topology.model import Topology
from sim.topology.programs import programs

from ..declaring import needing
from . import own_service
from .autoscaling_live import AUTOSCALING_LIVE
from .broker import BROKER
from .broker_delivery import BROKER_DELIVERY
from .broker_loss import broker_loss
from .capacity_model import capacity_model
from .checkouts import CHECKOUTS
from .gateway import GATEWAY
from .knee import knee
from .mysql import MYSQL
from .object_store import OBJECT_STORE
from .redis import REDIS
from .requests import REQUESTS


def _as_load_test(scenario: Scenario) -> Scenario:
    """Its results depend on the machine as well, so no other scenario may run at the same time."""
    return replace(scenario, exclusive=True, load_test=True, capabilities=(Capability.USAGE, *scenario.capabilities))


# Single servers first, then the whole platform, and the test with a fault last.
SCENARIOS: tuple[Scenario, ...] = tuple(
    _as_load_test(scenario)
    for scenario in (
        *needing((BROKER, BROKER_DELIVERY, MYSQL, OBJECT_STORE, REDIS), Capability.FAULTS),  # their controls pause them
        REQUESTS,
        *needing((CHECKOUTS, GATEWAY), Capability.FAULTS),
        knee(),
        capacity_model(),
        *needing((AUTOSCALING_LIVE,), Capability.POD_CHANGES, Capability.FAULTS),
        *needing((broker_loss(),), Capability.FAULTS),
    )
)


def added(topology: Topology, served: Mapping[str, Sequence[str]]) -> tuple[Scenario, ...]:
    """The load tests of the services that acknowledge a journey's writes, each with the services that this calls."""
    keys = (key for key in programs(topology) if key in served)
    return tuple(_as_load_test(own_service.scenario(topology, key, served[key])) for key in keys)
