"""Writes the one report of a run's shards: a run folder like any other, which ``sim judge`` reads again."""

from __future__ import annotations

import shutil
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from sim.documented.checks.merging import ShardFolder
from sim.documented.record import Record
from sim.documented.report.write import log_path, write_run
from sim.errors import RigError
from sim.history import read_history
from sim.report.folders import new_run_directory, point_latest
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE
from sim.topology.model import Topology


def write_merged(reports: Path, record: Record, folders: Sequence[ShardFolder], topology: Topology) -> Record:
    """Writes a new folder in ``reports``, and returns the record as written: its ``run_id`` is the folder's name.

    The times of each shard count from its own start.
    """
    directory = new_run_directory(reports, datetime.now(UTC))
    in_order = sorted(folders, key=lambda folder: folder.record.shard)
    try:
        (directory / TOPOLOGY_FILE).write_text(in_order[0].topology, encoding="utf-8")
        with (directory / HISTORY_FILE).open("wb") as whole:
            for folder in in_order:
                with (folder.path / HISTORY_FILE).open("rb") as part:
                    shutil.copyfileobj(part, whole)
    except OSError as error:
        raise RigError(f"The shards could not be merged into {directory}.", evidence=str(error)) from error
    logs = {}
    for folder in in_order:
        for name in folder.record.failed_logs:
            with suppress(OSError):  # no verdict rests on a log
                logs[folder.log_label(name)] = (folder.path / log_path(name)).read_text("utf-8", "replace")
    named = replace(record, run_id=directory.name)
    written = write_run(directory, named, read_history(directory / HISTORY_FILE), logs, (), topology=topology)
    point_latest(reports, directory)
    return written
