"""Which services a scenario calls, and what follows from that where some of them are the user's.

A scenario is skipped for a service that it calls and that does not keep the contract. One that tests only the
services' own code is in the main job where it calls an image of the user's, and otherwise only in a full run.
"""

from __future__ import annotations

import fnmatch
from collections.abc import Collection, Iterable
from dataclasses import replace

from sim.not_checked import NotChecked
from sim.scenario import Scenario
from sim.topology.model import Topology
from sim.topology.programs import GATEWAY_KEY, own_programs, programs
from sim.topology.requirements import Requirement

_CALL_NO_ROUTE = (
    "conformance/*",
    "isolation/*edges*",
    "isolation/gateway-and-services",
    "isolation/own-database-only",
    "isolation/broker-ports",
    "isolation/into-the-gateway",
    "isolation/scraping",
    "isolation/*-under-policies",
    "isolation/mutations-*",
    "failover/drain-budget",
    "secrets/environment",
    "secrets/sync",
)
"""These need the pods of the gateway and the services, and send them no request."""
_OF_ONE_SERVICE = ("isolation/service-*", "failover/service-*", "throughput/service-*")
"""These send the journeys of a service, whatever its routes are."""
_CALL_EVERY_SERVICE = (
    "platform/replicas",
    "platform/*messages*",
    "platform/gateway-errors",
    "platform/service-trouble",
    "throughput/requests",
)
"""Any other calls the services that it requires."""
_ALSO_CALL_THE_OTHERS = ("isolation/tokens-*", "isolation/routes-internal")
"""These go through all further services that keep the contract."""

_OF_THE_STAND_INS = ("contract/*", "platform/*", "limits/services", "throughput/capacity-model")
"""These test the stand-ins' own code or costs. Any other that calls them tests a promise of the platform."""
_DONE_BY_JOURNEYS = ("throughput/checkouts", "failover/shop-*")
"""These load and drill the services through the contract's routes, as a service's journeys do through its own."""

_OF_THE_SERVICES_CODE = (
    "contract/*",
    "platform/*",
    *_ALSO_CALL_THE_OTHERS,
    "isolation/customers",
    "edge/client-address",
    "observability/tracing-order",
    "failover/shop-broker-node",
)
_TOO_LONG_FOR_THE_MAIN_JOB = ("platform/bad-messages", "platform/service-trouble", "platform/orders-killed-at-commit")


def on_stand_ins(scenario: Scenario) -> Scenario:
    """Takes it out of the main job if it would test only sim's own services there."""
    return replace(scenario, essential=False) if matches(scenario.name, _OF_THE_SERVICES_CODE) else scenario


def with_users_services(scenario: Scenario, topology: Topology, with_journey: Collection[str]) -> Scenario:
    """``with_journey``: the keys of the user's programs whose writes are counted by a journey."""
    called = _called(scenario, topology)
    unmet = [
        _unmet_contract(scenario, topology, key, has_journey=key in with_journey)
        for key, program in programs(topology).items()
        if key in called and not program.keeps_contract
    ]
    scenario = replace(scenario, requires=(*scenario.requires, *unmet))
    if not matches(scenario.name, _OF_THE_SERVICES_CODE):
        return scenario
    if matches(scenario.name, _ALSO_CALL_THE_OTHERS):
        called |= topology.services.keys()
    tests_users_code = any(key in called and program.keeps_contract for key, program in own_programs(topology).items())
    return replace(scenario, essential=tests_users_code and scenario.name not in _TOO_LONG_FOR_THE_MAIN_JOB)


def _called(scenario: Scenario, topology: Topology) -> set[str]:
    """The keys of the programs whose routes of the contract it cannot do without."""
    if matches(scenario.name, (*_CALL_NO_ROUTE, *_OF_ONE_SERVICE)):
        return set()
    called = {GATEWAY_KEY} & set(scenario.needs)
    if "service" not in scenario.needs:
        return called
    if matches(scenario.name, _CALL_EVERY_SERVICE):
        return called | topology.services.keys()
    required = {requirement.key for requirement in scenario.requires}
    return called | {key for key in topology.services if f"services.{key}" in required}


def _unmet_contract(scenario: Scenario, topology: Topology, key: str, *, has_journey: bool) -> Requirement:
    program = programs(topology)[key]
    not_checked = None
    if matches(scenario.name, _OF_THE_STAND_INS):
        not_checked = NotChecked.STAND_IN_REPLACED
    elif has_journey and matches(scenario.name, _DONE_BY_JOURNEYS):
        not_checked = NotChecked.OTHER_ROUTES
    return Requirement(
        f"the services' contract at {program.name} (transport: {program.reached_by})",
        lambda _: False,
        not_checked=not_checked,
        remedy="implement the contract there (sim docs contract)",
    )


def matches(name: str, patterns: Iterable[str]) -> bool:
    return any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)
