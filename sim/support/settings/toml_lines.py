"""Finds the line of a key in a TOML file, which the parser does not tell."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from pathlib import Path

from sim.errors import BadInput


@dataclass(frozen=True, slots=True)
class KeyPath:
    """A key of a settings file, for messages. ``text`` is that of the whole file."""

    file: Path
    text: str
    keys: tuple[str, ...] = ()

    def at(self, key: str) -> KeyPath:
        return replace(self, keys=(*self.keys, key))

    @property
    def place(self) -> str:
        """The file and the line. Each key is looked for after the one before it, outside of comments."""
        position = 0
        for key in self.keys:
            as_key = re.compile(rf"""^[^#\n]*?(?<![\w-])["']?({re.escape(key)})["']?[ \t]*[=.\]]""", re.MULTILINE)
            line_start = self.text.rfind("\n", 0, position) + 1
            if found := as_key.search(self.text, line_start):
                position = found.start(1)
        line = self.text.count("\n", 0, position) + 1
        return f"{self.file}:{line}"

    def error(self, what: str, next_step: str = "") -> BadInput:
        return BadInput(f"{self.place}: {'.'.join(self.keys)} {what}.", next_step=next_step)
