"""Traces each field that Helm has rendered back to its template, and reads the values that one names."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from sim.manifests.read.chart_values import text_of
from sim.manifests.read.documents import Parsed
from sim.manifests.read.manifest_set import FieldPath, Location
from sim.manifests.read.repository import CHART_FILE

SOURCE = re.compile(r"^# Source: (?P<chart>[^/\n]+)/(?P<template>.+?)\r?$", re.MULTILINE)
_CONTROL = re.compile(r"\{\{-?\s*(if|with|range|define|block|else|end)\b(.*?)\}\}", re.DOTALL)
_TESTED_VALUE = re.compile(r"(\bnot\s+\(?\s*)?\$?\.Values((?:\.\w+)+)")


class Templates:
    """Helm names the template of each document. The line is found by looking for the field's parents in turn."""

    def __init__(self, folder: Path, rendered: str, local: Mapping[str, Path]) -> None:
        self._folder, self._local = folder, local
        self._lines: dict[Path, list[str]] = {}
        self._sources: list[str] = []  # for each line of the output
        source = CHART_FILE
        for line in rendered.split("\n"):
            found = SOURCE.match(line)
            if found:
                source = found["template"]
                if self._sources:
                    self._sources[-1] = source  # the separator before it
            self._sources.append(source)

    def file(self, offset: int) -> Path:
        """The chart's own file for a template of a packed subchart."""
        source = Path(self._sources[min(offset, len(self._sources) - 1)])
        inner = self._local.get(source.parts[1]) if source.parts[0] == "charts" and len(source.parts) > 1 else None
        file = inner.joinpath(*source.parts[2:]) if inner else self._folder / source
        return file if file.is_file() else self._folder / CHART_FILE

    def locate(self, rendered: Parsed, path: FieldPath) -> Location:
        file = self.file(rendered.offset)
        if file not in self._lines:
            self._lines[file] = [line.strip() for line in text_of(file).split("\n")]
        template = self._lines[file]
        output = rendered.text.split("\n")

        def written(field: FieldPath) -> str:
            return output[rendered.line(field) - rendered.offset - 1].strip()

        kinds = [at for at, line in enumerate(template) if _renders(line, written(()))] or [0]
        name = written(("metadata", "name"))
        at = next((at for at in kinds if name in template[at : at + 6]), kinds[0])
        end = next((end for end in range(at + 1, len(template)) if template[end].startswith("---")), len(template))
        for length in range(1, len(path) + 1):
            wanted = written(path[:length])
            following = [number for number in range(at, end) if _renders(template[number], wanted)]
            at = next((number for number in following if template[number] == wanted), following[0] if following else at)
        return Location(file, at + 1)


def _renders(template: str, output: str) -> bool:
    start, action, _ = template.partition("{{")
    return bool(start.strip("- ")) and output.startswith(start.rstrip("\"' ")) if action else template == output


def values_read_by(template: str) -> list[FieldPath]:
    """Those that it names in full, as ``.Values.image.tag``."""
    return [keys_in(dotted) for _, dotted in _TESTED_VALUE.findall(template)]


def conditions_around(template: str, field: str) -> list[FieldPath]:
    """The values that must be set for the template to render that field, the innermost condition first."""
    written = re.search(rf"^[ \t-]*{re.escape(field)}:", template, re.MULTILINE)
    if written is None:
        return []
    open_blocks: list[list[FieldPath]] = []
    for keyword, condition in _CONTROL.findall(template, 0, written.start()):
        if keyword == "end":
            del open_blocks[-1:]
        elif keyword == "else" and open_blocks:
            open_blocks[-1] = _required_values(condition)
        else:
            open_blocks.append(_required_values(condition) if keyword in {"if", "with"} else [])
    return [value for block in reversed(open_blocks) for value in block]


def _required_values(condition: str) -> list[FieldPath]:
    return [keys_in(dotted) for negation, dotted in _TESTED_VALUE.findall(condition) if not negation]


def keys_in(dotted: str) -> FieldPath:
    """``.image.tag`` → ``("image", "tag")``."""
    return tuple(dotted.split(".")[1:])
