"""A container's log, read from files as a node has them."""

from __future__ import annotations

import os
import subprocess
from datetime import UTC, datetime
from pathlib import Path

import pytest

from sim.cluster.nodes import log_files

_AT = "2026-01-02T03:04:0"
_FILES = {
    "9.log.20260102-030400.gz": f"{_AT}0Z stdout F compressed\n",
    "9.log": f"{_AT}1.5Z stdout F killed\n",
    "10.log.20260102-030403": f"{_AT}2Z stdout P a long\n{_AT}2.1Z stderr F \n{_AT}2.2Z stdout F  line\n",
    "10.log": f"{_AT}3.25Z stdout F   last\n",
}
_LINES = [f"{_AT}1.5Z killed", f"{_AT}2.1Z ", f"{_AT}2Z a long line", f"{_AT}3.25Z   last"]


@pytest.mark.parametrize(
    ("since", "tail", "expected"),
    [(None, None, _LINES), (datetime(2026, 1, 2, 3, 4, 2, tzinfo=UTC), None, _LINES[1:]), (None, 1, _LINES[-1:])],
)
def test_restarts_and_rotation_lose_no_line(
    tmp_path: Path, since: datetime | None, tail: int | None, expected: list[str]
) -> None:
    for written_s, (name, text) in enumerate(_FILES.items()):
        (tmp_path / name).write_text(text)
        os.utime(tmp_path / name, (written_s, written_s))
    _, *limits = log_files.arguments({"metadata": {"name": "p", "uid": "u"}}, "c", since, tail)
    records = subprocess.check_output(["/bin/sh", "-c", log_files.SCRIPT, "sh", tmp_path, *limits], text=True)
    assert log_files.stamped_lines(records) == expected
