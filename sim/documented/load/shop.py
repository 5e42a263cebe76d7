"""What is behind a gateway: the services that simulated shoppers can call, and the requests of the user's own."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.documented.journeys.declared import journeys_of
from sim.documented.journeys.hosts import Hosts
from sim.documented.load.journeys import Journey
from sim.load.journeys.templates import encode
from sim.load.request import JourneyRequest
from sim.servers.protocols.http_protocol import HttpGateway
from sim.support.settings import journeys as settings
from sim.topology.model import Topology
from sim.topology.plan.model import Plan

_SUCCESS = tuple(range(200, 300))
_MARK = "simvisitmark"
"""Stands for the id while a request is encoded; no encoding changes it."""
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
            if service.reached_by == "http" and (requests := _requests_of(topology, key, gateway)):
                journey = Journey(f"service-{key}", requests)
                own_journeys[journey.name] = journey
        elif not topology.gateway.keeps_contract:
            why_not[key] = f"{topology.gateway.name} does not keep the services' contract"
        else:
            services.add(key)
    return Shop(frozenset(services), why_not, own_journeys)


def _requests_of(topology: Topology, key: str, gateway: HttpGateway) -> tuple[JourneyRequest, ...]:
    """Those of its journeys that a shopper can send; without any, its base path if that answers."""
    requests: list[JourneyRequest] = []
    for one in journeys_of(topology):
        if one.service == key:
            requests += _as_a_shopper_sends(topology, one.journey)
    if requests:
        return tuple(requests)
    page = JourneyRequest(f"get {key}", "GET", f"/api/{key}", good=_SUCCESS, headers=_JSON)
    return (page,) if gateway.request(page.method, page.path, headers=_JSON).accepted else ()


def _as_a_shopper_sends(topology: Topology, journey: settings.Journey) -> list[JourneyRequest]:
    """Empty for a journey with a login, an upload or values from answers, or with a path that the gateway lacks."""
    if journey.setup or any(request.files or request.placeholders - {"id"} for request in journey.requests):
        return []
    requests = []
    for number, request in enumerate(journey.requests, 1):
        encoded = encode(request, {"id": _MARK})
        path = Hosts(topology).at_gateway(request.url, encoded.target)
        if path is None:
            return []
        is_read = request is journey.read
        verb = "read" if is_read else "write" if request is journey.write else f"step {number} of"
        given = {"Content-Type", *map(str.title, request.headers)}
        headers = {name: _template(value) for name, value in encoded.headers.items() if name in given}
        requests.append(
            JourneyRequest(
                f"{verb} {journey.name}",
                request.method,
                _template(path),
                think_s=1.0 if is_read else 0.0,
                good=_SUCCESS,
                headers=headers,
                text=_template(encoded.body.decode()),
            )
        )
    return requests


def _template(text: str) -> str:
    """For ``str.format``: the id becomes the visit's mark, and any brace stays."""
    return text.replace("{", "{{").replace("}", "}}").replace(_MARK, "{mark}")
