"""Generic routes for a service whose real routes are unknown here: every call below ``/api/<key>`` is forwarded."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from sim.services.contract.route import PUBLIC, Route

_BODILESS: Final = frozenset({"GET", "DELETE"})


class About(msgspec.Struct, frozen=True):
    """A generic stand-in's description.

    ``database`` is its schema and ``starts`` the number of starts recorded there; both are null without a database.
    """

    service: str
    detail: str
    database: str | None
    starts: int | None
    stand_in: bool = True


def routes(key: str) -> tuple[Route, ...]:
    """Public, because the gateway cannot know which calls need a token; the caller's identity is always forwarded."""
    return tuple(_route(key, method) for method in ("GET", "POST", "PUT", "PATCH", "DELETE"))


def _route(key: str, method: str) -> Route:
    takes: Any = None if method in _BODILESS else msgspec.Raw
    return Route(
        f"{key}.{method.lower()}",
        method,
        "",
        f"Handed on to {key} as it is, like every path below",
        PUBLIC,
        takes=takes,
        problems=(401, 403, 501),
        subtree=True,
    )
