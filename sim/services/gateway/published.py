"""Every service's routes, read from their ``api`` modules.

These are pure data: no service code or driver is imported.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from importlib import import_module

from sim.services.catalogue import SERVICE_MODULES
from sim.services.contract.route import Route
from sim.services.framework.ping import ping_route
from sim.services.plain import api as plain


def published_routes(services: Iterable[str]) -> Mapping[str, tuple[Route, ...]]:
    """Service key → its routes, including ping. A service that is not in the catalogue gets the generic routes."""
    return {key: (*own_routes(key), ping_route(key)) for key in services}


def own_routes(key: str) -> tuple[Route, ...]:
    module = SERVICE_MODULES.get(key)
    return plain.routes(key) if module is None else tuple(import_module(f"{module}.api").ROUTES)
