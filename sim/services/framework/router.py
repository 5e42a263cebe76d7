"""Finds the route for a method and path, and decodes the query and body for its handler."""

from __future__ import annotations

import typing
from collections.abc import Mapping, Sequence
from typing import Any, Final
from urllib.parse import parse_qsl, unquote

import msgspec

from sim.services.contract.access import Identity
from sim.services.contract.problem import Problem, invalid
from sim.services.contract.route import INTERNAL, PUBLIC, SIGNED_IN, Route

LONGEST_PATH: Final = 2048


class Router:
    """The routes of one service. ``find`` returns the most specific match."""

    def __init__(self, routes: Sequence[Route]) -> None:
        self._exact: dict[str, dict[str, Route]] = {}
        self._patterns: list[Route] = []
        for route in routes:
            if route.parameters or route.subtree:
                self._patterns.append(route)
            else:
                self._exact.setdefault(route.path, {})[route.method] = route
        self._patterns.sort(key=lambda route: route.generality)
        self._bodies = {route.name: msgspec.json.Decoder(route.takes) for route in routes if route.takes is not None}
        self._lists = {route.name: _list_fields(route.query) for route in routes if route.query is not None}

    def find(self, method: str, path: str) -> tuple[Route, Mapping[str, str]]:
        """The route and its decoded path parameters. Raises Problem 404, or 405 with ``allow``."""
        allowed: set[str] = set()
        here = self._exact.get(path, {})
        if method in here:
            return here[method], {}
        allowed.update(here)
        for route in self._patterns:
            match = route.pattern.fullmatch(path)
            if match is None:
                continue
            if route.method == method:
                return route, {name: _decoded(value) for name, value in match.groupdict().items()}
            allowed.add(route.method)
        if allowed:
            raise Problem(405, f"{method} is not for this path.", allow=sorted(allowed))
        raise Problem(404, "No such path.")

    def body(self, route: Route, body: bytes) -> Any:
        """Decode the body. Raises Problem 400 for invalid JSON, 422 for JSON that does not match the route's type."""
        decoder = self._bodies.get(route.name)
        if decoder is None:
            return None
        try:
            return decoder.decode(body)
        except msgspec.ValidationError as error:
            raise _undecodable(error) from error
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
            what = "The body is not JSON." if body else "A JSON body is required."
            raise Problem(400, what) from error

    def query(self, route: Route, query: str) -> Any:
        """Decode the query, ignoring unknown parameters. Raises Problem 422."""
        if route.query is None:
            return None
        lists = self._lists[route.name]
        values: dict[str, Any] = {}
        for name, value in parse_qsl(query, keep_blank_values=True, errors="replace"):
            if name in lists:
                values.setdefault(name, []).append(value)
            else:
                values[name] = value
        try:
            return msgspec.convert(values, route.query, strict=False)
        except msgspec.ValidationError as error:
            raise _undecodable(error) from error


def check_access(route: Route, identity: Identity | None, *, from_gateway: bool) -> None:
    """Repeat the gateway's access checks. Raises Problem 401, 403, 404."""
    access = route.access
    if access == PUBLIC:
        return
    if access == INTERNAL:
        if from_gateway:
            raise Problem(404, "No such path.")
        return
    if identity is None:
        raise Problem(401, "Sign in first.")
    if access != SIGNED_IN and not identity.may(access):
        raise Problem(403, f"This takes the permission {access}.")


def _undecodable(error: msgspec.ValidationError) -> Problem:
    """Convert a decoder's ``Expected `int` >= 1 - at `$.lines[0].quantity``` to a problem that names the field."""
    reason, _, place = str(error).partition(" - at `")
    pointer = place.rstrip("`").removeprefix("$").removeprefix(".")
    return invalid(f"{pointer}: {reason}" if pointer else reason, {pointer: reason})


def _decoded(value: str) -> str:
    try:
        return unquote(value, errors="strict")
    except UnicodeDecodeError as error:
        raise Problem(400, "The path is not UTF-8.") from error


def _list_fields(query: Any) -> frozenset[str]:
    """Parameters that may be repeated: those that the Struct declares as a list or tuple."""
    found = set()
    for field in msgspec.structs.fields(query):
        kinds = (field.type, *typing.get_args(field.type))
        if any((typing.get_origin(kind) or kind) in {list, tuple, set, frozenset} for kind in kinds):
            found.add(field.encode_name)
    return frozenset(found)
