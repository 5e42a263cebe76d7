"""What a fix is made of: edits of objects as they are deployed, whichever files they come from."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.result import Result
from sim.servers.container import FieldPath
from sim.topology.object_id import ObjectId

OWN_NAME, OWN_SELECTOR = "<own name>", "<own selector>"
"""In an edit's value: as the object's source file has them, before an overlay adds its prefix or its labels."""


class NoPatchError(Exception):
    """Its text says what to decide, or why sim cannot write the change."""


class Verb(Enum):
    SET = auto()
    REMOVE = auto()
    APPEND = auto()
    """The value is a list of entries. A missing list is made."""
    ADD_OBJECT = auto()
    """The value is a new object, for the file and the namespace of this one."""


@dataclass(frozen=True, slots=True)
class Edit:
    """``suits_all``: it is right for the other objects that the same template renders, too."""

    known: ObjectId
    verb: Verb
    path: FieldPath
    value: Any = None
    suits_all: bool = False


@dataclass(frozen=True, slots=True)
class Change:
    """Changes with one ``title`` are one fix in the report. ``cost``: data or downtime, when it is deployed."""

    title: str
    edits: tuple[Edit, ...]
    cost: str = ""


@dataclass(frozen=True, slots=True)
class Finding:
    """A failure, and the object that it is about."""

    result: Result
    known: ObjectId
    inventory: Inventory

    @property
    def data(self) -> Mapping[str, Any]:
        return self.inventory.objects[self.known]

    @property
    def workload(self) -> Workload:
        for each in self.inventory.workloads:
            if each.id == self.known:
                return each
        raise NoPatchError(self.result.mend)

    @property
    def servers(self) -> list[Server]:
        return [each for each in self.inventory.servers if each.workload.id == self.known]

    @property
    def server(self) -> Server:
        if len(self.servers) != 1:
            raise NoPatchError(self.result.mend)
        return self.servers[0]

    def set(self, path: FieldPath, value: Any, *, suits_all: bool = False) -> Edit:
        return Edit(self.known, Verb.SET, path, value, suits_all)

    def turn_into(self, path: FieldPath, new: Mapping[str, Any]) -> Iterator[Edit]:
        """Key by key, so that the lines that are right stay."""
        old = value_at(self.data, path)
        if not old:
            yield self.set(path, dict(new))
            return
        yield from (self.set((*path, key), value) for key, value in new.items() if old.get(key) != value)
        yield from (Edit(self.known, Verb.REMOVE, (*path, key)) for key in old if key not in new)


def value_at(data: Any, path: FieldPath) -> Any:
    for part in path:
        if isinstance(data, Mapping):
            data = data.get(part)
        elif isinstance(data, list) and isinstance(part, int) and part < len(data):
            data = data[part]
        else:
            return None
    return data


def listed_at(data: Any, path: FieldPath) -> list[tuple[FieldPath, dict[str, Any]]]:
    """The mappings in a list, each with its path."""
    found = value_at(data, path)
    entries = enumerate(found) if isinstance(found, list) else ()
    return [((*path, index), each) for index, each in entries if isinstance(each, dict)]
