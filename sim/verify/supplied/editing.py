"""Changes to the objects of a deployment, which leave the user's own untouched."""

from __future__ import annotations

import copy
from dataclasses import dataclass, field
from functools import reduce
from typing import Any

from sim.cluster.resources import Object
from sim.manifests.read.objects import Objects
from sim.support.object_id import ObjectId


@dataclass(slots=True)
class Edits:
    """``changed`` has the new objects, and a copy of each of the ``written`` ones that is changed."""

    written: Objects
    changed: Objects = field(default_factory=dict)

    def at(self, object_id: ObjectId, *path: str | int) -> Object:
        """The mapping at that path of the object's copy. It must be there."""
        if object_id not in self.changed:
            self.changed[object_id] = copy.deepcopy(self.written[object_id])
        body: Any = self.changed[object_id]
        found: Object = reduce(lambda value, key: value[key], path, body)
        return found

    def add(self, *objects: Object) -> None:
        for body in objects:
            metadata, group = body["metadata"], body["apiVersion"].rpartition("/")[0]
            self.changed[ObjectId(metadata.get("namespace", ""), body["kind"], metadata["name"], group)] = body
