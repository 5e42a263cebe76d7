"""Expected access to each API route, by the contract and each role's permissions (sections 3 and 10)."""

from __future__ import annotations

import re
from collections.abc import Mapping

from sim.scenario import Evidence
from sim.services.contract.access import ROLES
from sim.services.contract.route import INTERNAL, PUBLIC, SIGNED_IN, Route
from sim.services.gateway.published import own_routes
from sim.topology.model import Topology
from sim.topology.programs import contract_services

from .access import Access, AccessQuestion, ResponseCodes

NOBODY = "nobody"
FORGERIES = ("forged", "promoted", "unsigned", "expired", "elsewhere", "imposter")
"""Signed by another key, claims changed, no signature, expired, for another audience, from another issuer."""

_PARAMETER = re.compile(r"\{([a-z_]+)\}")
_UUID = "00000000-0000-4000-8000-000000000000"
_NAMED: Mapping[str, str] = {"sku": "SIM-NO-SUCH", "tracking_code": "NOSUCHCODE"}
_BY_NAME = frozenset({"name", "site", "host", "service"})

# Responses after the authorization check: success, not found, bad request, conflict, not implemented.
_SERVED = frozenset({"200", "201", "202", "204", "400", "404", "409", "413", "415", "422", "501"})
SIGNED = ResponseCodes(_SERVED | {"403"}, frozenset({"401"}))
"""Whether the gateway accepts the caller as authenticated."""
PERMITTED = ResponseCodes(_SERVED, frozenset({"403"}))
"""Whether the caller has the permission; 401 would mean that the probe's own token was invalid."""
PUBLISHED = ResponseCodes((_SERVED - {"404"}) | {"401", "403"}, frozenset({"404", "405"}))
"""Whether the gateway publishes the route at all; 405 means that the path exists with another method."""


def routes(topology: Topology) -> tuple[Route, ...]:
    """Every route of the contract whose service the topology has, and keeps the contract."""
    return tuple(route for key in contract_services(topology) for route in own_routes(key))


def path(route: Route) -> str:
    """The path as the gateway publishes it."""
    return f"/api/{route.service}{route.path}"


def harmless(route: Route) -> str:
    """The route's path with ids that do not exist, so that an accepted request changes nothing."""

    def nothing(match: re.Match[str]) -> str:
        name = match[1]
        return _NAMED.get(name) or ("sim-none" if name in _BY_NAME else _UUID)

    return _PARAMETER.sub(nothing, path(route))


def guarded(topology: Topology) -> tuple[Route, ...]:
    """Routes that require a permission."""
    return tuple(route for route in routes(topology) if route.access not in {PUBLIC, SIGNED_IN, INTERNAL})


def closed(topology: Topology) -> tuple[Route, ...]:
    """Routes that require a token."""
    return tuple(route for route in routes(topology) if route.access not in {PUBLIC, INTERNAL})


def internal(topology: Topology) -> tuple[Route, ...]:
    return tuple(route for route in routes(topology) if route.access == INTERNAL)


def _question(who: str, route: Route, evidence: Evidence) -> AccessQuestion:
    return AccessQuestion(who, route.method, path(route), evidence.topology.gateway.name)


def expected_strangers(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    return {_question(NOBODY, route, evidence): Access.REFUSED for route in closed(evidence.topology)}


def expected_forged(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    return {
        _question(how, route, evidence): Access.REFUSED for how in FORGERIES for route in guarded(evidence.topology)
    }


def expected_roles(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    return {
        _question(role, route, evidence): Access.LET_IN if route.access in permissions else Access.REFUSED
        for role, permissions in ROLES.items()
        for route in guarded(evidence.topology)
    }


def expected_internal(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    return {
        _question(who, route, evidence): Access.REFUSED
        for who in (NOBODY, *ROLES)
        for route in internal(evidence.topology)
    }
