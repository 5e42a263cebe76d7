"""Writes a file that the user named on the command line."""

from __future__ import annotations

from pathlib import Path

from sim.errors import BadInput
from sim.support.whole_files import write_whole


def write_output(path: Path, text: str) -> None:
    """Writes the text to that file. Raises BadInput when the file cannot be written."""
    try:
        write_whole(path, text.encode("utf-8", "replace"))
    except OSError as error:
        raise BadInput(f"{path} cannot be written ({error.strerror}).", next_step="another file") from error
