"""The last runs in a folder of reports."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from itertools import islice
from pathlib import Path

from sim.documented.comparison.runs import run_folders
from sim.documented.record import RECORD_FILE, read_record
from sim.documented.report.summary import count
from sim.documented.report.write import PAGE_FILE
from sim.errors import BadInput
from sim.verdict import Status

_SHOWN = 10


@dataclass(frozen=True, slots=True)
class Run:
    """One finished run. ``page`` is its report, relative to the folder of reports."""

    name: str
    verdict: Status
    counts: str
    page: str


def last_runs(reports: Path) -> tuple[Run, ...]:
    return tuple(islice(_runs(reports), _SHOWN))


def _runs(reports: Path) -> Iterator[Run]:
    """Newest first; folders whose record cannot be read are left out."""
    for folder in sorted(run_folders(reports), reverse=True) if reports.is_dir() else ():
        try:
            yield _read(folder, (folder / RECORD_FILE).stat().st_mtime_ns)
        except (BadInput, OSError):
            continue


@lru_cache(maxsize=4 * _SHOWN)
def _read(folder: Path, _changed_ns: int) -> Run:
    """A record can be large, and the page asks for it every few seconds."""
    record = read_record(folder / RECORD_FILE)
    return Run(folder.name, record.verdict, str(count(record)), f"{folder.name}/{PAGE_FILE}")
