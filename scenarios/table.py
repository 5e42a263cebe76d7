"""All scenarios by name, in the order of a full run."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from sim.documented.journeys.declared import journeys_of, journeys_through, services_called, services_under_test
from sim.faults.table import FaultRequest
from sim.scenario import Scenario
from sim.topology.model import Topology
from sim.topology.programs import programs

from .alerts import table as alerts
from .as_written import table as as_written
from .calls import on_stand_ins, with_users_services
from .conformance import table as conformance
from .contract import table as contract
from .corrections import with_corrections
from .durations import with_duration
from .edge import table as edge
from .effects import with_effect
from .failover import own_service as service_failover
from .failover import table as failover
from .failover.chosen import fault_drill
from .isolation import own_service as service_isolation
from .isolation import table as isolation
from .kubernetes import table as kubernetes
from .limits import table as limits
from .observability import table as observability
from .platform import table as platform
from .promises import with_promises
from .recovery import table as recovery
from .requirements import with_its_servers, with_requirements
from .secrets import table as secrets
from .subjects import with_subject
from .throughput import table as throughput

# Scenarios that only observe come first, then those that inject faults, and load tests last.
SCENARIOS: Mapping[str, Scenario] = {
    scenario.name: with_duration(with_effect(with_promises(with_corrections(with_subject(on_stand_ins(scenario))))))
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
    """All scenarios, with those of the user's services and journeys. Raises BadInput for a wrong journey."""
    under_test = services_under_test(topology)
    passing = {key: journeys_through(topology, key) for key in under_test}
    called = {key: services_called(topology, journeys) for key, journeys in passing.items() if journeys}
    served = {one.service for one in journeys_of(topology)}.intersection(under_test)
    return _table(topology, under_test, called, served)


def possible_scenarios(topology: Topology) -> Mapping[str, Scenario]:
    """Every scenario that a run of this topology may have had, whatever its images and its project's settings were."""
    keys = tuple(programs(topology))
    any_fault = fault_drill(FaultRequest("kill", ()))  # its judge is the same for each
    return {**_table(topology, keys, dict.fromkeys(keys, ()), keys), any_fault.name: any_fault}


def _table(
    topology: Topology, under_test: Sequence[str], called: Mapping[str, Sequence[str]], served: Collection[str]
) -> Mapping[str, Scenario]:
    """``called``: for each that has a journey, the services that this calls.

    ``served``: the services that acknowledge a journey's writes themselves.
    """
    found = [
        *SCENARIOS.values(),
        *contract.added(topology),
        *throughput.added(topology, {key: called[key] for key in served}),
    ]
    for key in under_test:
        found.append(service_isolation.scenario(topology, key, called.get(key, ())))
        found.append(service_failover.scenario(topology, key, called.get(key)))
    groups = list(dict.fromkeys(scenario.group for scenario in SCENARIOS.values()))
    found.sort(key=lambda scenario: groups.index(scenario.group))
    return {
        scenario.name: with_users_services(with_its_servers(scenario, topology), topology, called) for scenario in found
    }
