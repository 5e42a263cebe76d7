"""What faults and scenarios may do to a stack's containers, and what they can read of them.

A scenario gets :class:`Control` as ``context.control``. A backend implements the parts for which it has the capability.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import Any, NoReturn, Protocol, cast

from sim.engine.container.state import Limits, OneOffResult, ServerState, Usage
from sim.engine.host_facts import HostLoad
from sim.errors import RigError
from sim.policies.objects import Pod
from sim.servers.protocols.dump_protocol import DumpClient
from sim.stacks.capabilities import Capability
from sim.stacks.power_loss import VolatileDisks
from sim.stacks.probing.network import PodNetwork
from sim.stacks.undo import ActiveFault
from sim.topology.plan.model import FileSpec


class Inspection(Protocol):
    """Reads a stack by server name. Every backend has this."""

    def state(self, server: str) -> ServerState: ...
    def usage(self, server: str) -> Usage: ...
    def host(self) -> HostLoad | None:
        """None when the engine runs on another machine."""
        ...

    def ready(self, server: str) -> bool:
        """Whether the pod's readiness probe succeeds."""
        ...

    def execute(self, server: str, argv: Sequence[str]) -> tuple[int, str]:
        """Run a command in the server's container; returns (exit code, standard output and error)."""
        ...

    def logs(self, server: str) -> str:
        """Everything that the server wrote to standard output and error since its container was created."""
        ...

    def log_lines_since(self, server: str, since_s: float) -> Sequence[tuple[float, str]]:
        """(time, line) for each line of :meth:`logs` since then, in seconds of the scenario's clock."""
        ...

    def environment(self, server: str) -> tuple[str, ...]:
        """Names of the container's environment variables, never their values."""
        ...

    def exposed(self, server: str, values: Mapping[str, str]) -> tuple[str, ...]:
        """The names of those ``values`` that appear in the container's environment or command line."""
        ...

    def resolve(self, server: str, name: str) -> tuple[str, ...]:
        """The addresses to which ``name`` resolves inside the server's pod; empty when it does not resolve."""
        ...

    def release(self) -> None:
        """Remove what was kept for the next scenario."""
        ...


class Faults(Protocol):
    """Every caller undoes its own changes."""

    def kill(self, server: str, signal: str = "SIGKILL") -> None: ...
    def start(self, server: str) -> None: ...
    def stop(self, server: str) -> None: ...
    def pause(self, server: str) -> None: ...
    def unpause(self, server: str) -> None: ...
    def limit(self, server: str, *, memory_bytes: int | None = None, cpu_cores: float | None = None) -> None:
        """Change a running container's limits; 0 removes one, None leaves it unchanged.

        Raises RigError when the kernel refuses.
        """
        ...

    def restore_access(self, server: str, arguments: Sequence[str]) -> None:
        """Restore one of the stack's own credentials or policies; see :mod:`sim.documented.servers.restoring`."""
        ...

    def record_fault(self, fault: ActiveFault) -> None:
        """Store a fault's undo steps so that they outlive this process."""
        ...

    def clear_fault(self, fault: ActiveFault) -> None:
        """Delete the stored undo steps after the fault was healed."""
        ...


