"""A verification removes the scratch folders of killed runs, and no other."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path

import psutil
import pytest

from sim.verify.scratch import scratch_folder


def test_only_the_folder_of_a_process_that_has_ended_is_removed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(psutil, "pid_exists", lambda pid: pid != 1002)
    with scratch_folder() as own:
        prefix = own.name.rpartition(f"{os.getpid()}-")[0]
    alive, ended, unrelated = (tmp_path / f"{prefix}{owner}-x" for owner in ("1001", "1002", "notes"))
    for folder in (alive, ended, unrelated):
        folder.mkdir()
    with scratch_folder():
        assert [folder.exists() for folder in (alive, ended, unrelated)] == [True, False, True]
