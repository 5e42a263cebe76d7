"""A running stack of real servers, and how a command finds and opens one. :mod:`.lifecycle` starts new ones."""

from __future__ import annotations

from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, ClassVar

from sim.documented.containers.data.configured import settings_of
from sim.documented.containers.data.resetting import Resetter, record_contents
from sim.documented.containers.pod.pods import PodEngine
from sim.documented.servers.clients import LiveServers
from sim.documented.servers.kinds import KINDS, kinds_in
from sim.documented.servers.live import live_of
from sim.documented.servers.readiness import ready_probe
from sim.documented.servers.stack_data import parts_of
from sim.errors import RigError
from sim.servers.data_parts import Part, RecordedContents
from sim.servers.endpoint import Probe
from sim.servers.settings import ServerSettings
from sim.stacks.inventory import is_stopped, refuse_stopped
from sim.stacks.live_stack import LiveStack
from sim.stacks.reset_report import Reset
from sim.stacks.saved import active_faults, cluster_state, state
from sim.stacks.saved.state import StackState
from sim.stacks.stack_containers import PodSettings
from sim.stacks.sweeping import orphans, stacks_present, sweep
from sim.stacks.undo import ActiveFault
from sim.topology.load import parse_topology
from sim.topology.plan.model import ServerSpec

if TYPE_CHECKING:
    import docker

CLIENTS = ("gateway", "service")
"""The kinds that write to the others."""


@dataclass(slots=True)
class DocumentedStack(LiveStack):
    """A running stack of a topology, with a typed client for each of its servers."""

    engine: PodEngine
    _servers: LiveServers = field(init=False)
    is_documented: ClassVar[bool] = True

    def __post_init__(self) -> None:
        self._servers = LiveServers(
            self.plan,
            self.engine.endpoint,
            self.saved.secrets,
            self.engine.execute,
            self.engine.stream,
            local_socket=self.engine.local_socket,
        )

    @property
    def servers(self) -> LiveServers:
        return self._servers

    @property
    def control(self) -> PodEngine:
        return self.engine

    def probe(self, server: ServerSpec) -> Probe:
        """The server's readiness probe, by its own protocol."""
        return ready_probe(server, partial(self.engine.endpoint, server.name), self.saved.secrets, self.engine.execute)

    def reset(self) -> Reset:
        """Restores the state just after startup. Raises SimError when the reset could not be attempted at all."""
        return self._resetter(compare_policies=True).run()

    def close_circuits(self) -> None:
        """After a fault, a gateway asks a service again only now and then. Raises SimError if it does not answer."""
        self._resetter(compare_policies=False).close_circuits()

    def _resetter(self, *, compare_policies: bool) -> Resetter:
        return Resetter(
            self.id,
            self.plan,
            self.engine,
            self.servers,
            self.clock,
            self.probe,
            self.data_parts,
            self.settings(),
            enforce_limits=self.saved.enforce_limits,
            compare_policies=compare_policies,
        )

    def data_parts(self, fresh: RecordedContents) -> Sequence[Part]:
        """Returns the servers that hold data, each able to restore its part of ``fresh``."""
        return parts_of(self.servers, fresh, self.set_up)

    def settings(self) -> Mapping[str, ServerSettings]:
        """Returns, by server, the settings that a reset restores."""
        return settings_of(self.servers, self.plan)

    def pod_addresses(self) -> frozenset[str]:
        return frozenset(pod.address for pod in self.plan.pods)

    def record_contents(self) -> RecordedContents:
        """Reads what the servers hold now."""
        return record_contents(self.servers, self.plan, self.set_up)

    def set_up(self, server: ServerSpec) -> None:
        """Runs the set-up of the server's kind, such as creating buckets. The server must be ready."""
        if set_up := live_of(KINDS[server.kind]).set_up:
            set_up(self.servers.connector, server, parse_topology(self.saved.topology, "the stack's topology"))

    def wait_for_cluster(self, kinds: Container[str] = KINDS) -> None:
        """Waits until the servers of each clustered kind among ``kinds`` have formed their cluster."""
        for kind in kinds_in(self.plan):
            if kind.name not in kinds:
                continue
            if wait := live_of(kind).wait_for_cluster:
                nodes = self.plan.of_kind(kind.name)
                wait(self.servers.client(nodes[0].name), nodes, self.clock)


def heal_orphaned_faults(client: docker.DockerClient, stack_id: str) -> tuple[ActiveFault, ...]:
    """Heals the faults that a dead sim process left on a kept stack; faults injected by hand stay.

    The caller holds the stack's lock. Those of a stopped stack are healed when it is resumed.
    """
    if not _has_orphaned_faults(stack_id) or is_stopped(client, stack_id):
        return ()
    return active_faults.heal(stack_id, open_stack(client, stack_id).engine, active_faults.is_orphaned)


def open_and_heal_stack(client: docker.DockerClient, stack_id: str) -> DocumentedStack:
    """Opens an existing stack after healing faults that a dead sim process left.

    Raises BadInput when there is no such stack, and RigError when it is stopped.
    """
    refuse_stopped(client, stack_id)
    heal_if_unowned(client, stack_id)
    return open_stack(client, stack_id)


def heal_if_unowned(client: docker.DockerClient, stack_id: str) -> tuple[ActiveFault, ...]:
    """Heals and returns the faults that a dead sim process left, unless another process uses the stack."""
    if not _has_orphaned_faults(stack_id) or state.owner_alive(stack_id):
        return ()
    with state.ownership(stack_id):
        return heal_orphaned_faults(client, stack_id)


def _has_orphaned_faults(stack_id: str) -> bool:
    return any(active_faults.is_orphaned(fault) for fault in active_faults.load(stack_id))


def open_stack(client: docker.DockerClient, stack_id: str) -> DocumentedStack:
    """Opens an existing stack. Raises BadInput when it has no saved state."""
    saved = state.load(stack_id)
    return DocumentedStack(saved, PodEngine(client, saved.plan, pod_settings(saved)))


def pod_settings(saved: StackState) -> PodSettings:
    """The stack's settings that its pods need beside the plan."""
    return PodSettings(saved.id, saved.secrets, saved.enforce_limits, saved.enforce_policies)


def find_or_reclaim_stack(client: docker.DockerClient, stack_id: str) -> StackState | None:
    """Returns the kept stack of that name, or None when the name is free.

    Remains of a dead sim process under that name are removed first. Raises RigError when another process, or another
    user of the engine, owns the stack.
    """
    saved = state.load(stack_id) if stack_id in state.remembered() else None
    if saved is not None and saved.kept:
        return saved
    cluster_state.require_no_cluster(stack_id)
    if saved is None:
        if stack_id not in stacks_present(client):
            return None
        if stack_id not in orphans(client):
            raise RigError(
                f"This engine has a stack {stack_id} that belongs to another user, machine or state folder.",
                next_step="another --stack name",
            )
    with state.ownership(stack_id):
        sweep(client, stack_id)
    return None
