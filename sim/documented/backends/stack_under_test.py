"""One interface to every stack: real servers, a Compose project that is up, or servers modelled in memory."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from sim.engine.host_facts import Host
from sim.servers.protocol import Servers
from sim.stacks.control import Control
from sim.stacks.effects import Safeguard
from sim.stacks.reset_report import Reset
from sim.stacks.server_rows import ServerRow, StartupSpan
from sim.topology.plan.model import Plan

if TYPE_CHECKING:
    from sim.cluster.protocol import ClusterUnderTest


class StackUnderTest(Protocol):
    """Scenarios use ``plan``, ``servers`` and ``control``; the rest is for resets and reports."""

    @property
    def id(self) -> str: ...
    @property
    def plan(self) -> Plan: ...
    @property
    def servers(self) -> Servers: ...
    @property
    def control(self) -> Control: ...
    @property
    def secrets(self) -> Mapping[str, str]: ...
    def reset(self) -> Reset:
        """Restore the state just after startup. Raises SimError when the reset could not be attempted at all."""
        ...

    def rows(self) -> tuple[ServerRow, ...]:
        """Each server's current state."""
        ...

    def timeline(self) -> tuple[StartupSpan, ...]:
        """When each server started; empty when sim did not start them."""
        ...

    def logs(self, server: str) -> str: ...
    def machine(self) -> Host:
        """The machine and the engine on which the stack runs."""
        ...


@runtime_checkable
class Guarded(Protocol):
    """A stack that is the user's, where only some effects are allowed, and for a limited time."""

    @property
    def safeguard(self) -> Safeguard: ...


@runtime_checkable
class OnCluster(Protocol):
    """What a stack on Kubernetes has in addition."""

    @property
    def cluster(self) -> ClusterUnderTest: ...
    def follow_pods(self) -> None:
        """Bring the plan's addresses up to date: a scenario may have replaced pods."""
        ...

    def unready_servers(self) -> frozenset[str]:
        """Those whose pod was not Ready at the last :meth:`follow_pods`. Their Services do not lead to them."""
        ...
