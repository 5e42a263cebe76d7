"""What is deployed together: the objects, the place of each, and what could not be read."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cached_property
from pathlib import Path

from sim.manifests.read.objects import Objects
from sim.topology.marked_yaml import Plain
from sim.topology.object_id import ObjectId
from sim.topology.policy.fields import Field
from sim.topology.policy.files import DEPLOYED_AS_ONE, ManifestErrors
from sim.topology.problems import Mark

FieldPath = tuple[str | int, ...]
"""Keys and list indexes from an object's top, such as ``("spec", "ports", 0, "targetPort")``."""


@dataclass(frozen=True, slots=True, order=True)
class Location:
    """``file`` is absolute; lines count from one."""

    file: Path
    line: int = 1

    def relative_to(self, base: Path) -> str:
        """The file's name for people: relative to ``base`` if it is below it."""
        return str(self.file.relative_to(base) if self.file.is_relative_to(base) else self.file)


class Cause(StrEnum):
    INVALID = "invalid"
    """Not YAML, not a Kubernetes object, or past a limit of size, nesting or aliases."""
    NOT_BUILT = "not-built"
    """kustomize or helm failed."""
    DUPLICATE = "duplicate"
    """Two different objects have one name; the later one counts, as with ``kubectl apply``."""
    IGNORED = "ignored"
    """A value or a key that has no effect on what helm renders."""


@dataclass(frozen=True, slots=True)
class Unread:
    """Something that was not read, or not whole."""

    cause: Cause
    location: Location
    message: str
    next_step: str = ""


@dataclass(frozen=True, slots=True, eq=False)
class Manifest:
    """One object. ``data`` is the JSON that kubectl would send; do not change it.

    ``part`` is the kustomization's or the chart's folder, or the folder of a plain file. ``top`` gives checked access
    to the data. ``number`` counts the documents of a plain file from one.
    """

    id: ObjectId
    data: dict[str, Plain] = field(repr=False)
    part: Path
    top: Field = field(repr=False)
    origin: Callable[[FieldPath], Location] = field(repr=False)
    number: int = 1

    def locate(self, *path: str | int) -> Location:
        """Where the field is written: in a file, a patch or a template. For a missing one, where its parent is."""
        return self.origin(path)


@dataclass(frozen=True)
class ManifestSet:
    """``read`` has every object in the order of the paths, also those that a later one of the same name replaces.

    ``notes`` say what was left out on purpose. ``written_namespaces`` are the namespaces that the source files of
    kustomizations name, before kustomize renamed any. ``used`` are the files that they are built from.
    """

    paths: Sequence[Path]
    read: Sequence[Manifest]
    failures: Sequence[Unread] = ()
    notes: Sequence[str] = ()
    written_namespaces: frozenset[str] = frozenset()
    ignored: Sequence[Unread] = ()
    used: frozenset[Path] = frozenset()

    @cached_property
    def manifests(self) -> Mapping[ObjectId, Manifest]:
        """The objects that a cluster would have."""
        return {each.id: each for each in {_in_cluster(each.id): each for each in self.read}.values()}

    @cached_property
    def objects(self) -> Objects:
        return {known: each.data for known, each in self.manifests.items()}

    @cached_property
    def conflicts(self) -> Sequence[tuple[Manifest, Manifest]]:
        """Each object that differs from an earlier one of its name: the earlier, and the later."""
        alike: dict[ObjectId, Manifest] = {}
        found = []
        for each in self.read:
            earlier = alike.get(_in_cluster(each.id))
            if earlier is not None and earlier.data != each.data and not _has_generated_name(each):
                found.append((earlier, each))
            alike[_in_cluster(each.id)] = each
        return found

    @cached_property
    def unread(self) -> Sequence[Unread]:
        """Everything that keeps ``manifests`` from being all that the paths hold."""
        return [*self.failures, *(_duplicate(earlier, later) for earlier, later in self.conflicts)]

    def locate(self, known: ObjectId, *path: str | int) -> Location:
        return self.manifests[known].locate(*path)


def errors_of(found: ManifestSet, unread: Sequence[Unread]) -> ManifestErrors:
    """For a caller that cannot do without what was not read."""
    errors = ManifestErrors(found.paths[0])
    for each in unread:
        errors.add(each.location.file, Mark(each.location.line, 1), each.message)
        errors.next_step = DEPLOYED_AS_ONE if each.cause is Cause.DUPLICATE else errors.next_step or each.next_step
    return errors


def _in_cluster(known: ObjectId) -> ObjectId:
    return known if known.namespace else ObjectId(known.created_in, known.kind, known.name, known.group)


def _has_generated_name(manifest: Manifest) -> bool:
    return not manifest.top.child("metadata").child("name").given


def _duplicate(earlier: Manifest, later: Manifest) -> Unread:
    first, second = earlier.locate(), later.locate("metadata", "name")
    if first.file == second.file and earlier.part != later.part:
        where = f"that {earlier.part.name}/ builds"
    else:
        where = f"in {'/'.join(first.file.parts[-2:])}:{first.line}"
    message = f"a second {later.id}, unlike the first {where}"
    return Unread(Cause.DUPLICATE, second, message, "remove one of them, or name only what is deployed together")
