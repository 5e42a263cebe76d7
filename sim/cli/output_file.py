"""Writes a file that the user named on the command line."""

from __future__ import annotations

from pathlib import Path

from sim.errors import BadInput
from sim.support.gated_output import write_gated


def write_output(path: Path, text: str) -> None:
    """Writes the text to that file. Raises BadInput when the file cannot be written."""
    try:
        write_gated(path, text)
    except OSError as error:
        raise BadInput(f"{path} cannot be written ({error.strerror}).", next_step="another file") from error
