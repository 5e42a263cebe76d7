"""The objects that go to one target, from one deployment or from several."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Unpack

from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.objects import Objects
from sim.manifests.target.stripping import in_target
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule
from sim.support.object_id import ObjectId


@dataclass(frozen=True)
class Applied:
    """Where ``inventories`` have the same object, that of the first counts. Ids are those in the target."""

    inventories: Sequence[Inventory]

    @cached_property
    def _sources(self) -> dict[ObjectId, tuple[Inventory, ObjectId]]:
        return {in_target(known): (each, known) for each in reversed(self.inventories) for known in each.objects}

    @cached_property
    def objects(self) -> Objects:
        return {known: inventory.objects[written] for known, (inventory, written) in self._sources.items()}

    @property
    def may_have_more(self) -> bool:
        """Whether something that sim has not read is deployed with them, such as a chart from a repository."""
        return any(each.beyond.anything or each.beyond.charts for each in self.inventories)

    def of(self, *kinds: str) -> Objects:
        return {known: data for known, data in self.objects.items() if known.kind in kinds}

    def are_together(self, known: ObjectId, other: ObjectId) -> bool:
        """Whether both are of one deployment."""
        return other in self._sources and self._sources[other][0] is self._sources[known][0]

    def failed(
        self, rule: Rule, known: ObjectId, path: FieldPath, message: str, *evidence: str, **details: Unpack[Details]
    ) -> Result:
        """A failure at that field, whose subject is named as in every other finding."""
        inventory, written = self._sources[known]
        located: Details = {"place": inventory.locate(written, *path), **details}
        return rule.failed(written, message, *evidence, **located)


def not_checked(rule: Rule, reason: NotChecked, why: str, subject: object = "") -> Result:
    return rule.unknown(subject, why, origin=Origin.SIM, not_checked=reason)
