"""A running stack as commands and tests see it, whether it has the documented platform or the user's manifests."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from typing import ClassVar

from sim.clock import Clock, SystemClock
from sim.engine.host import describe
from sim.engine.host_facts import Host
from sim.errors import BadInput
from sim.servers.data_parts import Part, RecordedContents
from sim.servers.endpoint import Probe
from sim.servers.protocol import Servers
from sim.servers.settings import ServerSettings
from sim.stacks.control import Control
from sim.stacks.log_streams import LogSource
from sim.stacks.reset_report import Reset
from sim.stacks.rows import PROBED_AT_ONCE, server_row
from sim.stacks.saved.state import Span, StackState
from sim.stacks.server_rows import ServerRow, StartupSpan
from sim.stacks.stack_engine import StackEngine
from sim.support.waiting import wait_until
from sim.topology.plan.model import Plan, ServerSpec


@dataclass(slots=True)
class LiveStack(ABC):
    """A running stack: its plan, and the engine that runs its pods."""

    saved: StackState
    engine: StackEngine
    clock: Clock = field(default_factory=SystemClock)
    keep: bool = False
    is_documented: ClassVar[bool]
    """False for a stack of the user's own manifests, which has no topology."""

    @property
    @abstractmethod
    def control(self) -> Control:
        """What faults act through."""

    @property
    @abstractmethod
    def servers(self) -> Servers:
        """The clients that scenarios use."""

    @abstractmethod
    def probe(self, server: ServerSpec) -> Probe:
        """The server's readiness probe."""

    @abstractmethod
    def reset(self) -> Reset:
        """Restore the state just after startup. Raises SimError when the reset could not be attempted at all."""

    @abstractmethod
    def data_parts(self, fresh: RecordedContents) -> Sequence[Part]:
        """Each server's data, as a reset compares it with ``fresh`` and restores it."""

    @abstractmethod
    def settings(self) -> Mapping[str, ServerSettings]:
        """Those that a reset restores."""

    @abstractmethod
    def pod_addresses(self) -> frozenset[str]:
        """The addresses from which the stack's own pods connect."""

    @abstractmethod
    def wait_for_cluster(self) -> None:
        """Wait until the servers that belong together have formed their cluster."""

    def engine_for(self, server: str, container: str) -> StackEngine:
        """The engine that reaches the named container of that server's pod; if empty, the main one. Raises BadInput."""
        if container:
            what = f"{server} is of the documented platform, where each container is a server with a name of its own."
            raise BadInput(what, next_step="name that server, as sim status lists it")
        return self.engine

    def log_sources(self, servers: Sequence[str], container: str = "") -> list[LogSource]:
        """The logs that ``sim logs`` shows for these servers. Raises BadInput."""
        return [LogSource(self.engine_for(server, container), server) for server in servers]

    @property
    def id(self) -> str:
        return self.saved.id

    @property
    def plan(self) -> Plan:
        return self.saved.plan

    @property
    def spans(self) -> tuple[Span, ...]:
        return self.saved.spans

    @property
    def secrets(self) -> Mapping[str, str]:
        return self.saved.secrets

    def logs(self, server: str) -> str:
        return self.engine.logs(server)

    def machine(self) -> Host:
        return describe(self.engine.client)

    def timeline(self) -> tuple[StartupSpan, ...]:
        return tuple(StartupSpan(s.server, s.create_s, s.start_s, s.ready_s) for s in self.spans)

    def rows(self) -> tuple[ServerRow, ...]:
        """Each server's current state: ``ready``, ``starting``, or the container's state as the engine reports it."""
        states = self.engine.states()
        with ThreadPoolExecutor(PROBED_AT_ONCE) as pool:
            return tuple(pool.map(lambda server: self.row(server, states[server.name]), self.plan.servers))

    def row(self, server: ServerSpec, state: str) -> ServerRow:
        """One server's current state. ``state`` is its container's; a running one is probed."""
        ready_s = next((span.ready_s for span in self.spans if span.server == server.name), None)
        return server_row(server, state, partial(self.engine.endpoints, server.name), self.probe(server), ready_s)

    def wait_ready(self, server: str, *, deadline_s: float | None = None) -> float:
        """After a restart, wait until the server answers its protocol again. Returns the seconds waited.

        Without ``deadline_s`` it has as long as at its first start.
        """
        spec = self.plan.server(server)
        deadline_s = spec.ready_timeout_s if deadline_s is None else deadline_s
        return wait_until(self.probe(spec), f"{server} ready again", self.clock, deadline_s=deadline_s)

    @property
    def plan_with_jobs(self) -> Plan:
        """All that has a log."""
        return self.plan
