"""A power loss as drills see it, whatever runs the servers."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

from sim.errors import RigError


class NoDiskError(RigError):
    """This host, or this server, cannot have a power loss. ``what`` ends the sentence "Not drilled: …"."""


@dataclass(frozen=True, slots=True)
class Canary:
    """Of two files that were written shortly before the cut, which were there afterwards."""

    synced_kept: bool
    unsynced_kept: bool

    @property
    def proves_the_cut(self) -> bool:
        return self.synced_kept and not self.unsynced_kept

    def __str__(self) -> str:
        synced, unsynced = ("survived" if each else "was lost" for each in (self.synced_kept, self.unsynced_kept))
        return f"canary: a synced file {synced}, and an unsynced one {unsynced}"


class VolatileDisks(Protocol):
    """Servers that have been restarted on disks whose power can be cut. Raises RigError."""

    def sync(self) -> None:
        """Before the cut. What a real server wrote at its start, or for a new queue, has long been on disk."""
        ...

    def cut(self, now_s: Callable[[], float]) -> float:
        """Kills all servers at once, and drops what they have not synced. Returns when."""
        ...

    def restore(self) -> Canary:
        """Gives the servers' own volumes what the disks have kept."""
        ...

    def close(self) -> None:
        """On every way out. Servers that still run on them are killed, and their volumes are as before."""
        ...
