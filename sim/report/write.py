"""Writes each run's report into a new folder, and points the link ``latest`` to the newest.

Every file is written under a temporary name and then renamed, so that readers never see an incomplete file.
"""

from __future__ import annotations

import contextlib
import os
import uuid
from collections.abc import Iterable, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import quote

from sim.errors import BadInput, RigError
from sim.history import Observation, read_history
from sim.record import HISTORY_FILE, RECORD_FILE, Record
from sim.report.html import render_html
from sim.report.run.histograms import write_histograms
from sim.report.run.run_junit import render_junit
from sim.support.gated_output import safeguard_file, write_gated
from sim.support.redaction import GATE
from sim.topology.model import Topology

PAGE_FILE = "index.html"
JUNIT_FILE = "junit.xml"
LOGS_FOLDER = "logs"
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


def write_run(
    directory: Path,
    record: Record,
    observations: Iterable[Observation],
    logs: Mapping[str, str],
    secrets: Iterable[str],
    *,
    topology: Topology | None,
) -> Record:
    """Writes ``record.json``, ``junit.xml``, ``index.html`` and ``logs/``; returns the record as written.

    ``logs``: server → log, for servers that may explain a failure. ``secrets`` are those of the stacks, which other
    processes may have run. The history file is redacted too, so it must be closed before. Without ``topology`` the page
    has no diagram.
    """
    GATE.learn(secrets)
    clean_logs = {name: GATE.redact(text) for name, text in logs.items()}
    clean = GATE.redact_all(replace(record, failed_logs=tuple(sorted(clean_logs))))
    try:
        safeguard_file(directory / HISTORY_FILE, strictly=True)
        if clean_logs:
            (directory / LOGS_FOLDER).mkdir(exist_ok=True)
        for name, text in clean_logs.items():
            _write(directory / log_path(name), text)
        if (directory / HISTORY_FILE).exists():
            write_histograms(directory, read_history(directory / HISTORY_FILE))
        _write(directory / RECORD_FILE, clean.to_json())
        _write(directory / JUNIT_FILE, render_junit(clean))
        page = render_html(clean, topology, observations, clean_logs, {name: log_path(name) for name in clean_logs})
        _write(directory / PAGE_FILE, GATE.safeguard(page, strictly=True))
    except OSError as error:
        raise RigError(
            f"the report could not be written to {directory} ({error.strerror}).", next_step="free some disk space"
        ) from error
    return clean


def log_path(server: str) -> str:
    """The path of a server's log within the run's folder. The name is quoted, so that the path cannot leave it."""
    return f"{LOGS_FOLDER}/{quote(server, safe='')}.log"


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


def _write(path: Path, text: str) -> None:
    beside = path.with_name(f".{path.name}.part")
    write_gated(beside, text)
    os.replace(beside, path)  # noqa: PTH105 - its atomicity is the point
