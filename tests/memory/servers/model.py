"""A kind of server in memory: the ``MODEL`` that the ``fake.py`` in the folder of its name exports."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from sim.clock import Clock
    from sim.documented.servers.kind import Kind
    from sim.topology.model import Topology
    from sim.topology.plan.model import ServerSpec
    from tests.memory.servers.processes import FakeProcesses
    from tests.memory.servers.scrape import Scrape


@dataclass(frozen=True, slots=True, kw_only=True)
class Model:
    client: Callable[[ServerSpec, FakeProcesses], object] | None = None
    """Kinds whose models act on each other have none, and are connected in :mod:`tests.memory.platform`."""
    metrics: Callable[[Scrape], str | None] | None = None
    """Its metrics page."""
    set_up: Callable[[Any, Topology, Mapping[str, str], Clock], None] | None = None
    """Takes its client and the stack's secrets."""
    filters_packets: bool = False
    """Its client's ``refuses(address)`` decides who reaches the ingress."""


def model_of(kind: Kind) -> Model:
    found: Model = import_module(f"{kind.package.replace('sim.documented.servers', __package__)}.fake").MODEL
    return found
