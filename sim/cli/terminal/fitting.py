"""Breaks long lines between words for a terminal, which would break them anywhere. Pipes and files get whole lines."""

from __future__ import annotations

import re
import shutil
import textwrap
from typing import TextIO

from sim.support.redaction import GATE

_COMMAND = re.compile(r"\bsim [a-z][^,;:()]*")
_UNBROKEN = "\0"


def fit_to_terminal(text: str, stream: TextIO, indent: str = "  ") -> str:
    """Returns ``text`` as it is written to ``stream``; ``indent`` stands before the continuation of a line."""
    if not stream.isatty():
        return text
    columns = shutil.get_terminal_size().columns
    lines = GATE.safeguard(text).split("\n")  # a line break inside a passphrase would hide it from the gate
    return "\n".join(_wrap_line(line, columns, indent) if len(line) > columns else line for line in lines)


def _wrap_line(line: str, columns: int, indent: str) -> str:
    """A command that is suggested stays on one line, so that it can be pasted."""
    if line.startswith("Try:"):
        line = _COMMAND.sub(lambda found: found[0].replace(" ", _UNBROKEN), line)
    filled = textwrap.fill(line, columns, subsequent_indent=indent, break_on_hyphens=False, break_long_words=False)
    return filled.replace(_UNBROKEN, " ")
