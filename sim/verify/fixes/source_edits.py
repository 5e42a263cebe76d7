"""Finds the source of an edit: a plain file, a base, a patch, a generator's file, a template or a values file."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path
from typing import Any

from sim.manifests.read.charts import CHART_FILE
from sim.manifests.read.manifest_set import Location, Manifest
from sim.manifests.units.finding import Unit
from sim.servers.container import FieldPath
from sim.verify.fixes import templates
from sim.verify.fixes.change import OWN_NAME, OWN_SELECTOR, Edit, NoPatchError, Verb, listed_at, value_at
from sim.verify.fixes.yaml_editor import as_texts, data_of, document, edited

_BOM = "\ufeff"
_SEPARATOR = re.compile(r"^(?=---(?:\s|$))", re.MULTILINE)
_MERGE_KEYS = ("mountPath", "name", "containerPort", "port")
_ELSEWHERE = "a patch, a generator or a substitution sets that field"
_data_of = lru_cache(maxsize=256)(data_of)


@dataclass(frozen=True, slots=True)
class SourceEdit:
    """``document`` counts those of the file from 0. New objects go to its end, so that the count stays."""

    file: Path
    document: int
    verb: Verb
    path: FieldPath
    value: Any
    is_template: bool = False
    is_whole_file: bool = False

    def applied_to(self, raw: str) -> str:
        """Keeps a byte order mark and CRLF. Raises NoPatchError."""
        text = _normal(raw)
        if "\r" in text or ("\r\n" in raw and raw.count("\r\n") != raw.count("\n")):
            raise NoPatchError("its file has mixed line endings")
        if self.is_whole_file:
            text = _normal(self.value)
        elif self.verb is Verb.ADD_OBJECT:
            last = _SEPARATOR.split(text)[-1]
            if not text.endswith("\n") and _data_of(last) != _data_of(f"{last}\n"):
                raise NoPatchError("a newline after its file's last line would change that value")
            text += "\n" * (not text.endswith("\n"))
            text += "---\n" * (not text.endswith("\n---\n")) + document(self.value, text)
        else:
            parts, mask = _SEPARATOR.split(text), templates.masked if self.is_template else str
            parts[self.document] = edited(parts[self.document], self.verb, self.path, self.value, mask)
            text = "".join(parts)
        return _BOM * raw.startswith(_BOM) + (text.replace("\n", "\r\n") if "\r\n" in raw else text)


def _normal(raw: str) -> str:
    return raw.removeprefix(_BOM).replace("\r\n", "\n")


@dataclass(frozen=True, slots=True)
class Placer:
    """``read`` gives a file's text, and refuses one that the patch cannot name."""

    unit: Unit
    read: Callable[[Path], str]
    release: str

    def place(self, edit: Edit) -> SourceEdit:
        """Raises NoPatchError."""
        manifest = self.unit.manifests.manifests[edit.known]
        location = manifest.locate(*edit.path or ("metadata", "name"))
        if (manifest.part / CHART_FILE).is_file() and "templates" in location.file.parts:
            return self._in_chart(edit, manifest, location)
        number, text = self._document(location)
        above, written = _object_in(_data_of(text), edit)
        if written is None:
            return self._in_generated(edit, manifest)
        edit = replace(edit, value=self._with_own(edit, manifest))
        if edit.verb is Verb.ADD_OBJECT:
            namespace = value_at(written, ("metadata", "namespace"))
            metadata = edit.value["metadata"] | ({"namespace": namespace} if namespace else {})
            return SourceEdit(location.file, 0, edit.verb, (), edit.value | {"metadata": metadata})
        path, built = _as_written(manifest.data, written, edit.path), as_texts(value_at(manifest.data, edit.path))
        if built is not None and not isinstance(built, dict) and value_at(written, path) != built:
            is_merged = edit.verb is Verb.APPEND and all(isinstance(each, dict) for each in edit.value)
            if not is_merged:
                raise NoPatchError(_ELSEWHERE)
        return SourceEdit(location.file, number, edit.verb, (*above, *path), edit.value)

    def _document(self, location: Location) -> tuple[int, str]:
        if location.file.suffix == ".json":
            raise NoPatchError("sim does not edit JSON")
        lines = 0
        for number, text in enumerate(_SEPARATOR.split(_normal(self.read(location.file)))):
            lines += text.count("\n") + (bool(text) and not text.endswith("\n"))
            if location.line <= lines:
                return number, text
        raise NoPatchError(_ELSEWHERE)

    def _with_own(self, edit: Edit, manifest: Manifest) -> Any:
        if not uses_own(edit):
            return edit.value
        _, written = _object_in(_data_of(self._document(manifest.locate("metadata", "name"))[1]), edit)
        name, selector = value_at(written, ("metadata", "name")), value_at(written, ("spec", "selector"))
        if not name or "$" in name or (OWN_SELECTOR in str(edit.value) and not selector):
            raise NoPatchError(_ELSEWHERE)
        return with_own(edit.value, name, selector)

    def _in_generated(self, edit: Edit, manifest: Manifest) -> SourceEdit:
        """A file that a ``configMapGenerator`` reads."""
        old, own = value_at(manifest.data, edit.path), self.unit.manifests
        if edit.known.kind == "ConfigMap" and edit.verb is Verb.SET:
            named = [each for each in own.used | own.entries if each.name == edit.path[-1] and each.is_file()]
            if len(files := [each for each in named if self.read(each) == old]) == 1:
                return SourceEdit(files[0], 0, edit.verb, (), edit.value, is_whole_file=True)
        raise NoPatchError(_ELSEWHERE)

    def _in_chart(self, edit: Edit, manifest: Manifest, location: Location) -> SourceEdit:
        if uses_own(edit) or self.release in str(edit.value):
            raise NoPatchError("its names and labels come from a template")
        number, text = self._document(location)
        files = [manifest.part / "values.yaml", *(each.resolve() for each in self.unit.values)]
        values = {file: _data_of(_normal(self.read(file))) for file in files if file.is_file()}
        merged = _merged(values.values())
        if behind := templates.value_behind(text, edit.path, merged, edit.known.name):
            top, below = behind
            given = value_at(merged, (*top, *below))
            if not values or given not in (None, as_texts(value_at(manifest.data, edit.path))):
                raise NoPatchError("a template computes that field")
            having = [file for file, own in values.items() if value_at(own, top) is not None]
            return SourceEdit((having or list(values))[-1], 0, edit.verb, (*top, *below), edit.value)
        others = (each for each in self.unit.manifests.read if each.id.kind == edit.known.kind and each is not manifest)
        if not edit.suits_all and any(each.locate() == manifest.locate() for each in others):
            raise NoPatchError("its template renders other objects, too")
        path = _as_written(manifest.data, _data_of(templates.masked(text)), edit.path, by_position=True)
        return SourceEdit(location.file, number, edit.verb, path, edit.value, is_template=True)


