"""Types of the in-memory shop: its services' stored data, a request to a handler, and the bugs tests can turn on."""

from __future__ import annotations

import random
import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any

import msgspec

from sim.services.contract.access import Identity
from sim.services.contract.events import EVENT_BY_NAME
from sim.services.contract.problem import Problem
from sim.services.contract.route import Route

# Simulated time has an arbitrary origin; the shop's calendar starts at this date.
_EPOCH = datetime(2026, 1, 1, tzinfo=UTC)


@dataclass(slots=True)
class InjectedBugs:
    """Each switch turns on one bug that a check must detect. With all off, the shop fulfils its contract."""

    oversells: bool = False
    loses_outbox_when_killed: bool = False
    no_deduplication: bool = False  # handles repeated events again
    skips_compensation: bool = False  # a cancelled order does not release its stock
    accepts_invalid_tokens: bool = False  # accepts invalid access tokens
    no_authorisation: bool = False  # authentication without authorisation
    no_authentication: bool = False  # no authentication
    publishes_internal: bool = False  # the gateway serves internal routes
    exposes_others_orders: bool = False  # customers can read the orders of others
    plain_errors: bool = False  # text instead of problem documents
    accepts_revoked_tokens: bool = False  # accepts revoked access tokens
    reuses_refresh_tokens: bool = False  # accepts a used refresh token
    crashes_on_bad_message: bool = False  # an undecodable message crashes the consumer
    drops_bad_messages: bool = False  # undecodable messages are dropped, not dead-lettered
    sends_no_replies: bool = False  # sends no replies over RabbitMQ
    no_size_limit: bool = False  # no limit for request bodies
    no_rate_limit: bool = False  # no rate limit
    no_circuit_breaker: bool = False  # no circuit breaker
    requires_redis: bool = False  # requests fail without Redis
    no_trace_ids: bool = False  # logs have no trace ids
    one_replica_works: bool = False  # one pod gets all requests
    withholds: set[str] = field(default_factory=set)
    """Names of metrics that no pod offers."""
    health_status: dict[str, int] = field(default_factory=dict)
    """Kind of health check → the status that it returns."""
    wrong_status: dict[str, int] = field(default_factory=dict)
    """Route name → the status that replaces its own error status."""
    loses_event: set[str] = field(default_factory=set)
    """Names of events that are never delivered."""


@dataclass(frozen=True, slots=True)
class EventInTransit:
    """An event in an outbox or in a subscriber's queue; published from ``due_s`` on, while its publisher runs."""

    message_id: str
    event: str
    payload: Any
    due_s: float
    trace_id: str


@dataclass(slots=True)
class ServiceData:
    """The committed data of one service. ``rows``: table name → its rows.

    ``outbox`` has the events that it has not published yet, ``waiting`` those in its queue, ``handled_ids`` the ids of
    those it handled. ``answered``: idempotency id → the response that a repeated request gets again.
    """

    rows: dict[str, dict[str, Any]] = field(default_factory=dict)
    outbox: list[EventInTransit] = field(default_factory=list)
    waiting: list[EventInTransit] = field(default_factory=list)
    handled_ids: set[str] = field(default_factory=set)
    answered: dict[str, tuple[int, bytes]] = field(default_factory=dict)

    def table(self, name: str) -> dict[str, Any]:
        return self.rows.setdefault(name, {})


@dataclass(frozen=True, slots=True)
class Call:
    """A request as its handler receives it."""

    route: Route
    path: Mapping[str, str]
    query: Any
    body: Any
    identity: Identity | None
    shop: PlatformData
    trace_id: str

    @property
    def caller(self) -> Identity:
        if self.identity is None:
            raise Problem(401, "Sign in first.")
        return self.identity

    def rows(self, table: str) -> dict[str, Any]:
        """A table of the called service."""
        return self.shop.books[self.route.service].table(table)

    def emit(self, event: str, payload: msgspec.Struct) -> None:
        self.shop.emit(self.route.service, event, payload, self.trace_id)


Handler = Callable[[Call], Any]
EventHandler = Callable[["PlatformData", Any, str], None]
"""A service's handler of one event: (platform data, payload, trace id)."""


def _there(_service: str, _trace_id: str) -> None:
    """The default: every service is available."""


@dataclass(slots=True)
class PlatformData:
    """The committed data of all services (``books``, by service key), with the clock and the random generator."""

    now_s: Callable[[], float]
    rng: random.Random
    books: dict[str, ServiceData]
    switches: InjectedBugs = field(default_factory=InjectedBugs)
    has_service: Callable[[str], bool] = lambda _: True
    ask: Callable[[str, str], None] = _there
    """A call from one service to another, with a trace id.

    Raises Problem 503 when the called service is unavailable.
    """
    publish_s: tuple[float, float] = (0.002, 0.012)
    """Shortest and longest time between a commit and its events' publication."""

    def emit(self, service: str, event: str, payload: msgspec.Struct, trace_id: str) -> None:
        known = EVENT_BY_NAME[event]
        if known.publisher != service:
            raise ValueError(f"{service} does not publish {event}")
        due_s = self.now_s() + self.rng.uniform(*self.publish_s)
        self.books[service].outbox.append(EventInTransit(self.new_id(), event, payload, due_s, trace_id))

    def new_id(self) -> str:
        return str(uuid.UUID(int=self.rng.getrandbits(128), version=4))

    def calendar(self, ahead_s: float = 0.0) -> datetime:
        return _EPOCH + timedelta(seconds=self.now_s() + ahead_s)

    def stamp(self, ahead_s: float = 0.0) -> str:
        """ISO 8601, UTC."""
        return self.calendar(ahead_s).isoformat().replace("+00:00", "Z")


def page(items: list[Any], limit: int, after: str | None) -> tuple[tuple[Any, ...], str | None]:
    """One page of a list, and the cursor of the next page; the cursor is a position."""
    begin = int(after or 0)
    end = begin + limit
    return tuple(items[begin:end]), str(end) if end < len(items) else None
