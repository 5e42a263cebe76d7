"""What a kind of server does on a running stack: the ``LIVE`` that the ``connect.py`` of its folder exports."""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import dataclass
from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from sim.clock import Clock
    from sim.documented.servers.connector import Connector
    from sim.documented.servers.kind import Kind
    from sim.servers.credentials import Rotator
    from sim.servers.data_parts import DataPart
    from sim.servers.discovered.usage import IdSearch, SearchResult
    from sim.servers.protocol import Servers
    from sim.servers.settings import ServerSettings
    from sim.topology.model import Topology
    from sim.topology.plan.model import ServerSpec

EditFile = Callable[[str, str, Callable[[bytes], bytes]], None]
"""Changes a file of a stopped server: (server, path, old content → new content)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Live:
    """The functions that make clients open no connection."""

    client: Callable[[Connector, ServerSpec], object]
    keeps_client: bool = False
    """One client serves the whole stack, because it caches answers or holds connections open."""
    set_up: Callable[[Connector, ServerSpec, Topology], None] | None = None
    """Runs as soon as the server is ready."""
    before_resume: Callable[[Sequence[ServerSpec], Container[str], EditFile], None] | None = None
    """Prepares the kind's servers for a start after an outage; it also gets the names of those that have exited."""
    for_snapshot: Callable[[Connector, ServerSpec], tuple[ServerSpec, Mapping[str, str]]] | None = None
    """Returns the server as a snapshot has it, and the further secrets with which a copy of its data starts."""
    set_up_on_resume: bool = False
    """What ``set_up`` does is lost when all servers of the kind stop, so a resume repeats it."""
    wait_for_cluster: Callable[[Any, Sequence[ServerSpec], Clock], None] | None = None
    """Takes the first server's client and all servers of the kind; returns when they have formed a cluster."""
    access: Callable[[Connector, ServerSpec], object] | None = None
    """Makes the client for permission tests."""
    settings: Callable[[Connector, ServerSpec], ServerSettings] | None = None
    """The settings that a reset compares and restores."""
    data: type[DataPart[Any]] | None = None
    """The data that a reset restores."""
    search: Callable[[Connector, ServerSpec, IdSearch], SearchResult] | None = None
    """Finds a journey's ids in its data."""
    rotator: Callable[[Servers, str, str], Rotator] | None = None
    """Changes its credentials."""


def live_of(kind: Kind) -> Live:
    found: Live = import_module(f"{kind.package}.connect").LIVE
    return found
