"""The ping route of every service. It is answered on the event loop, so it measures the round trip only."""

from __future__ import annotations

from dataclasses import replace

import msgspec

from sim.services.contract.route import PUBLIC, Route
from sim.services.framework.service import Call, Service


class Pong(msgspec.Struct, frozen=True):
    """Who answered."""

    service: str
    pod: str


def ping_route(service_key: str) -> Route:
    return Route(f"{service_key}.ping", "GET", "/ping", "Who answers", PUBLIC, answers=Pong, light=True)


def with_ping(service: Service, pod: str) -> Service:
    route = ping_route(service.key)

    def ping(call: Call) -> Pong:
        return Pong(call.context.service, pod)

    return replace(service, routes=(*service.routes, route), handlers={**service.handlers, route.name: ping})