class PacketFaults(Protocol):
    def in_network(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        """Run a program in the network namespace of the server's pod, as root.

        It has the files of the image ``network-tools``; a program that is not among them, those of the engine's host.
        Returns (exit code, standard output and error). The namespace belongs to the pod: changes there survive restarts
        of the server, and can be made while it is down. Raises RigError when the namespace cannot be entered.
        """
        ...


class PodChanges(Protocol):
    def reserve_pods(self, app: str, most: int) -> tuple[str, ...]:
        """Reserve names and addresses for all pods that a Deployment may have; returns the names, running ones first.

        Network policies include these pods from now on. Raises RigError when the pod network has no free address.
        ``release_pods`` ends the reservation.
        """
        ...

    def release_pods(self, app: str) -> None:
        """Remove the reserved pods that still run, and end the reservation."""
        ...

    def add(self, server: str, variables: Mapping[str, str] | None = None) -> None:
        """Start a reserved pod. Raises RigError with the engine's error message.

        ``variables`` override the plan's environment in this pod alone, as the keys of a Secret do.
        """
        ...

    def renew(self, server: str, variables: Mapping[str, str] | None = None) -> None:
        """Replace the server's container by a new one from the plan's image; ``variables`` as for :meth:`add`."""
        ...

    def remove(self, server: str) -> None:
        """Delete a pod as Kubernetes does: SIGTERM, grace period, SIGKILL. Its address is removed too."""
        ...

    def replace(self, server: str, image: str) -> None:
        """Replace the server's container with one of ``image``; empty means the plan's image."""
        ...

    def retag_image(self, server: str) -> str:
        """Build an image with the same content as the server's but another digest; returns its reference."""
        ...


class SpareContainers(Protocol):
    def run_one_off(
        self, server: str, command: Sequence[str], limits: Limits, ready: Sequence[str], within_s: float
    ) -> OneOffResult:
        """Run the server's image in a separate container until it is ready, with another command and no network.

        The container is removed afterwards in any case; the server itself is not affected.
        """
        ...

    def spare_database(self, server: str) -> AbstractContextManager[DumpClient]:
        """An empty database server of the same image and settings, to restore into; removed at the end of the block.

        It has no network. The server itself is not affected, and need not run.
        """
        ...


@dataclass(frozen=True, slots=True)
class ContainerManifest:
    """What a manifest gives a container beside its image."""

    args: Sequence[str]
    environment: Mapping[str, str] = field(default_factory=dict)
    files: Sequence[FileSpec] = ()


class StockServer(Protocol):
    """A server without any of sim's settings. Methods raise RigError when the engine refuses."""

    def wait_until_ready(self, probe: Sequence[str]) -> OneOffResult:
        """Wait until the command succeeds or the container exits. Raises RigError if neither happens."""
        ...

    def execute(self, argv: Sequence[str], environment: Mapping[str, str] | None = None) -> tuple[int, str]: ...
    def logs(self) -> str: ...
    def crash(self) -> None:
        """Kill it with SIGKILL, and start it again on the same data directory."""
        ...


class StockServers(Protocol):
    def stock_server(self, server: str, manifest: ContainerManifest) -> AbstractContextManager[StockServer]:
        """Start the server's software with an empty data directory and no network; removed at the end of the block."""
        ...


class PowerLosses(Protocol):
    def volatile_disks(self, servers: Sequence[str]) -> VolatileDisks:
        """Restart the servers on copies of their volumes. The caller closes the disks, and then starts the servers."""
        ...


class Policies(Protocol):
    def network(self, extra_pods: Sequence[Pod] = ()) -> AbstractContextManager[PodNetwork]:
        """The stack's pods, to apply policies to and to probe, plus ``extra_pods`` for the duration of the block.

        The stack's own policies are restored when the block ends.
        """
        ...


class BareNetwork(Protocol):
    def bare_network(self, pods: Sequence[Pod]) -> AbstractContextManager[PodNetwork]:
        """A separate network with these pods and no policies; it assigns their addresses.

        Kept for the next request with the same pods.
        """
        ...


class Control(
    Inspection,
    Faults,
    PacketFaults,
    PodChanges,
    SpareContainers,
    StockServers,
    PowerLosses,
    Policies,
    BareNetwork,
    Protocol,
):
    """All parts together. On a backend that lacks one, its methods raise RigError: see :func:`without`."""


PARTS: Mapping[Capability, type] = {
    Capability.FAULTS: Faults,
    Capability.PACKET_FAULTS: PacketFaults,
    Capability.POD_CHANGES: PodChanges,
    Capability.SPARE_CONTAINERS: SpareContainers,
    Capability.STOCK_SERVERS: StockServers,
    Capability.POWER_LOSS: PowerLosses,
    Capability.POLICIES: Policies,
    Capability.BARE_NETWORK: BareNetwork,
}
_CAPABILITY_OF = {name: capability for capability, part in PARTS.items() for name in vars(part) if name[0] != "_"}


def without(control: Inspection, lacks: Mapping[Capability, str]) -> Control:
    """A whole control from one that implements only some parts. ``lacks``: the others, each with the reason."""
    return cast("Control", _Refusing(control, lacks))


@dataclass(frozen=True, slots=True)
class _Refusing:
    _control: Inspection
    _lacks: Mapping[Capability, str]

    def __getattr__(self, name: str) -> Any:
        capability = _CAPABILITY_OF.get(name)
        if capability is None or capability not in self._lacks:
            return getattr(self._control, name)

        def refuse(*_arguments: Any, **_options: Any) -> NoReturn:
            raise RigError(
                f"control.{name} cannot be used here: {self._lacks[capability]}.",
                next_step=f"give the scenario capabilities=(Capability.{capability.name},), so that it is skipped here",
            )

        return refuse
