"""Packs what ``sim judge`` reads of a run's folder, and unpacks it."""

from __future__ import annotations

import io
import tarfile
from collections.abc import Mapping
from pathlib import Path

from sim.documented.record import RECORD_FILE
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE
from sim.verify.report.formats.document import JSON_FILE
from sim.verify.saved.writing import EVIDENCE_FILE

RECORDINGS = Path(__file__).parent
SUFFIX = ".tar.xz"
_JUDGED = (HISTORY_FILE, RECORD_FILE, TOPOLOGY_FILE, JSON_FILE, EVIDENCE_FILE)

Files = Mapping[str, str]
"""A file's name → its text."""


def recorded_names(recordings: Path = RECORDINGS) -> list[str]:
    return sorted(archive.name.removesuffix(SUFFIX) for archive in recordings.glob(f"*{SUFFIX}"))


def read_run(folder: Path) -> Files:
    return {name: (folder / name).read_text(encoding="utf-8") for name in _JUDGED if (folder / name).is_file()}


def write_archive(archive: Path, files: Files) -> None:
    """Without owners and times, so that the same files give the same bytes."""
    with tarfile.open(archive, "w:xz", preset=9) as tar:
        for name, text in sorted(files.items()):
            content, member = text.encode(), tarfile.TarInfo(name)
            member.size = len(content)
            tar.addfile(member, io.BytesIO(content))


def read_archive(archive: Path) -> Files:
    with tarfile.open(archive) as tar:
        return {member.name: tar.extractfile(member).read().decode() for member in tar}
