"""Undo steps of a fault as data, stored before the fault is injected.

When sim dies during a fault, its ``with`` blocks cannot heal it. The stored steps survive, so that the watchdog, the
next command or a sweep can apply them. They are separate from the fault itself, because a fault is code that runs in
one process, and another process must be able to undo it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal, Protocol

from sim.clock import SystemClock
from sim.errors import RigError, SimError
from sim.support.waiting import wait_until

Verb = Literal["start", "unpause", "limit", "shrink", "image", "network", "inside", "renew", "access"]
_FULL = 0.95
_RESTART_S = 240.0


class _ServerState(Protocol):
    @property
    def state(self) -> str: ...


class _Usage(Protocol):
    @property
    def memory_bytes(self) -> int: ...


class UndoControl(Protocol):
    """The part of :class:`sim.stacks.control.Control` that undo steps need."""

    def state(self, server: str) -> _ServerState: ...
    def start(self, server: str) -> None: ...
    def stop(self, server: str) -> None: ...
    def usage(self, server: str) -> _Usage: ...
    def ready(self, server: str) -> bool: ...
    def unpause(self, server: str) -> None: ...
    def limit(self, server: str, *, memory_bytes: int | None = None, cpu_cores: float | None = None) -> None: ...
    def replace(self, server: str, image: str) -> None: ...
    def renew(self, server: str) -> None: ...
    def restore_access(self, server: str, arguments: Sequence[str]) -> None: ...
    def in_network(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]: ...
    def execute(self, server: str, argv: Sequence[str]) -> tuple[int, str]: ...


@dataclass(frozen=True, slots=True)
class UndoStep:
    """One undo step. It is correct in whatever state it finds the server.

    ``start`` and ``unpause`` act only where needed; ``limit`` restores ``memory_bytes`` and ``cpu_cores`` (0 for
    unlimited, None for unchanged); ``image`` restores the plan's image; ``network`` runs ``argv`` with ``stdin`` in the
    pod's network namespace, ``inside`` runs ``argv`` in the server's container; ``renew`` replaces the container by one
    with the stack's own secrets, or the relay of ``sim dev`` by the workload's own; ``access`` restores the credential,
    policy or databases that ``argv`` names.
    ``shrink`` restores ``memory_bytes`` too, but restarts a server that holds more than that by now.
    """

    verb: Verb
    server: str
    argv: tuple[str, ...] = ()
    stdin: str = ""
    memory_bytes: int | None = None
    cpu_cores: float | None = None

    def apply(self, control: UndoControl) -> None:  # noqa: C901 - one case for each verb
        """Raises SimError when the step fails."""
        match self.verb:
            case "start":
                if control.state(self.server).state in {"exited", "created"}:
                    control.start(self.server)
            case "unpause":
                if control.state(self.server).state == "paused":
                    control.unpause(self.server)
            case "limit":
                control.limit(self.server, memory_bytes=self.memory_bytes, cpu_cores=self.cpu_cores)
            case "shrink":
                self._shrink(control, self.memory_bytes or 0)
            case "image":
                control.replace(self.server, "")
            case "renew":
                control.renew(self.server)
            case "access":
                control.restore_access(self.server, self.argv)
            case "network" | "inside":
                self._run(control)

    def _shrink(self, control: UndoControl, limit_bytes: int) -> None:
        """The kernel would refuse the limit, or kill the server. Members of a group are restarted one at a time."""
        running = control.state(self.server).state == "running"
        too_large = running and control.usage(self.server).memory_bytes > _FULL * limit_bytes
        if too_large:
            control.stop(self.server)
        control.limit(self.server, memory_bytes=limit_bytes)
        if too_large:
            control.start(self.server)
            wait_until(
                lambda: None if control.ready(self.server) else "its readiness probe fails",
                f"{self.server} ready again",
                SystemClock(),
                deadline_s=_RESTART_S,
                poll_s=0.5,
            )

    def _run(self, control: UndoControl) -> None:
        if self.verb == "network":
            code, output = control.in_network(self.server, self.argv, self.stdin)
        elif control.state(self.server).state == "running":
            code, output = control.execute(self.server, self.argv)
        else:
            return
        if code != 0:
            raise RigError(f"{' '.join(self.argv[:3])} for {self.server} ended with {code}.", evidence=output[-300:])


@dataclass(frozen=True, slots=True)
class ActiveFault:
    """An active fault and its undo steps. ``by_hand``: injected by hand, to stay until it is healed by hand."""

    fault: str
    targets: tuple[str, ...]
    undo_steps: tuple[UndoStep, ...]
    began_at: str
    by_hand: bool = False
    options: str = ""


def apply_all(undo_steps: Sequence[UndoStep], control: UndoControl) -> None:
    """Apply every step, even after errors; raises the first error at the end."""
    first: SimError | None = None
    for step in undo_steps:
        try:
            step.apply(control)
        except SimError as error:
            first = first or error
    if first is not None:
        raise first
