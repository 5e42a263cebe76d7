"""The plain stand-in in memory, for services that the catalogue does not know."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from sim.services.catalogue import SERVICE_MODULES
from sim.services.contract.problem import Problem
from sim.services.plain.api import About, routes
from sim.topology.model import Topology
from tests.memory.servers.service.fake.model import Call, Handler


def handlers(topology: Topology, starts: Callable[[str], int]) -> Mapping[str, Handler]:
    """``starts``: service key → how often it was started."""

    def about(call: Call) -> About:
        if call.path["below"]:
            return unknown(call)
        service = topology.services[call.route.service]
        schema = topology.databases[service.database].schema_name if service.database else None
        return About(service.name, "modelled in memory", schema, starts(call.route.service) if schema else None)

    def unknown(_call: Call) -> About:
        raise Problem(501, "A plain stand-in has no such route.")

    return {
        route.name: about if route.method == "GET" else unknown
        for key in topology.services
        if key not in SERVICE_MODULES
        for route in routes(key)
    }
