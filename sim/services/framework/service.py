"""The definition of a service: routes with their handlers, subscribed events, migrations, periodic tasks.

Handlers are plain functions, run in worker threads with blocking drivers; the framework owns the event loop. A handler
returns a value (encoded as JSON with the route's status) or a :class:`Reply` for another status, or raises
:class:`~sim.services.contract.problem.Problem`. Driver errors that mean a dependency is down become a 503
automatically.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import Any, Protocol, TypeAlias

import msgspec

from sim.services.contract.access import Identity
from sim.services.contract.problem import Problem
from sim.services.contract.route import Route

Row: TypeAlias = Mapping[str, Any]


class Transaction(Protocol):
    """One MySQL transaction. Leaving the ``with`` commits it, an exception rolls it back.

    Deadlocks (1213) and lock timeouts (1205) raise, and the framework runs the whole handler again, up to three times
    in all.
    """

    def execute(self, sql: str, *values: Any) -> int:
        """The number of affected rows.

        Values are bound with ``%s``, never formatted in. Raises pymysql's IntegrityError.
        """
        ...

    def row(self, sql: str, *values: Any) -> Row | None: ...
    def rows(self, sql: str, *values: Any) -> Sequence[Row]: ...

    def emit(self, event: str, payload: msgspec.Struct) -> str:
        """Write an event of the catalogue to the outbox, for publishing after the commit; returns its message id."""
        ...

    def has_service(self, key: str) -> bool:
        """Whether the platform has that service; without it, do not wait for its events."""
        ...

    def answer(self, body: Any, status: int | None = None) -> Reply:
        """Record the reply under the call's message id and return it: a repeated call gets this reply again."""
        ...


class Cache(Protocol):
    """Redis, with the service's own key prefix. Every call raises CacheGone when Redis does not answer at once."""

    def get(self, key: str) -> bytes | None: ...
    def set(self, key: str, value: bytes | str, expires_s: int) -> None: ...
    def delete(self, *keys: str) -> None: ...
    def add(self, key: str, value: bytes | str, expires_s: int) -> bool:
        """Set only if absent (SET NX)."""
        ...


class CacheGone(Exception):  # noqa: N818 - an expected state, not an error
    """Redis is down; continue without it where the contract allows."""


class Bucket(Protocol):
    """The service's own bucket.

    Raises Problem 503 when the store does not answer, 501 without a bucket (empty name).
    """

    name: str

    def put(self, key: str, body: bytes, content_type: str) -> None: ...
    def get(self, key: str) -> bytes: ...
    def size_bytes(self, key: str) -> int | None:
        """None when there is no such object."""
        ...

    def delete(self, key: str) -> None: ...
    def public_url(self, key: str) -> str: ...
    def presigned_put(self, key: str, expires_s: int) -> str: ...
    def presigned_get(self, key: str, expires_s: int) -> str: ...


@dataclass(frozen=True, slots=True)
class DeadLetter:
    """A message in a dead-letter queue, with its original queue and the reason.

    Reasons are ``rejected``, ``delivery_limit`` and ``expired``.
    """

    message_id: str
    queue: str
    reason: str
    deaths: int
    kind: str
    first_death_at_s: float
    headers: Mapping[str, Any]
    body: bytes


class Messaging(Protocol):
    """Manages the broker's topology and dead letters. Raises Problem 503 when no node answers."""

    def declare(self) -> None:
        """Declare the contract's exchanges, queues and bindings. Idempotent."""
        ...

    def depths(self) -> Mapping[str, tuple[int, int]]:
        """Queue → (messages ready, consumers)."""
        ...

    def dead_letters(self, deployment: str, limit: int) -> Sequence[DeadLetter]:
        """List dead letters without removing them: each is requeued in its old position."""
        ...

    def requeue(self, deployment: str, message_ids: Sequence[str] | None = None) -> int:
        """Move dead letters back to their original queues (None: all); returns how many.

        Each is published with a confirm before it is acknowledged.
        """
        ...


class Context(Protocol):
    """What a handler may use. Using a cache or bucket that the service did not declare is a programming error."""

    service: str
    settings: Mapping[str, str]

    def transaction(self) -> AbstractContextManager[Transaction]:
        """Raises Problem 503 when the database does not answer."""
        ...

    @property
    def cache(self) -> Cache: ...
    @property
    def bucket(self) -> Bucket: ...
    @property
    def messaging(self) -> Messaging:
        """Only for the messages-broker service."""
        ...

    def ask(
        self,
        route: Route,
        *,
        path: Mapping[str, str] | None = None,
        query: Mapping[str, str] | None = None,
        body: msgspec.Struct | None = None,
        as_: Identity | None = None,
        message_id: str | None = None,
        timeout_s: float = 3.0,
    ) -> Any:
        """Call another service's route over the broker; returns the decoded ``route.answers``.

        Raises the other service's Problem, 503 when it cannot be reached, 504 when it does not answer.
        """
        ...

    def log(self, level: str, message: str, **fields: Any) -> None:
        """Write one JSON log line, with the current trace."""
        ...

    def measure(self, name: str, value: float) -> None:
        """Export a number of the service's own on its metrics page, as ``service_measure`` with that name."""
        ...


@dataclass(frozen=True, slots=True)
class Call:
    """A request as passed to its handler: path parameters, decoded query and body, the verified caller."""

    route: Route
    path: Mapping[str, str]
    query: Any
    body: Any
    identity: Identity | None
    message_id: str
    context: Context

    @property
    def caller(self) -> Identity:
        """The authenticated caller. Raises Problem 401 without one, which only a public route can reach."""
        if self.identity is None:
            raise Problem(401, "Sign in first.")
        return self.identity


@dataclass(frozen=True, slots=True)
class Event:
    """``payload`` is decoded to the type in the event catalogue; ``published_at_s`` is Unix seconds."""

    name: str
    message_id: str
    payload: Any
    publisher: str
    published_at_s: float
    context: Context


@dataclass(frozen=True, slots=True)
class Reply:
    """A reply with a status other than the route's own, or with a Retry-After."""

    body: Any = None
    status: int = 200
    retry_after_s: float | None = None


Handler: TypeAlias = Callable[[Call], Any]
EventHandler: TypeAlias = Callable[[Event, Transaction], None]
"""Runs inside the transaction that records the event's id, so that it takes effect once."""


@dataclass(frozen=True, slots=True)
class PeriodicTask:
    """A task that runs every ``every_s`` on each replica, so it must be safe to run several times at once."""

    name: str
    every_s: float
    run: Callable[[Context], None]


@dataclass(frozen=True, slots=True)
class Service:
    """``migrations`` is the package that holds ``0001_name.sql``…, empty for a service without a database.

    ``takes_every_event``: its queue receives all events, and those without a handler are acknowledged unprocessed.
    ``prepare`` runs once after the migrations and before requests are served (initial rows, bucket content); it must be
    safe to run again, and by several replicas at once.
    """

    key: str
    routes: Sequence[Route]
    handlers: Mapping[str, Handler]
    events: Mapping[str, EventHandler] = field(default_factory=dict)
    migrations: str = ""
    takes_every_event: bool = False
    uses_cache: bool = False
    uses_bucket: bool = False
    coordinates_broker: bool = False
    periodic_tasks: Sequence[PeriodicTask] = ()
    prepare: Callable[[Context], None] | None = None
    settings: Sequence[str] = ()
    """Environment variables that this service requires in addition to the common ones."""

    def unhandled(self) -> Iterator[str]:
        """Routes without a handler and handlers without a route: a service that has any does not start."""
        names = {route.name for route in self.routes}
        yield from sorted(names ^ set(self.handlers))
