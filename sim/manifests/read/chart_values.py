"""Finds values that helm ignores without a word: those that no template reads, and keys that are given twice."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from sim.manifests.read.files import MAX_VALUES, ManifestErrors, read_text
from sim.manifests.read.manifest_set import Location, Unread, UnreadCause
from sim.manifests.read.values import mapping
from sim.nesting import TooDeepError
from sim.support.marked_yaml import MarkedDocument, nests_too_deeply, read_marked_documents
from sim.support.plain import at, entries
from sim.support.problems import spell_path

_NAMED = re.compile(r"(?<=[.\"])[\w-]+")  # .Values.name, or index .Values "name"
_QUOTED = re.compile(r"(?<=[\"`])[^\"`\s]+(?=[\"`])")  # only so can a key have a dot or a slash
_IN_A_VALUE = re.compile(r"\.Values\.([\w-]+)")  # a value may be a template itself
_WITH_ANCHOR = re.compile(r"^([\w-]+): *&", re.MULTILINE)


def ignored_values(folder: Path, given: Sequence[Path]) -> Iterator[Unread]:
    """Yields the values that the chart ignores.

    Of the chart's own values only switches that are on count: the others may be there as examples.
    """
    templates = (file for file in (folder / "templates").rglob("*") if file.is_file())
    named = {"global", *_keys_of_dependencies(folder)}
    for template in map(text_of, templates):
        named.update(_NAMED.findall(template), _QUOTED.findall(template))
    whole = not (folder / "charts").is_dir()  # another chart may read any value
    own = folder / "values.yaml"
    for file in (own, *(file.resolve() for file in given)):
        text = text_of(file)
        for document in read_marked_documents(text, max_values=MAX_VALUES, extended=True):
            for problem in (problem for problem in document.problems if problem.message.startswith("duplicate key")):
                yield Unread(
                    UnreadCause.IGNORED,
                    Location(file, problem.mark.line),
                    f"{spell_path(problem.path)}: {problem.message}",
                )
            used = {*named, *_WITH_ANCHOR.findall(text), *_IN_A_VALUE.findall(text + text_of(own))}
            for key, value in mapping(document.data).items() if whole else ():
                if key not in used and (file != own or mapping(value).get("enabled") is True):
                    line = document.position((key,)).key.line
                    message = f"no template of chart {folder.name} reads {key}"
                    yield Unread(UnreadCause.IGNORED, Location(file, line), message, path=(key,), ignored_by=folder)


def _keys_of_dependencies(folder: Path) -> Iterator[str]:
    """Yields the keys under which its dependencies have their values, and those that switch them on."""
    for file in ("Chart.yaml", "requirements.yaml"):
        for dependency in map(mapping, entries(at(document_of(folder / file).data, "dependencies"))):
            yield from ("tags", str(dependency.get("alias") or dependency.get("name")))
            yield from (path.strip().partition(".")[0] for path in str(dependency.get("condition") or "").split(","))


def require_shallow_values(folder: Path, given: Sequence[Path]) -> None:
    """Checks the files that helm parses for the chart and its unpacked dependencies. Raises TooDeepError."""
    charts = (folder, *sorted(file.parent for file in folder.glob("charts/**/Chart.yaml")))
    own = (chart / name for chart in charts for name in ("Chart.yaml", "values.yaml", "values.schema.json"))
    for file in (*own, *given):
        if nests_too_deeply(text_of(file)):
            raise TooDeepError(file)


def document_of(file: Path) -> MarkedDocument:
    """The first one; empty for a file that cannot be read. Raises TooDeepError."""
    document = document_in(text_of(file))
    if document.too_deep_at:
        raise TooDeepError(f"{file}:{document.too_deep_at.line}")
    return document


def document_in(text: str) -> MarkedDocument:
    documents = read_marked_documents(text, max_values=MAX_VALUES, extended=True)
    return next(documents, MarkedDocument())


def text_of(file: Path) -> str:
    return read_text(file, ManifestErrors(file)) or ""


def line_at(place: Location) -> str:
    return "".join(text_of(place.file).split("\n")[place.line - 1 : place.line])
