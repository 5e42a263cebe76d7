"""All scenarios by name, in the order of a full run."""

from __future__ import annotations

from collections.abc import Mapping

from sim.scenario import Scenario
from sim.topology.model import Topology

from .alerts import table as alerts
from .as_written import table as as_written
from .conformance import table as conformance
from .contract import table as contract
from .corrections import with_corrections
from .durations import with_duration
from .edge import table as edge
from .effects import with_effect
from .failover import own_service
from .failover import table as failover
from .isolation import table as isolation
from .kubernetes import table as kubernetes
from .limits import table as limits
from .observability import table as observability
from .platform import table as platform
from .promises import with_promises
from .recovery import table as recovery
from .requirements import fitted, with_requirements
from .secrets import table as secrets
from .subjects import with_subject
from .throughput import table as throughput

# Scenarios that only observe come first, then those that inject faults, and load tests last.
SCENARIOS: Mapping[str, Scenario] = {
    scenario.name: with_duration(with_effect(with_promises(with_corrections(with_subject(scenario)))))
    for scenario in with_requirements(
        (
            *conformance.SCENARIOS,
            *isolation.SCENARIOS,
            *as_written.SCENARIOS,
            *contract.SCENARIOS,
            *platform.SCENARIOS,
            *edge.SCENARIOS,
            *alerts.SCENARIOS,
            *observability.SCENARIOS,
            *failover.SCENARIOS,
            *recovery.SCENARIOS,
            *secrets.SCENARIOS,
            *limits.SCENARIOS,
            *throughput.SCENARIOS,
            *kubernetes.SCENARIOS,
        )
    )
}


def scenarios_for(topology: Topology) -> Mapping[str, Scenario]:
    """All scenarios, including those of services that only this topology has or describes."""
    groups = list(dict.fromkeys(scenario.group for scenario in SCENARIOS.values()))
    found = sorted(
        (*SCENARIOS.values(), *contract.added(topology), *own_service.added(topology)),
        key=lambda scenario: groups.index(scenario.group),
    )
    return fitted({scenario.name: scenario for scenario in found}, topology)
