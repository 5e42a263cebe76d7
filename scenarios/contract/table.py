"""The contract for each service's image, whoever built it; ``compose/CONTRACT.md`` describes it."""

from __future__ import annotations

from sim.scenario import Scenario
from sim.services.catalogue import SERVICE_MODULES
from sim.topology.model import Topology

from .checks.claims import GATEWAY
from .claims import scenario


def _of_service(key: str) -> Scenario:
    return scenario(
        key,
        f"The image of {key} meets its contract: environment, health, metrics, its own queue, users and "
        "database, dead-lettering of malformed messages, graceful shutdown.",
    )


SCENARIOS = (
    scenario(
        GATEWAY,
        "The gateway's image gets the documented environment, exposes its health and golden signals, uses its "
        "own broker user and shuts down gracefully on SIGTERM.",
    ),
    *(_of_service(key) for key in SERVICE_MODULES),
)


def added(topology: Topology) -> tuple[Scenario, ...]:
    """Contract scenarios for services that the packaged topology does not have."""
    return tuple(_of_service(key) for key in topology.services if key not in SERVICE_MODULES)
