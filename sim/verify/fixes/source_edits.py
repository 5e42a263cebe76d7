"""An edit of one of the user's files, and how an object's fields are found in its source."""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any

from sim.manifests.read.manifest_set import Location
from sim.servers.discovered.container import FieldPath
from sim.support.object_id import ObjectId
from sim.verify.fixes import templates
from sim.verify.fixes.change import OWN_NAME, OWN_SELECTOR, Edit, NoPatchError, Verb, listed_at, value_at
from sim.verify.fixes.yaml_editor import as_texts, data_of, document, edited

_BOM = "\ufeff"
_SEPARATOR = re.compile(r"^(?=---(?:\s|$))", re.MULTILINE)
_MERGE_KEYS = ("mountPath", "name", "containerPort", "port")
_MASKED_ACTION = "xxxx"
"""What ``templates.masked`` leaves of even the shortest action."""
SET_ELSEWHERE = "a patch, a generator or a substitution sets that field"
cached_data_of = lru_cache(maxsize=256)(data_of)


@dataclass(frozen=True, slots=True)
class SourceEdit:
    """An edit of one of the user's files.

    ``document`` is the index of a YAML document in the file. New objects go to the end, so that the indexes stay.
    """

    file: Path
    document: int
    verb: Verb
    path: FieldPath
    value: Any
    is_template: bool = False
    is_whole_file: bool = False
    is_chart_value: bool = False

    def applied_to(self, raw: str) -> str:
        """The file's text after the edit, with its byte order mark and CRLF kept. Raises NoPatchError."""
        text = normalised(raw)
        has_crlf = "\r\n" in raw
        if "\r" in text or (has_crlf and raw.count("\r\n") != raw.count("\n")):
            raise NoPatchError("its file has mixed line endings")
        text = self._edited(text)
        if has_crlf:
            text = text.replace("\n", "\r\n")
        return _BOM + text if raw.startswith(_BOM) else text

    def _edited(self, text: str) -> str:
        if self.is_whole_file:
            return normalised(self.value)
        if self.verb is Verb.ADD_OBJECT:
            return _with_new_document(text, self.value)
        documents = _SEPARATOR.split(text)
        mask = templates.masked if self.is_template else str
        documents[self.document] = edited(documents[self.document], self.verb, self.path, self.value, mask)
        return "".join(documents)


def normalised(raw: str) -> str:
    return raw.removeprefix(_BOM).replace("\r\n", "\n")


def _with_new_document(text: str, new_object: dict[str, Any]) -> str:
    if not text.endswith("\n"):
        last_document = _SEPARATOR.split(text)[-1]
        if cached_data_of(last_document) != cached_data_of(f"{last_document}\n"):
            raise NoPatchError("a newline after its file's last line would change that value")
        text += "\n"
    separator = "" if text.endswith("\n---\n") else "---\n"
    return text + separator + document(new_object, text)


def document_at(file_text: str, location: Location) -> tuple[int, str]:
    """The index and the text of the YAML document that has the location's line. Raises NoPatchError."""
    if location.file.suffix == ".json":
        raise NoPatchError("sim does not edit JSON")
    last_line = 0
    for index, text in enumerate(_SEPARATOR.split(normalised(file_text))):
        last_line += text.count("\n")
        if text and not text.endswith("\n"):
            last_line += 1
        if location.line <= last_line:
            return index, text
    raise NoPatchError(SET_ELSEWHERE)


def uses_own(edit: Edit) -> bool:
    """Whether the edit's value has a placeholder for the object's own name or selector."""
    return OWN_NAME in str(edit.value) or OWN_SELECTOR in str(edit.value)


def with_own(value: Any, name: str, selector: Any) -> Any:
    """The value with its placeholders replaced by this name and selector."""
    if isinstance(value, dict):
        return {key: with_own(child, name, selector) for key, child in value.items()}
    if isinstance(value, list):
        return [with_own(entry, name, selector) for entry in value]
    if value == OWN_SELECTOR:
        return selector
    return value.replace(OWN_NAME, name) if isinstance(value, str) else value


def object_in(data: Any, object_id: ObjectId) -> tuple[FieldPath, Any]:
    """The path and the data of an object in a document: the document itself, or an item if it is a List."""
    if value_at(data, ("kind",)) == object_id.kind:
        return (), data
    for path, item in listed_at(data, ("items",)):
        if item.get("kind") == object_id.kind and value_at(item, ("metadata", "name")) == object_id.name:
            return path, item
    return (), None


def path_as_written(built: Any, written: Any, path: FieldPath, *, by_position: bool = False) -> FieldPath:
    """Translates a path in the built object into the path in its source, whose lists may be in another order."""
    written_path: list[str | int] = []
    for part in path:
        built = value_at(built, (part,))
        written_part = (
            _index_as_written(built, written, part, by_position=by_position) if isinstance(part, int) else part
        )
        written = value_at(written, (written_part,))
        written_path.append(written_part)
    return tuple(written_path)


def _index_as_written(built_entry: Any, written_list: Any, index: int, *, by_position: bool) -> str | int:
    """Finds a list entry in the source by its merge key, such as ``name``. Raises NoPatchError.

    A template may compute that key. With ``by_position``, such an entry is taken to be at the same index.
    """
    if not isinstance(built_entry, dict):
        return index
    merge_key = next((key for key in _MERGE_KEYS if key in built_entry), None)
    if merge_key is None:
        return index
    wanted = as_texts(built_entry[merge_key])
    matches = [path[0] for path, entry in listed_at(written_list, ()) if entry.get(merge_key) == wanted]
    if matches:
        return index if index in matches else matches[0]
    if by_position and _MASKED_ACTION in str(value_at(written_list, (index, merge_key))):
        return index
    raise NoPatchError(SET_ELSEWHERE)
