"""The fake engine's record of each server: its state, start time and limits."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

from sim.clock import Clock
from sim.errors import RigError, Unreachable
from sim.topology.plan.model import Plan, ServerSpec
from tests.memory.servers.netfilter import FakeFilters

_EXIT_CODES = {"SIGKILL": 137, "SIGTERM": 143, "SIGINT": 130}
# A paused server accepts a connection and does not answer; the client gives up after its own time-out.
_SILENCE_S = 2.0


@dataclass(slots=True)
class FakeProcess:
    """One server's main process.

    ``log``: (time, line) of its output; ``starts`` distinguishes connections made before a restart from later ones;
    ``cpu_s`` is the CPU time of its work. Started with less memory than ``needs_bytes``, it is OOM-killed.
    ``variables`` override the plan's environment; ``finished`` are the starts after which it ended by itself.
    ``files`` are what it wrote into its container.
    """

    spec: ServerSpec
    pid: int
    memory_limit_bytes: int
    cpu_limit_cores: float
    state: str = "running"
    exit_code: int | None = None
    oom_killed: bool = False
    needs_bytes: int = 2**26
    cpu_s: float = 0.0
    starts: int = 1
    restarted_at_s: list[float] = field(default_factory=list)
    ready_at_s: float = 0.0
    down_since_s: float = 0.0
    image_digest: str = ""
    disk_full: bool = False
    log: list[tuple[float, str]] = field(default_factory=list)
    variables: dict[str, str] = field(default_factory=dict)
    finished: set[int] = field(default_factory=set)
    files: dict[str, Any] = field(default_factory=dict)

    def completes(self, starts: int) -> bool:
        """Whether a request received after that start is answered: a graceful stop finishes running requests."""
        return starts in self.finished or (self.state == "running" and self.starts == starts)

    @property
    def used_bytes(self) -> int:
        """Half of what the plan allows it."""
        return (self.spec.limits.memory_bytes or 2**26) // 2


class FakeProcesses:
    """The engine's view of all servers. ``lock`` guards the state of every server."""

    def __init__(self, plan: Plan, clock: Clock, boot_s: float) -> None:
        self.clock = clock
        self.boot_s = boot_s
        self.lock = threading.RLock()
        self.filters = FakeFilters({spec.name: spec.address for spec in plan.servers})
        self.died: list[Callable[[str], None]] = []
        self.lost_power: list[Callable[[str], None]] = []
        self.came: list[Callable[[ServerSpec], None]] = []
        self.went: list[Callable[[str], None]] = []
        self._processes = {
            spec.name: FakeProcess(spec, 1000 + number, spec.limits.memory_bytes or 0, spec.limits.cpu_cores or 0.0)
            for number, spec in enumerate(plan.servers)
        }

    def has(self, server: str) -> bool:
        return server in self._processes

    def add(self, spec: ServerSpec) -> None:
        """Add a pod, which is ready after its boot time."""
        with self.lock:
            number = 1000 + len(self._processes)
            ready_at_s = self.clock.now_s() + self.boot_s
            limits = spec.limits
            self._processes[spec.name] = FakeProcess(
                spec, number, limits.memory_bytes or 0, limits.cpu_cores or 0.0, ready_at_s=ready_at_s
            )
            for tell in self.came:
                tell(spec)

    def take_away(self, server: str) -> None:
        """Remove a pod; no error when it does not exist."""
        with self.lock:
            if self._processes.pop(server, None) is not None:
                for tell in self.went:
                    tell(server)

    def __iter__(self) -> Iterator[FakeProcess]:
        return iter(tuple(self._processes.values()))

    def of_kinds(self, *kinds: str) -> tuple[FakeProcess, ...]:
        return tuple(process for process in self._processes.values() if process.spec.kind in kinds)

    def __getitem__(self, server: str) -> FakeProcess:
        """Raises KeyError for a name the plan does not have."""
        return self._processes[server]

    def write(self, server: str, line: str) -> None:
        """Append a line to the server's log."""
        self._processes[server].log.append((self.clock.now_s(), line))

    def answers(self, server: str) -> bool:
        process = self._processes[server]
        return process.state == "running" and self.clock.now_s() >= process.ready_at_s

    def require(self, server: str) -> None:
        """Raises Unreachable as a client would: at once when nothing listens, after a time-out when it is paused."""
        if self.answers(server):
            return
        process = self._processes[server]
        if process.state == "paused":
            self.clock.sleep_s(_SILENCE_S)
            if self.answers(server):
                return
            raise Unreachable(f"{server} did not answer within {_SILENCE_S:g} s.", evidence="read timed out")
        raise Unreachable(f"{server} refused the connection.", evidence=f"connection refused ({process.state})")

    def end(self, server: str, exit_code: int) -> None:
        with self.lock:
            process = self._processes[server]
            if process.state == "exited":
                raise RigError(f"{server} is not running.", next_step="start it before it can be ended")
            process.state, process.exit_code, process.down_since_s = "exited", exit_code, self.clock.now_s()
            if exit_code == 0:
                process.finished.add(process.starts)
            for tell in self.died:
                tell(server)

    def kill(self, server: str, signal: str) -> None:
        """Raises RigError for a signal whose effect is not modelled."""
        if signal not in _EXIT_CODES:
            raise RigError(f"{signal} is not modelled.", next_step=f"use one of {', '.join(_EXIT_CODES)}")
        self.end(server, _EXIT_CODES[signal])

    def cut_power(self, server: str) -> None:
        for tell in self.lost_power:
            tell(server)
        self.kill(server, "SIGKILL")

    def start(self, server: str) -> None:
        with self.lock:
            process = self._processes[server]
            if process.state == "exited":
                process.state, process.exit_code = "running", None
                process.starts += 1
                process.restarted_at_s.append(self.clock.now_s())
                process.ready_at_s = self.clock.now_s() + self.boot_s
                process.oom_killed = 0 < process.memory_limit_bytes < process.needs_bytes
                if process.oom_killed:
                    process.state, process.exit_code = "exited", 137

    def replace(self, server: str, digest: str) -> None:
        """Replace the pod's container with one of another image and start it. Its log and files are lost."""
        with self.lock:
            process = self._processes[server]
            if process.state == "running" and (process.image_digest or process.spec.image.digest) == digest:
                return
            if process.state != "exited":
                self.end(server, 0)
            process.image_digest, process.log, process.files = digest, [], {}
            self.start(server)

    def talk(self, one: str, other: str) -> bool:
        """Whether both servers answer, and packets pass between them in both directions."""
        return self.answers(one) and self.answers(other) and self.filters.connected(one, other)

    def freeze(self, server: str, *, frozen: bool) -> None:
        with self.lock:
            process = self._processes[server]
            if process.state == ("running" if frozen else "paused"):
                process.state = "paused" if frozen else "running"
                if frozen:
                    process.down_since_s = self.clock.now_s()
