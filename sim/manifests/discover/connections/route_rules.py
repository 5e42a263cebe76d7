"""A rule of an Ingress or an HTTPRoute, without its controller's spelling: which requests it takes, and what it does.

The checks of ``sim verify`` and the proxy of ``sim up`` both follow these rules.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from fnmatch import fnmatchcase
from urllib.parse import parse_qsl

from sim.support.object_id import ObjectId


class PathMatch(StrEnum):
    EXACT = "exact"
    PREFIX = "prefix"
    """By whole segments: ``/api`` takes ``/api/users``, and not ``/apiary``."""
    PATTERN = "pattern"
    """A regular expression for the path's beginning."""
    WHOLE_PATTERN = "whole pattern"


@dataclass(frozen=True, slots=True, kw_only=True)
class Visit:
    """A visitor's request, as far as a rule looks at it."""

    host: str
    path: str
    method: str = "GET"
    query: str = ""
    headers: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Condition:
    """A header or a query parameter that must match ``pattern`` as a whole."""

    name: str
    pattern: str

    def is_met_by(self, value: str | None) -> bool:
        return value is not None and _match(f"(?:{self.pattern})$", value) is not None


@dataclass(frozen=True, slots=True)
class Rewrite:
    """Replaces a path that begins like ``pattern``. In ``target``, ``$1`` is the pattern's first group."""

    pattern: str
    target: str

    def applied_to(self, path: str) -> str | None:
        """Returns None if the pattern does not match."""
        match = _match(self.pattern, path) or _match(self.pattern, f"{path}/")
        if match is None:
            return None
        groups = dict(enumerate(match.groups(""), 1))
        return re.sub(r"\$(\d)", lambda reference: groups.get(int(reference[1]), ""), self.target)


@dataclass(frozen=True, slots=True, kw_only=True)
class Backend:
    """``port`` is the number or the name of a port of the Service."""

    namespace: str
    service: str
    port: int | str
    weight: int = 1
    speaks_tls: bool = False
    obstacle: str = ""
    """Why the checks cannot request it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HeaderChanges:
    replaced: Mapping[str, str] = field(default_factory=dict)
    added: Mapping[str, str] = field(default_factory=dict)
    removed: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Redirect:
    """Its path is the visitor's, after the rule's rewrites. An empty ``host`` is the visitor's, too."""

    status: int
    scheme: str = ""
    host: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class RouteRule:
    """``host`` may have a wildcard, and is empty for any host. ``written_at``: its field in ``source``."""

    source: ObjectId
    written_at: tuple[str | int, ...]
    host: str
    path: str
    match: PathMatch
    method: str = ""
    headers: tuple[Condition, ...] = ()
    query: tuple[Condition, ...] = ()
    is_fallback: bool = False
    """It gets only the requests that no other rule takes."""

    backends: tuple[Backend, ...] = ()
    redirect: Redirect | None = None
    app_root: str = ""
    """Where a visitor of ``/`` is sent."""
    rewrites: tuple[Rewrite, ...] = ()
    upstream_host: str = ""
    request_headers: HeaderChanges = field(default_factory=HeaderChanges)
    response_headers: HeaderChanges = field(default_factory=HeaderChanges)
    is_https: bool = False
    """Whether its visitors come with TLS."""
    is_sticky: bool = False
    """A cookie keeps each visitor with one pod."""

    obstacle: str = ""
    """Why sim cannot tell which request its backends get."""
    ignored: tuple[str, ...] = ()
    """The annotations, filters and fields that sim does not follow."""

    @property
    def has_conditions(self) -> bool:
        """Whether a plain GET of its path passes it by."""
        return self.method not in {"", "GET"} or bool(self.headers or self.query)

    def serves(self, host: str) -> bool:
        return fnmatchcase(host, self.host or "*")

    def takes(self, visit: Visit) -> bool:
        if not self.serves(visit.host) or not self._takes_path(visit.path) or self.method not in {"", visit.method}:
            return False
        headers = {name.lower(): value for name, value in visit.headers.items()}
        query = dict(reversed(parse_qsl(visit.query, keep_blank_values=True)))  # the first of a name counts
        has_headers = all(wanted.is_met_by(headers.get(wanted.name.lower())) for wanted in self.headers)
        return has_headers and all(wanted.is_met_by(query.get(wanted.name)) for wanted in self.query)

    def _takes_path(self, path: str) -> bool:
        if self.match is PathMatch.EXACT:
            return path == self.path
        if self.match is PathMatch.PREFIX:
            return f"{path}/".startswith(f"{self.path.rstrip('/')}/")
        return _match(self.path if self.match is PathMatch.PATTERN else f"(?:{self.path})$", path) is not None

    def rewritten(self, path: str) -> str | None:
        """Returns what becomes of a path; None if a rewrite does not match it."""
        for rewrite in self.rewrites:
            if (changed := rewrite.applied_to(path)) is None:
                return None
            path = f"/{changed.lstrip('/')}"
        return path


def rule_for(visit: Visit, rules: Iterable[RouteRule]) -> RouteRule | None:
    """Returns the most specific of the rules that take the request, and of equal ones the first."""
    return max((rule for rule in rules if rule.takes(visit)), key=_precedence, default=None)


def _precedence(rule: RouteRule) -> tuple[int, ...]:
    """That of the Gateway API. The Ingress API says less, and nothing else."""
    by_host = bool(rule.host), not rule.is_fallback, "*" not in rule.host, len(rule.host)
    by_path = rule.match is PathMatch.EXACT, len(rule.path)
    return *by_host, *by_path, bool(rule.method), len(rule.headers), len(rule.query)


def _match(pattern: str, text: str) -> re.Match[str] | None:
    """A pattern that Python cannot read matches nothing."""
    try:
        return re.match(pattern, text)
    except re.error:
        return None