def uses_own(edit: Edit) -> bool:
    return OWN_NAME in str(edit.value) or OWN_SELECTOR in str(edit.value)


def with_own(value: Any, name: str, selector: Any) -> Any:
    if isinstance(value, dict):
        return {key: with_own(each, name, selector) for key, each in value.items()}
    if isinstance(value, list):
        return [with_own(each, name, selector) for each in value]
    if value == OWN_SELECTOR:
        return selector
    return value.replace(OWN_NAME, name) if isinstance(value, str) else value


def _merged(values: Iterable[Any]) -> Any:
    found: Any = None
    for each in (each for each in values if each is not None):
        if isinstance(found, dict) and isinstance(each, dict):
            found = {key: _merged([found.get(key), each.get(key)]) for key in found | each}
        else:
            found = each
    return found


def _object_in(data: Any, edit: Edit) -> tuple[FieldPath, Any]:
    """The document itself, or its member if it is a List."""
    if value_at(data, ("kind",)) == edit.known.kind:
        return (), data
    for path, each in listed_at(data, ("items",)):
        if (each.get("kind"), value_at(each, ("metadata", "name"))) == (edit.known.kind, edit.known.name):
            return path, each
    return (), None


def _as_written(built: Any, written: Any, path: FieldPath, *, by_position: bool = False) -> FieldPath:
    """A patch has its list entries in another order. In a template their names may be computed."""
    found: list[str | int] = []
    for part in path:
        built, own = value_at(built, (part,)), part
        key = next((key for key in _MERGE_KEYS if key in built), None) if isinstance(built, dict) else None
        if isinstance(part, int) and key:
            same = [at[0] for at, each in listed_at(written, ()) if each.get(key) == as_texts(built[key])]
            if not same and not (by_position and "xxxx" in str(value_at(written, (part, key)))):
                raise NoPatchError(_ELSEWHERE)
            own = part if part in same or not same else same[0]
        written = value_at(written, (own,))
        found.append(own)
    return tuple(found)
