"""What settings mean for a power loss and for a memory limit: the ``TUNING`` of a server's ``tuning.py``.

The same functions read the settings that the manifests show and those that the running server reports.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from sim.servers.container import Container

SettingValues = Mapping[str, str]
"""By the server's own names. One that is missing is not known."""


@dataclass(frozen=True, slots=True)
class Unsynced:
    """A setting under which writes are acknowledged before they are on disk.

    ``window`` is what a power loss may take by design; empty where there is no bound, and files may be damaged.
    """

    setting: str
    fix: str
    window: str = ""
    is_default: bool = False
    tears_its_log: bool = False
    """The unsynced end of its log may be left in a state that the server refuses to start on."""


@dataclass(frozen=True, slots=True)
class MemoryBound:
    """The server's own bound, 0 for none, and the name of its setting. ``fix`` has a place for a size in MiB."""

    setting: str
    size_bytes: int
    evicts: bool
    fix: str


@dataclass(frozen=True, slots=True)
class Tuning:
    configured: Callable[[Container], SettingValues]
    unsynced: Callable[[SettingValues], Sequence[Unsynced]]
    memory_bound: Callable[[SettingValues], MemoryBound | None] = lambda _: None
    """None if it is not known, or the server does not keep its data in memory."""


def is_off(value: str) -> bool:
    return value.lower() in {"off", "false", "no", "0"}
