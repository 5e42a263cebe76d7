"""How each URL, Ingress route and guessed path has answered before any fault."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from sim.checks.timed import Timed
from sim.not_checked import NotChecked
from sim.verify.events import operations as ops
from sim.verify.events.common import HttpOutcome
from sim.verify.events.event import Event


class RouteSource(StrEnum):
    URL = "url"
    INGRESS = "ingress"
    GUESS = "guess"
    """The root, a probe's path, or the target of a load."""


@dataclass(frozen=True, kw_only=True)
class Reply(HttpOutcome):
    host: str
    pod: str = ""
    """Empty if the request went through the Service."""


@dataclass(frozen=True, kw_only=True)
class RouteChecked(Event, Timed):
    """A route to a workload. OK if it was requested; UNSURE if it could not be; FAILED if it leads nowhere."""

    op = ops.ROUTE_CHECKED

    source: RouteSource
    name: str
    """Its host and path, as they are written."""
    service: str = ""
    ingress: str = ""
    """The Ingress or the HTTPRoute."""
    field: tuple[str | int, ...] = ()
    """That of its rule in the ``ingress``."""
    is_prefix: bool = False
    has_path_below: bool = False
    """A path that it forwards is served, or a journey uses one."""
    speaks_http: bool = True
    """Its port has answered some request with a status."""
    replies: tuple[Reply, ...] = ()
    """The last of its Service, and of each pod alone."""
    other_hosts: tuple[Reply, ...] = ()
    log: str = ""
    message: str = ""
    """Why it was not requested."""
    not_checked: NotChecked | None = None
    """With that message: why this does not count."""
    fix: str = ""
    """Only if the manifests are known to keep it from leading anywhere."""

    @property
    def kind(self) -> str:
        """Ingress or HTTPRoute."""
        return self.ingress.partition(" ")[0] or "Ingress"
