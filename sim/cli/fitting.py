"""Breaks long lines between words for a terminal, which would break them anywhere. Pipes and files get whole lines."""

from __future__ import annotations

import shutil
import textwrap
from typing import TextIO


def fitted(text: str, stream: TextIO, indent: str = "  ") -> str:
    """``text`` as it is written to ``stream``; ``indent`` stands before the continuation of a line."""
    if not stream.isatty():
        return text
    columns = shutil.get_terminal_size().columns
    return "\n".join(
        textwrap.fill(line, columns, subsequent_indent=indent, break_on_hyphens=False, break_long_words=False)
        if len(line) > columns
        else line
        for line in text.split("\n")
    )
