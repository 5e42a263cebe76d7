"""What a fix is made of: edits of objects as they are deployed, whichever files they come from."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import KW_ONLY, dataclass
from enum import Enum, auto
from typing import Any

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.result import Result
from sim.servers.discovered.container import FieldPath
from sim.support.object_id import ObjectId

OWN_NAME = "<own name>"
"""A placeholder in an edit's value: the object's name in its source file, before an overlay adds a prefix."""
OWN_SELECTOR = "<own selector>"
"""A placeholder in an edit's value: the object's selector in its source file, before an overlay adds labels."""

NO_RISK = ""
"""The ``risk`` of a change that cannot break a deployment that works today."""


class NoPatchError(Exception):
    """There is no patch for a finding. The message says what the user must decide, or why sim cannot write it."""


class Verb(Enum):
    """What an edit does at its path."""

    SET = auto()
    REMOVE = auto()
    APPEND = auto()
    """The value is a list of entries. A missing list is made."""
    ADD_OBJECT = auto()
    """The value is a new object, for the file and the namespace of this one."""


@dataclass(frozen=True, slots=True)
class Edit:
    """One change to one field of the object ``object_id``.

    ``suits_all``: it is also right for the other objects that the same template renders.
    """

    object_id: ObjectId
    verb: Verb
    path: FieldPath
    value: Any = None
    suits_all: bool = False


@dataclass(frozen=True, slots=True)
class Change:
    """The edits that fix one finding. Changes with the same ``title`` are one fix in the report."""

    title: str
    edits: tuple[Edit, ...]
    cost: str = ""
    """The data loss, downtime or manual step that deploying it takes."""
    _: KW_ONLY
    risk: str = "sim cannot tell from the manifests that it breaks nothing"
    """How it could break a deployment that works today. Unless ``NO_RISK``, only a proof puts it in the patch."""
    loses_data: bool = False
    """Its cost says that the server loses what it has now."""
    needs_manual_step: bool = False
    """Its cost says what to do once, because the API server may reject the update."""
    switched_field: str = ""
    """The field that it adds, if charts commonly have a value that switches that field on."""
    is_by_switch: bool = False
    """Such a value makes it, so the edits only say what is intended."""
    also_fixes: tuple[Result, ...] = ()
    """The measured failures that it rests on. The proof must remove them, too."""


@dataclass(frozen=True, slots=True)
class Finding:
    """A failure, and the object that it is about."""

    result: Result
    object_id: ObjectId
    inventory: Inventory
    start_failure: Result | None = None
    """The error that step 3 has measured on the same object, with its real image."""
    is_throwaway: bool = False
    """The object is in a development or test environment, beside others."""

    @property
    def data(self) -> Mapping[str, Any]:
        return self.inventory.objects[self.object_id]

    @property
    def workload(self) -> Workload:
        """The object as a workload. Raises NoPatchError if it is none."""
        for workload in self.inventory.workloads:
            if workload.id == self.object_id:
                return workload
        raise NoPatchError(self.result.fix)

    @property
    def servers(self) -> list[Server]:
        return [server for server in self.inventory.servers if server.workload.id == self.object_id]

    @property
    def server(self) -> Server:
        """The one server that the workload runs. Raises NoPatchError if it runs none, or several."""
        if len(self.servers) != 1:
            raise NoPatchError(self.result.fix)
        return self.servers[0]

    def set(self, path: FieldPath, value: Any, *, suits_all: bool = False) -> Edit:
        return Edit(self.object_id, Verb.SET, path, value, suits_all)

    def turn_into(self, path: FieldPath, new: Mapping[str, Any]) -> Iterator[Edit]:
        """Edits that turn the mapping at ``path`` into ``new``. They go key by key, so that correct lines stay."""
        old = value_at(self.data, path)
        if not old:
            yield self.set(path, dict(new))
            return
        yield from (self.set((*path, key), value) for key, value in new.items() if old.get(key) != value)
        yield from (Edit(self.object_id, Verb.REMOVE, (*path, key)) for key in old if key not in new)


def value_at(data: Any, path: FieldPath) -> Any:
    """The value at a path, or None if it is missing."""
    for part in path:
        if isinstance(data, Mapping):
            data = data.get(part)
        elif isinstance(data, list) and isinstance(part, int) and part < len(data):
            data = data[part]
        else:
            return None
    return data


def listed_at(data: Any, path: FieldPath) -> list[tuple[FieldPath, dict[str, Any]]]:
    """The mappings in the list at ``path``, each with its own path."""
    entries = value_at(data, path)
    if not isinstance(entries, list):
        return []
    return [((*path, index), entry) for index, entry in enumerate(entries) if isinstance(entry, dict)]
