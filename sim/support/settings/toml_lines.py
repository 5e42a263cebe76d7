"""Finds the line of a key in a TOML file, which the parser does not tell."""

from __future__ import annotations

import os
import re
from collections.abc import Collection
from itertools import islice
from pathlib import Path
from typing import Any

from msgspec import Struct

from sim.errors import BadInput
from sim.support.decoding import decode_text

_ENTRY = re.compile(r"^[ \t]*(\[\[|\{)", re.MULTILINE)


def closest(name: str, known: Collection[str]) -> str | None:
    """Returns the known name that a misspelt one probably means."""
    import difflib  # noqa: PLC0415 - every command reads the settings, and few find a mistake

    matches = difflib.get_close_matches(name, known, n=1)
    return matches[0] if matches else None


def suggested(name: str, known: Collection[str]) -> str:
    """Returns the closest of the known names, or else all of them."""
    return closest(name, known) or ", ".join(known)


def place_of_text(file: Path, text: str) -> str:
    """Returns the file and the first line that has this text as a whole name, outside of a comment line."""
    pattern = re.compile(rf"(?<![\w-]){re.escape(text)}(?![\w-])", re.IGNORECASE)
    for number, line in enumerate(decode_text(file.read_bytes()).split("\n"), 1):
        if pattern.search(line) and not line.lstrip().startswith(("#", "name")):
            return f"{file}:{number}"
    return str(file)


def place_of_key(file: Path, *keys: str) -> str:
    """Returns the file and the line of a key, for a mistake that shows only after the settings have been read."""
    return KeyPath(file, decode_text(file.read_bytes()), keys).place


class KeyPath(Struct, frozen=True):
    """A key of a settings file, for messages. ``text`` is that of the whole file."""

    file: Path
    text: str
    keys: tuple[str | int, ...] = ()

    def __repr__(self) -> str:
        """Without the text, which may have passwords."""
        return f"KeyPath({self.file}, {self.keys})"

    def at(self, key: str | int) -> KeyPath:
        return KeyPath(self.file, self.text, (*self.keys, key))

    @property
    def place(self) -> str:
        """The file and the line. Each key is looked for after the one before it, outside of comments."""
        position = 0
        for key in self.keys:
            line_start = self.text.rfind("\n", 0, position) + 1
            if isinstance(key, int):
                found = next(islice(_ENTRY.finditer(self.text, line_start), key, None), None)
            else:
                as_key = rf"""^[^#\n]*?(?<![\w-])["']?({re.escape(key)})["']?[ \t]*[=.\]]"""
                found = re.compile(as_key, re.MULTILINE).search(self.text, line_start)
            if found:
                position = found.start(1)
        line = self.text.count("\n", 0, position) + 1
        return f"{self.file}:{line}"

    def error(self, what: str, next_step: str = "") -> BadInput:
        name = ".".join(key for key in self.keys if isinstance(key, str))
        return BadInput(f"{self.place}: {name} {what}.", next_step=next_step)

    def table(self, given: object, keys: Collection[str] = ()) -> dict[str, Any]:
        """Returns the value if it is a table. With ``keys``, it may have no others. Raises BadInput."""
        if not isinstance(given, dict):
            raise self.error("is not a table", "sim docs sim-toml")
        for key, value in given.items():
            if keys and key not in keys:
                near = suggested(key, keys)
                hint = "; a name with dots needs quotes" if isinstance(value, dict) else ""
                raise self.at(key).error("is not a setting", f"{near}{hint}")
        return given

    def beside(self, path: str) -> Path:
        """Returns a path of the file as one that is usable from the current folder."""
        return Path(os.path.relpath(self.file.parent / path))
