"""The journeys of a topology: those of the project's settings, its services' ``drill``, and those of the contract."""

from __future__ import annotations

import tomllib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from urllib.parse import urlsplit

from sim.documented.journeys.hosts import Hosts, UnknownNameError
from sim.documented.topology.plan.order import with_dependencies
from sim.errors import BadInput
from sim.support.settings.journey_parsing import parse_journeys
from sim.support.settings.journeys import ID, SECRET, Journey, Request
from sim.support.settings.project import Project, find_project
from sim.support.settings.toml_lines import place_of_text
from sim.topology import programs
from sim.topology.model import Topology
from sim.topology.program import ENTRY_ID, ServiceDrill
from sim.topology.programs import GATEWAY_KEY

_CONTRACT_FILE = Path(__file__).with_name("contract.toml")
_WRITTEN_THROUGH = {"baskets": "orders", "deliveries": "orders", GATEWAY_KEY: "contacts"}
"""Those without a journey of their own in the contract's file, each with the one that passes it."""


@dataclass(frozen=True, slots=True)
class ServiceJourney:
    """``service`` is the key of the service, or of the user's gateway, that acknowledges its write."""

    service: str
    journey: Journey


def journeys_of(topology: Topology) -> tuple[ServiceJourney, ...]:
    """The user's journeys, and the contract's for each service that has none of those. Raises BadInput."""
    found = _users_journeys(topology)
    served = {one.service for one in found}
    for key in topology.services:
        if key not in served:
            found += _of_contract(topology, key)
    return tuple(found)


def services_under_test(topology: Topology) -> tuple[str, ...]:
    """The keys of the user's own programs, and of those that acknowledge a journey of the user's. Raises BadInput."""
    keys = {*programs.own_programs(topology), *(one.service for one in _users_journeys(topology))}
    return tuple(
        key for key, program in programs.programs(topology).items() if key in keys or not program.keeps_contract
    )


def journeys_through(topology: Topology, key: str) -> tuple[ServiceJourney, ...]:
    """The journeys that end at that service, or else those that may pass it. Raises BadInput."""
    if direct := tuple(one for one in journeys_of(topology) if one.service == key):
        return direct
    program, users = programs.programs(topology)[key], _users_journeys(topology)
    if key in _WRITTEN_THROUGH and program.keeps_contract and (found := _of_contract(topology, _WRITTEN_THROUGH[key])):
        return tuple(found)
    if key == GATEWAY_KEY:
        hosts = Hosts(topology)
        return tuple(one for one in users if hosts.destination_of(one.journey.write.url).entrance == key)
    if program.reached_by == "none":
        return tuple(users)
    calls = {name: service.depends_on for name, service in topology.services.items()}
    return tuple(one for one in users if one.service in calls and key in with_dependencies([one.service], calls))


def services_called(topology: Topology, journeys: Iterable[ServiceJourney]) -> tuple[str, ...]:
    """The keys of the services to which these send a request."""
    hosts = Hosts(topology)
    called = {hosts.destination_of(request.url).service for one in journeys for request in one.journey.requests}
    return tuple(key for key in topology.services if key in called)


def journeys_left_to_manifests(topology: Topology) -> list[str]:
    """The names of the project's journeys that are for its manifests, and name nothing in the topology."""
    used = {one.journey.name for one in _of_settings(topology, find_project())}
    return [journey.name for journey in find_project().journeys if journey.name not in used]


def _users_journeys(topology: Topology) -> list[ServiceJourney]:
    found = list(_of_settings(topology, find_project()))
    for key, service in topology.services.items():
        if service.drill:
            name = key if all(one.journey.name != key for one in found) else f"{key}.drill"
            found.append(ServiceJourney(key, _of_drill(name, service.drill, topology.gateway.name)))
    return found


def _of_settings(topology: Topology, project: Project) -> Iterator[ServiceJourney]:
    hosts = Hosts(topology)
    for journey in project.journeys:
        try:
            _require_known_names(journey, hosts)
        except UnknownNameError as error:
            if project.is_for_manifests:
                continue
            place = place_of_text(project.file, error.written) if project.file else "journeys"
            raise BadInput(f"{place}: journey {journey.name!r}: {error.what}.", next_step=error.next_step) from None
        yield ServiceJourney(hosts.destination_of(journey.write.url).service, journey)


def _require_known_names(journey: Journey, hosts: Hosts) -> None:
    for request in journey.requests:
        hosts.destination_of(request.url)
    for command in journey.commands:
        hosts.program_named(command.workload)
    for step in journey.steps:
        for placeholder in step.placeholders:
            if placeholder.startswith(SECRET):
                hosts.program_named(placeholder.removeprefix(SECRET).partition("/")[0])


def _of_drill(name: str, drill: ServiceDrill, gateway: str) -> Journey:
    headers = {"Accept": "application/json", **drill.headers}
    write = Request(
        url=f"http://{gateway}{drill.write.path}".replace(ENTRY_ID, ID),
        method=drill.write.method,
        headers={"Content-Type": "application/json", **headers},
        body=drill.write.body.replace(ENTRY_ID, ID),
    )
    read = Request(
        url=f"http://{gateway}{drill.read}".replace(ENTRY_ID, ID),
        headers=headers,
        contains=drill.processed,
        shows_by_status=not drill.processed,
    )
    return Journey(name=name, write=write, read=read)


def _of_contract(topology: Topology, key: str) -> list[ServiceJourney]:
    """Empty unless every program that it calls keeps the contract."""
    journey = _contract_journeys().get(key)
    if journey is None:
        return []
    called = {GATEWAY_KEY, *(urlsplit(request.url).path.split("/")[2] for request in journey.requests)}
    keeping = {name for name, program in programs.programs(topology).items() if program.keeps_contract}
    return [ServiceJourney(key, journey)] if called <= keeping else []


@cache
def _contract_journeys() -> dict[str, Journey]:
    written: Sequence[object] = tomllib.loads(_CONTRACT_FILE.read_text(encoding="utf-8"))["journeys"]
    return {journey.name: journey for journey in parse_journeys(written, _CONTRACT_FILE)}
