"""The questions about a server's use that each kind answers in its folder's ``usage.py``. It imports no driver."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from enum import StrEnum

from sim.servers.discovered.clustering import Command
from sim.servers.discovered.login import Login
from sim.servers.discovered.usage import Backlog, IdSearch, Location, SearchResult
from sim.servers.endpoint import Endpoint


@dataclass(frozen=True, slots=True)
class LogLine:
    """``stamp`` is its time as the kubelet has noted it."""

    stamp: str
    age_s: float
    text: str


@dataclass(frozen=True, slots=True, kw_only=True)
class PodAccess:
    """The ways to one pod of a server. ``command`` is None where sim may run none."""

    login: Login
    endpoint_at: Callable[[int], Endpoint]
    command: Command | None
    log: Callable[[], Sequence[LogLine]]
    """The last minutes of its container's log."""


class Waits(StrEnum):
    """What a session waits for."""

    NOTHING = "nothing"
    JOBS = "jobs"
    """It consumes a queue that outlasts it."""
    NOTIFICATIONS = "notifications"
    """It has subscribed to a channel, or consumes a queue that ends with it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClientSession:
    """An authenticated connection from ``address``. A time is None where the server does not tell it."""

    address: str
    port: int
    waits: Waits = Waits.NOTHING
    queues: tuple[str, ...] = ()
    age_s: float | None = None
    idle_s: float | None = None
    heartbeat_s: float = 0.0
    """The client notices a silent server after missing two of them."""


@dataclass(frozen=True, slots=True)
class Rejection:
    """A failed login. ``id`` stays the same when the server is asked again. ``text``: the server's words."""

    id: str
    address: str
    age_s: float
    text: str = ""


@dataclass(frozen=True, slots=True)
class Rejections:
    """``may_be_more``: the server has, or may have, rejected logins of which it does not tell the address."""

    known: Sequence[Rejection] = ()
    may_be_more: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Contents:
    """What the applications keep in a server. ``counts`` are by a noun in the singular, such as table or row."""

    counts: Mapping[str, int]
    is_complete: bool = True
    """Otherwise the counts are lower bounds."""
    filled: tuple[str, ...] = ()
    """The tables, buckets or keys that have lasting data, as ``Location`` prints them."""
    all_expires: bool = False
    queue_signs: tuple[str, ...] = ()
    """What shows that a server which is often a cache holds jobs, each as a phrase."""


@dataclass(frozen=True, slots=True, kw_only=True)
class UsageAccess:
    """They change no data, leave sim's own ledgers out, and raise Unreachable or Refused."""

    contents: Callable[[PodAccess], Contents]
    search: Callable[[Login, IdSearch], SearchResult] = lambda _login, _search: SearchResult()
    backlogs: Callable[[PodAccess], Sequence[Backlog]] | None = None
    """For a broker."""
    sessions: Callable[[PodAccess], Sequence[ClientSession]] = lambda _pod: ()
    overhear: Callable[[Login, float], Collection[str]] | None = None
    """The addresses whose commands it runs in the next so many seconds. That slows the server down."""
    watch_pushes: Callable[[Login, IdSearch], AbstractContextManager[set[Location]]] | None = None
    """After its block, the set has the locations to which the ids were added in it. That slows it down, too."""
    rejections: Callable[[PodAccess], Rejections]
    rejection_text: str
    """A regular expression for the error that a rejected client gets, and is likely to log."""
    missing_schema_text: str = ""
    """The same for a database, a table or a column that the server does not have."""
    watch_rejections: Callable[[PodAccess], AbstractContextManager[list[Rejection]]] | None = None
    """For a server that tells of them only while a setting is changed. After its block, the list has those in it."""
