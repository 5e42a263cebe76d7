"""Compares a stack's configuration with what it should be: network policies, resource limits and server settings.

Policies and limits come from the plan; the expected settings were recorded when the stack came up. Differences are
reported, and restored where that is safe while the server runs.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Protocol

from sim.documented.containers.stack_network import StackNetworking
from sim.documented.servers.clients import LiveServers
from sim.documented.servers.kinds import components, kinds_in
from sim.documented.servers.live import live_of
from sim.engine.container.state import Limits
from sim.engine.host_facts import Host
from sim.errors import SimError
from sim.servers.settings import ServerSettings, Settings, changed
from sim.stacks.control import Control
from sim.stacks.reset_report import LIMITS, POLICIES, SETTINGS, Restored
from sim.topology.plan.model import Plan, ServerSpec

_MIB = 2**20
_CORES_TOLERANCE = 1e-6


class Configured(Protocol):
    """One configured item that can be compared and restored."""

    @property
    def name(self) -> str: ...
    @property
    def kind(self) -> str: ...

    def differences(self) -> Sequence[str]:
        """Describe each difference from the expected configuration, without secrets."""
        ...

    def restore(self, found: Sequence[str]) -> None:
        """Restore what :meth:`differences` found, as far as that is safe. Raises SimError when it cannot be tried."""
        ...


def reconcile(one: Configured) -> Restored:
    """Compare, restore the differences, and compare again."""
    found = tuple(one.differences())
    if not found:
        return Restored(one.name, one.kind)
    try:
        one.restore(found)
        left = tuple(one.differences())
    except SimError as error:
        left = (f"{error.what} {error.evidence}".strip(),)
    return Restored(one.name, one.kind, found, left, returned=len(found) - min(len(left), len(found)))


@dataclass(frozen=True, slots=True)
class ConfiguredPolicies:
    networking: StackNetworking
    name: str = "network"
    kind: str = POLICIES

    def differences(self) -> Sequence[str]:
        return [f"{server}: {words}" for server, words in sorted(self.networking.changed_pods().items())]

    def restore(self, found: Sequence[str]) -> None:
        del found  # all policies are applied together
        self.networking.restore()


@dataclass(frozen=True, slots=True)
class ConfiguredLimits:
    """``enforced``: whether the plan's limits were applied when the stack came up."""

    control: Control
    plan: Plan
    enforced: bool
    host: Host
    name: str = "containers"
    kind: str = LIMITS

    def differences(self) -> Sequence[str]:
        return [words for server in self.plan.servers for words in self._differences(server)]

    def _differences(self, server: ServerSpec) -> list[str]:
        state = self.control.state(server.name)
        if state.state == "missing":
            return [f"{server.name} has no container"]
        wanted, found = self._wanted(server), []
        if self._memory(state.memory_limit_bytes) != self._memory(wanted.memory_bytes):
            found.append(
                f"{server.name}: memory limit {_mib(state.memory_limit_bytes)}, should be {_mib(wanted.memory_bytes)}"
            )
        if abs(self._cores(state.cpu_limit_cores) - self._cores(wanted.cpu_cores)) > _CORES_TOLERANCE:
            found.append(f"{server.name}: CPU limit {_cpu(state.cpu_limit_cores)}, should be {_cpu(wanted.cpu_cores)}")
        return found

    def _wanted(self, server: ServerSpec) -> Limits:
        """The plan's limits; 0 means no limit, as in the engine's API."""
        limits = server.limits
        return Limits(limits.memory_bytes or 0, limits.cpu_cores or 0.0) if self.enforced else Limits(0, 0.0)

    def _memory(self, limit_bytes: int) -> int:
        """A limit equal to the machine's whole memory counts as none.

        That is how a running container's limit is removed.
        """
        return limit_bytes if limit_bytes < self.host.memory_bytes else 0

    def _cores(self, limit: float) -> float:
        return limit if limit < self.host.cpus else 0.0

    def restore(self, found: Sequence[str]) -> None:
        """Restore the limits, except on servers that already use more memory than that. The kernel would kill them."""
        del found  # the differences are computed again for each server
        for server in self.plan.servers:
            wanted = self._wanted(server)
            if self._differences(server) and (
                not wanted.memory_bytes or self.control.usage(server.name).memory_bytes < wanted.memory_bytes
            ):
                with suppress(SimError):  # the next comparison reports the remaining difference
                    self.control.limit(server.name, memory_bytes=wanted.memory_bytes, cpu_cores=wanted.cpu_cores)


def _mib(limit_bytes: int) -> str:
    return f"{limit_bytes / _MIB:g} MiB" if limit_bytes else "none"


def _cpu(cores: float) -> str:
    return f"{cores:g}" if cores else "none"


@dataclass(frozen=True, slots=True)
class ConfiguredServer:
    """Settings of one server, or of the whole RabbitMQ cluster, compared with those when the stack came up."""

    name: str
    settings: ServerSettings
    fresh: Settings
    kind: str = SETTINGS

    def differences(self) -> Sequence[str]:
        return changed(self.fresh, self.settings.read())

    def restore(self, found: Sequence[str]) -> None:
        self.settings.restore(self.fresh, found)


def settings_of(servers: LiveServers, plan: Plan) -> Mapping[str, ServerSettings]:
    """Component name → its settings. The nodes of a cluster share one entry, after those of single servers."""
    kinds = sorted((kind for kind in kinds_in(plan) if live_of(kind).settings), key=lambda kind: kind.cluster_name)
    named = {name: server.name for kind in kinds for name, server in components(plan, kind.name).items()}
    found = {name: servers.settings(server) for name, server in named.items()}
    return {name: settings for name, settings in found.items() if settings is not None}
