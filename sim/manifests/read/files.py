"""Finds manifest files in a folder, reads them within size limits, and splits them into documents."""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from sim.errors import BadInput
from sim.support.decoding import UndecodableError, decode_text
from sim.support.problems import Mark

SUFFIXES = (".yaml", ".yml", ".json")
MAX_FILE_BYTES = 64 * 2**20
# The most values in a document, or half its number of characters if that is more. Without aliases no text can
# hold more values than that.
MAX_VALUES = 100_000
_HIDDEN_MANIFESTS = frozenset({".k8s", ".kubernetes", ".helm", ".chart", ".charts", ".kustomize", ".deploy"})
MAX_FILES = 5_000
DEPLOYED_AS_ONE = "name a folder (of a kustomize repository, an overlay) that is deployed as one"
_LISTED_PROBLEMS = 100
# The kinds that affect which connections are allowed.
_KINDS = "NetworkPolicy|Namespace|Pod|Deployment|ReplicaSet|StatefulSet|DaemonSet|Job|CronJob|ReplicationController"
_RELEVANT = re.compile(rf"""\bkind["']?\s*:\s*["']?(?:{_KINDS}|\w*List)\b""", re.IGNORECASE)
_DOCUMENT_END = re.compile(r"^(?=---(?:\s|$))", re.MULTILINE)
_KIND_LINE = re.compile(r"^kind:[^\n]*", re.MULTILINE)
_PLAIN_KIND = re.compile(r"kind: +(?!Kustomization|Component)[A-Z][A-Za-z]+\s*")
_HEAD_LINE = re.compile(r"(?:apiVersion|kind):|---")
_NEXT_OBJECT = re.compile(r"^\}\s*?\n(?=\{)", re.MULTILINE)  # JSON documents may follow each other without a separator


@dataclass(slots=True)
class ManifestErrors:
    """Collects the errors in all files of a folder and raises them as one exception."""

    root: Path
    next_step: str = ""
    found: list[tuple[str, Mark, str]] = field(default_factory=list)
    """File, position and message."""

    def add(self, file: Path, mark: Mark, message: str) -> None:
        self.found.append((self.shown(file), mark, message))

    def shown(self, file: Path) -> str:
        return os.path.relpath(file, self.root if self.root.is_dir() else self.root.parent)

    def raise_any(self) -> None:
        """Raises BadInput with all errors, sorted by file and line; does nothing if there are none."""
        if not self.found:
            return
        lines = [f"  {file}:{mark.line}:{mark.column}: {message}" for file, mark, message in sorted(self.found)]
        more = len(lines) - _LISTED_PROBLEMS
        count = "1 problem" if len(lines) == 1 else f"{len(lines)} problems"
        tail = [f"  and {more} not listed"] if more > 0 else []
        raise BadInput(
            "\n".join([f"{self.root}: {count} in its manifests:", *lines[:_LISTED_PROBLEMS], *tail]),
            next_step=self.next_step,
        )


def found_files(
    root: Path,
    *,
    bounded: bool = True,
    skip: Callable[[Path], bool] = lambda _: False,
    suffixes: tuple[str, ...] = SUFFIXES,
) -> list[Path]:
    """Every manifest file under ``root``, sorted; most hidden folders, ``node_modules`` and ``skip`` are left out.

    Raises BadInput. With more than MAX_FILES files it raises if ``bounded``, and otherwise skips the rest.
    """
    if root.is_file():
        return [root]
    if not root.is_dir():
        raise BadInput(f"{root}: no such folder.", next_step="name a folder of Kubernetes manifests")
    files: list[Path] = []
    for folder, names, members in os.walk(root, onerror=_unreadable):
        if {"verify.json", "evidence.json"} <= set(members) and Path(folder) != root:
            continue  # a report of sim verify: the policies that it suggests are not deployed
        names[:] = sorted(name for name in names if not (_is_of_a_tool(name) or skip(Path(folder, name))))
        files += (Path(folder, name) for name in sorted(members) if _is_manifest(name, suffixes))
        if len(files) > MAX_FILES and not bounded:
            break
        if len(files) > MAX_FILES:
            raise BadInput(f"{root}: more than {MAX_FILES} manifest files.", next_step="name a smaller folder")
    return files


def _is_of_a_tool(folder_name: str) -> bool:
    return folder_name == "node_modules" or (folder_name.startswith(".") and folder_name not in _HIDDEN_MANIFESTS)


def skimmed(text: str) -> str:
    """A document that does not affect connections is reduced to its kind and a name; line numbers stay the same.

    This saves parsing custom resource definitions, which are most of a large platform's manifests.
    """
    kinds = _KIND_LINE.findall(text)
    plain = _PLAIN_KIND.fullmatch(kinds[0]) if len(kinds) == 1 else None
    if plain is None or _RELEVANT.search(kinds[0]):
        return text
    lines = [line if _HEAD_LINE.match(line) else "" for line in text.split("\n")]
    if "" in lines:
        lines[lines.index("")] = "metadata: {name: skimmed}"
    return "\n".join(lines)


def document_texts(text: str) -> list[str]:
    """The text of each document, with the separator before it."""
    return _DOCUMENT_END.split(_NEXT_OBJECT.sub("}\n--- ", text))


def holds_deciding_kind(file: Path) -> bool:
    text = read_text(file, ManifestErrors(file))
    return text is not None and _RELEVANT.search(text) is not None


def read_text(file: Path, errors: ManifestErrors) -> str | None:
    """The file's text, or None with an error in ``errors`` when it cannot be read."""
    start = Mark(1, 1)
    try:
        if not file.is_file():  # reading a pipe or a device might never end or never begin
            errors.add(file, start, "not a regular file")
            return None
        with file.open("rb") as opened:
            content = opened.read(MAX_FILE_BYTES + 1)
    except OSError as error:
        errors.add(file, start, f"cannot be read: {error.strerror}")
        return None
    if len(content) > MAX_FILE_BYTES:
        errors.add(file, start, f"larger than {MAX_FILE_BYTES // 2**20} MiB")
    else:
        try:
            return decode_text(content)
        except UndecodableError as error:
            mark = Mark(error.line, error.column)
            errors.add(file, mark, f"{error.message}; expected YAML or JSON: {error.next_step}")
    return None


def _is_manifest(name: str, suffixes: tuple[str, ...]) -> bool:
    return (name.endswith(suffixes) or name == "Kustomization") and not name.startswith(".")


def _unreadable(error: OSError) -> None:
    raise BadInput(f"{error.filename}: cannot be read: {error.strerror}.") from error
