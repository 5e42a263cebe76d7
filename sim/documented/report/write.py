"""Writes a run's report into its folder.

Every file is written under a temporary name and then renamed, so that readers never see an incomplete file.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from urllib.parse import quote

from sim.documented.record import RECORD_FILE, Record
from sim.documented.report.histograms import write_histograms
from sim.documented.report.html import render_html
from sim.documented.report.run_junit import render_junit
from sim.errors import RigError
from sim.history import Observation, read_history
from sim.support.gated_output import safeguard_file, write_gated
from sim.support.redaction import GATE
from sim.support.stored_files import HISTORY_FILE
from sim.topology.model import Topology

PAGE_FILE = "index.html"
JUNIT_FILE = "junit.xml"
LOGS_FOLDER = "logs"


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


def _write(path: Path, text: str) -> None:
    beside = path.with_name(f".{path.name}.part")
    write_gated(beside, text)
    os.replace(beside, path)  # noqa: PTH105 - its atomicity is the point
