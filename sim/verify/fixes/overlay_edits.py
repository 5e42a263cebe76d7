"""Places a change in one overlay, as a JSON patch in its kustomization, so that the base stays as it is."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import groupby
from pathlib import Path
from typing import Any

from sim.manifests.read import kustomizations
from sim.manifests.units.finding import Unit
from sim.servers.discovered.container import FieldPath
from sim.verify.fixes.change import Edit, NoPatchError, Verb, value_at
from sim.verify.fixes.manifest_edits import ManifestPlacer, with_namespace_of
from sim.verify.fixes.source_edits import SET_ELSEWHERE, SourceEdit
from sim.verify.fixes.yaml_editor import document


def place_in_overlay(edits: Sequence[Edit], unit: Unit, read: Callable[[Path], str]) -> Iterator[SourceEdit]:
    """The edits of the kustomization that builds the objects, and a file for each new one. Raises NoPatchError."""
    placer = ManifestPlacer(unit, read)
    for object_id, group in groupby(sorted(edits, key=lambda edit: str(edit.object_id)), lambda edit: edit.object_id):
        of_object = list(group)
        manifest = unit.manifests.manifests[object_id]
        kustomization = _kustomization_in(manifest.part)
        written = placer.as_written(of_object[0])
        if written is None:
            raise NoPatchError(SET_ELSEWHERE)
        operations: list[dict[str, Any]] = []
        for edit in of_object:
            value = placer.value_without_placeholders(edit)
            if edit.verb is Verb.ADD_OBJECT:
                yield from _add_resource(kustomization, with_namespace_of(written, value), read)
            else:
                operations += _operations(edit, value, manifest.data, operations)
        if operations:
            target = {"kind": object_id.kind, "name": written["metadata"]["name"]}
            entry = {"target": target, "patch": document(operations, read(kustomization))}
            yield SourceEdit(kustomization, document=0, verb=Verb.APPEND, path=("patches",), value=[entry])


def _kustomization_in(folder: Path) -> Path:
    for name in kustomizations.NAMES:
        if (folder / name).is_file():
            return folder / name
    raise NoPatchError("it has no overlay of its own")


def _add_resource(kustomization: Path, new_object: Any, read: Callable[[Path], str]) -> Iterator[SourceEdit]:
    file = kustomization.with_name(f"{new_object['metadata']['name']}-{new_object['kind'].lower()}.yaml")
    if file.exists():
        raise NoPatchError(f"{file.name} exists already")
    text = document(new_object, read(kustomization))
    yield SourceEdit(file, document=0, verb=Verb.SET, path=(), value=text, is_whole_file=True)
    yield SourceEdit(kustomization, document=0, verb=Verb.APPEND, path=("resources",), value=[file.name])


def _operations(edit: Edit, value: Any, built: Any, earlier: Sequence[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """The edit as operations of RFC 6902, which cannot add a field below a missing one."""
    added = {operation["path"] for operation in earlier if operation["op"] == "add"}

    def exists(path: FieldPath) -> bool:
        return value_at(built, path) is not None or _pointer(path) in added

    if edit.verb is Verb.REMOVE:
        yield {"op": "remove", "path": _pointer(edit.path)}
    elif edit.verb is Verb.APPEND and exists(edit.path):
        yield from ({"op": "add", "path": f"{_pointer(edit.path)}/-", "value": entry} for entry in value)
    elif exists(edit.path):
        yield {"op": "replace", "path": _pointer(edit.path), "value": value}
    else:
        path = edit.path
        while not exists(path[:-1]):
            path, value = path[:-1], {path[-1]: value}
        yield {"op": "add", "path": _pointer(path), "value": value}


def _pointer(path: FieldPath) -> str:
    return "".join("/" + str(part).replace("~", "~0").replace("/", "~1") for part in path)
