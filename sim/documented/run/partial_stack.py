"""A stack that was started with ``--only`` has a part of its topology. Scenarios judge that part, or are left out."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from sim.scenario import Scenario
from sim.topology.model import Topology
from sim.topology.names import chosen_environment, deployment_names, server_names
from sim.topology.plan.model import Plan
from sim.topology.programs import programs


def fitted_to(scenario: Scenario, topology: Topology, plan: Plan) -> Scenario:
    """The scenario for the servers that are there, and with the names of those that are not."""
    there = scenario.among({server.kind for server in plan.servers})
    return replace(there, absent_servers=_absent(scenario, topology, plan))


def part_of(topology: Topology, plan: Plan) -> Topology:
    """The topology with only the stack's services, databases and PDBs, to check a scenario's requirements against."""
    apps = {server.app for server in plan.servers}
    services = {key: service for key, service in topology.services.items() if service.name in apps}
    databases = {key: database for key, database in topology.databases.items() if database.deployment in apps}
    budgets = tuple(budget for budget in topology.disruption_budgets if programs(topology)[budget.service].name in apps)
    return topology.model_copy(update={"services": services, "databases": databases, "disruption_budgets": budgets})


def lacking_for_all(scenario: Scenario, topology: Topology, plan: Plan) -> Iterator[str]:
    """What the stack lacks for a scenario that needs every service, or every server."""
    if scenario.all_services and (lacking := set(deployment_names(topology)) - {s.app for s in plan.servers}):
        yield f"{len(lacking)} of the services"
    if scenario.whole_stack and _not_started(topology, plan) - {server.name for server in topology.servers.values()}:
        yield "some of the documented servers"


def _absent(scenario: Scenario, topology: Topology, plan: Plan) -> tuple[str, ...]:
    if scenario.any_of_needs:
        return tuple(sorted(_not_started(topology, plan)))
    documented = {database.deployment for database in topology.databases.values() if "mysql" in scenario.needs}
    documented |= {service.name for service in topology.services.values() if "service" in scenario.needs}
    return tuple(sorted(documented - {name for server in plan.servers for name in (server.name, server.app)}))


def _not_started(topology: Topology, plan: Plan) -> set[str]:
    documented = server_names(topology, chosen_environment(topology, plan.environment))
    return set(documented) - {server.name for server in plan.servers}
