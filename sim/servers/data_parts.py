"""The components of a stack that hold data, and what they held when it came up.

Each can store a canary, be compared with its recorded contents, and be restored.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, Generic, TypeVar

from sim.errors import RigError
from sim.servers.mysql.contents import Tables
from sim.servers.mysql.stored_objects import StoredObjects
from sim.servers.object_store.contents import Objects
from sim.servers.rabbitmq.contents import Definitions
from sim.servers.settings import Settings
from sim.topology.plan.model import ServerSpec

_Client = TypeVar("_Client")
_T = TypeVar("_T")


@dataclass(slots=True)
class RecordedContents:
    """The recorded contents, as they are stored.

    ``databases``: server → tables of its one schema. ``broker`` and ``objects`` are None where the stack has no such
    server. ``settings`` are per server; None in a file written by an earlier version of sim. ``stored_objects`` has
    the keys of ``databases``, and none in such a file.
    """

    databases: dict[str, Tables]
    broker: Definitions | None
    objects: Objects | None
    settings: dict[str, Settings] | None = None
    stored_objects: dict[str, StoredObjects] = field(default_factory=dict)
    own_servers: dict[str, RecordedContents] = field(default_factory=dict)
    """For a stack of the user's manifests, each server's."""
    other: dict[str, Any] = field(default_factory=dict)
    """Of such a server, what no field above is for. Only what JSON has."""


@dataclass
class DataPart(ABC, Generic[_Client]):
    """``kind`` is the word for it in the report of a reset; ``set_up`` repeats the set-up of its server."""

    kind: ClassVar[str]
    restart_unlocks: ClassVar[bool] = False
    """Whether a client can lock sim out of the server, and a restart undoes that."""
    name: str
    server: ServerSpec
    client: _Client
    fresh: RecordedContents
    set_up: Callable[[], None]

    @abstractmethod
    def record(self) -> None:
        """Enter what it holds now in ``fresh``."""

    @abstractmethod
    def add_canary(self, mark: str) -> bool:
        """Store a canary with that name, as a scenario would store data; False when the server rejected it."""

    @abstractmethod
    def differences(self) -> Sequence[str]:
        """Differences from the contents recorded when the stack came up."""

    @abstractmethod
    def restore(self) -> tuple[int, int]:
        """Restore the recorded contents; returns (items removed, items restored)."""

    def has_changed(self) -> bool:
        """Whether it has got data since the stack came up."""
        return bool(self.differences())

    def release(self, spared: Collection[str]) -> Sequence[str]:
        """Between two tests: end what clients hold, such as locks and consumers; returns what was held.

        Idle connections stay open, and so do all from the addresses in ``spared``.
        """
        del spared
        return ()

    def recorded(self, contents: _T | None) -> _T:
        """Raises RigError for None: to restore nothing would be to delete everything."""
        if contents is None:
            raise RigError(f"The initial contents of {self.name} were not recorded.", next_step="sim down, then sim up")
        return contents


Part = DataPart[Any]
