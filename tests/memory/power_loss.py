"""A power loss in memory; see :class:`sim.stacks.power_loss.VolatileDisks`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from sim.stacks.power_loss import Canary
from tests.memory.servers.processes import FakeProcesses


@dataclass(frozen=True, slots=True)
class FakeDisks:
    processes: FakeProcesses
    servers: Sequence[str]

    def sync(self) -> None:
        """The models write nothing when they start."""

    def cut(self, now_s: Callable[[], float]) -> float:
        with self.processes.lock:
            for server in self.servers:
                self.processes.cut_power(server)
            return now_s()

    def restore(self) -> Canary:
        return Canary(synced_kept=True, unsynced_kept=False)

    def close(self) -> None:
        """The models have no disks to remove."""
