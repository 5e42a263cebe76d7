"""What is behind a gateway: the services that simulated shoppers can call, and the requests of the user's own."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.documented.load.journeys import Journey
from sim.load.request import JourneyRequest
from sim.servers.protocols.http_protocol import HttpGateway
from sim.topology.model import Topology
from sim.topology.plan.model import Plan
from sim.topology.program import ENTRY_ID, ServiceDrill

_SUCCESS = tuple(range(200, 300))
_JSON = {"Accept": "application/json"}


@dataclass(frozen=True, slots=True)
class Shop:
    """``services``: the keys of those that run and keep the contract. ``why_not``: why another cannot be called.

    ``own_journeys``, by name, call the services that do not keep it.
    """

    services: frozenset[str]
    why_not: Mapping[str, str] = field(default_factory=dict)
    own_journeys: Mapping[str, Journey] = field(default_factory=dict)

    def reason_against(self, key: str) -> str:
        return self.why_not.get(key, f"this shop has no service {key}")


def shop_of(topology: Topology, plan: Plan, gateway: HttpGateway) -> Shop:
    """The shop of a stack. A service that was started counts even while it is down: its errors are a result."""
    started = {server.app for server in plan.of_kind("service")}
    services, why_not, own_journeys = set(), {}, {}
    for key, service in topology.services.items():
        if service.name not in started:
            why_not[key] = f"{service.name} was not started"
        elif not service.keeps_contract:
            why_not[key] = f"{service.name} does not keep the services' contract"
            if service.reached_by == "http" and (requests := _requests_of(key, service.drill, gateway)):
                journey = Journey(f"service-{key}", requests)
                own_journeys[journey.name] = journey
        elif not topology.gateway.keeps_contract:
            why_not[key] = f"{topology.gateway.name} does not keep the services' contract"
        else:
            services.add(key)
    return Shop(frozenset(services), why_not, own_journeys)


def _requests_of(key: str, drill: ServiceDrill | None, gateway: HttpGateway) -> tuple[JourneyRequest, ...]:
    """The write and the read of its drill; without one, its base path if that answers."""
    if drill is None:
        page = JourneyRequest(f"get {key}", "GET", f"/api/{key}", good=_SUCCESS, headers=_JSON)
        return (page,) if gateway.request(page.method, page.path, headers=_JSON).accepted else ()
    headers = {name: _template(value) for name, value in {**_JSON, **drill.headers}.items()}
    write = JourneyRequest(
        f"write {key}",
        drill.write.method,
        _template(drill.write.path),
        good=_SUCCESS,
        headers={"Content-Type": "application/json", **headers},
        text=_template(drill.write.body),
    )
    read = JourneyRequest(f"read {key}", "GET", _template(drill.read), think_s=1.0, good=_SUCCESS, headers=headers)
    return write, read


def _template(text: str) -> str:
    """For ``str.format``: each ``${id}`` becomes the visit's mark, and any other brace stays."""
    return "{mark}".join(part.replace("{", "{{").replace("}", "}}") for part in text.split(ENTRY_ID))
