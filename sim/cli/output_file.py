"""Writes a file that the user named on the command line."""

from __future__ import annotations

from pathlib import Path

from sim.errors import BadInput


def write_output(path: Path, text: str) -> None:
    """Writes the text to that file. Raises BadInput when the file cannot be written."""
    try:
        path.write_text(text, encoding="utf-8", errors="replace", newline="\n")
    except OSError as error:
        raise BadInput(f"{path} cannot be written ({error.strerror}).", next_step="another file") from error
