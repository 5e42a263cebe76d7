"""A new folder for each report, and the link ``latest`` to the newest. It loads none of the writers."""

from __future__ import annotations

import contextlib
import os
import uuid
from datetime import UTC, datetime
from pathlib import Path

from sim.errors import BadInput, RigError

LATEST = "latest"
_MOST_RUNS_A_SECOND = 1000


def new_run_directory(reports_dir: Path, now: datetime) -> Path:
    """Creates and returns a new folder whose name sorts by time. ``now`` must have a time zone."""
    stamp = now.astimezone(UTC).strftime("%Y%m%dT%H%M%SZ")
    try:
        reports_dir.mkdir(parents=True, exist_ok=True)
        for attempt in range(_MOST_RUNS_A_SECOND):
            directory = reports_dir / (f"{stamp}-{attempt:03d}" if attempt else stamp)
            # Creating the folder is the lock: of two runs in the same second, one gets this name and the other the
            # next.
            with contextlib.suppress(FileExistsError):
                directory.mkdir()
                return directory
    except OSError as error:
        raise BadInput(
            f"{reports_dir} cannot hold reports ({error.strerror}).", next_step="give a writable folder with --report"
        ) from error
    raise RigError(f"{reports_dir} already holds {_MOST_RUNS_A_SECOND} runs of {stamp}.")


def point_latest(reports_dir: Path, run_dir: Path) -> None:
    """Points ``latest`` to ``run_dir`` atomically. Without symlink support it is a text file with the folder's name."""
    pointer = reports_dir / LATEST
    beside = reports_dir / f".{LATEST}-{uuid.uuid4().hex}"
    try:
        try:
            beside.symlink_to(run_dir.name, target_is_directory=True)
        except (OSError, NotImplementedError):
            beside.write_text(f"{run_dir.name}\n", encoding="utf-8")
        os.replace(beside, pointer)  # noqa: PTH105 - its atomicity is the point
    except OSError as error:
        beside.unlink(missing_ok=True)
        raise RigError(
            f"{pointer} could not be pointed to {run_dir.name} ({error.strerror}).",
            next_step=f"remove {pointer}: sim creates this link itself",
        ) from error


def find_run(path: Path) -> Path:
    """The folder of a run, also through a ``latest`` that is a text file. Raises BadInput for anything else."""
    if path.is_file() and path.name == LATEST:
        name = path.read_text(encoding="utf-8", errors="replace").strip()
        path = path.parent / Path(name).name
    if not path.is_dir():
        raise BadInput(
            f"{path} is not a run's folder.", next_step="give a folder that `sim run` wrote, such as reports/latest"
        )
    return path
