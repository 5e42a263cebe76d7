"""Stores the costs measured on this machine for capacity planning: one file per measurement, the newest is used."""

from __future__ import annotations

from pathlib import Path

from sim.errors import RigError
from sim.support.state_folder import state_root
from sim.support.whole_files import replace_file


def calibrations_root() -> Path:
    return state_root().parent / "calibrations"


def latest_calibration() -> Path | None:
    """The newest file: the names sort by time."""
    root = calibrations_root()
    return max(root.glob("*.json"), default=None) if root.is_dir() else None


def save_calibration(name: str, text: str) -> Path:
    """Write the file atomically. Raises RigError when it cannot be written."""
    path = calibrations_root() / f"{name}.json"
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        replace_file(path, text.encode())
    except OSError as error:
        raise RigError(f"{path} cannot be written ({error.strerror}).", next_step="free some disk space") from error
    return path
