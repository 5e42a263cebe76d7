"""Two shards of one selection on real servers, and ``sim judge`` on their folders."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

from sim.documented.record import RECORD_FILE, read_record
from sim.errors import EXIT_PASS, EXIT_UNKNOWN
from sim.verdict import Status

_NAMES = tuple(f"conformance/cache-{topic}" for topic in ("answer", "password-required", "port", "wrong-password"))
_TIMEOUT_S = 600.0


def _sim(folder: Path, *words: str, exit_code: int = EXIT_PASS) -> str:
    """Returns its standard error."""
    environment = {**os.environ, "XDG_STATE_HOME": str(folder / "state"), "NO_COLOR": "1"}
    command = [sys.executable, "-m", "sim", *words]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False)
    assert done.returncode == exit_code, done.stdout + done.stderr
    return done.stderr


def test_two_shards_run_each_scenario_once_and_pass_only_together(tmp_path: Path) -> None:
    folders, ran = [], []
    for number in "12":
        options = ("--shard", f"{number}/2", "--report", str(tmp_path / number), "--verbose")
        progress = _sim(tmp_path, "run", *_NAMES, *options)
        folder = tmp_path / number / "latest"
        names = sorted(result.name for result in read_record(folder / RECORD_FILE).scenarios)
        assert names
        assert sorted(re.findall(r"^  PASS +(\S+)", progress, re.MULTILINE)) == names
        folders.append(str(folder))
        ran += names
    assert sorted(ran) == sorted(_NAMES)

    _sim(tmp_path, "judge", *folders, "--report", str(tmp_path / "merged"))
    merged = read_record(tmp_path / "merged" / "latest" / RECORD_FILE)
    assert (merged.runtime, merged.verdict) == ("docker", Status.PASS)
    assert {result.name: result.verdict for result in merged.scenarios} == dict.fromkeys(_NAMES, Status.PASS)

    _sim(tmp_path, "judge", folders[0], "--report", str(tmp_path / "half"), exit_code=EXIT_UNKNOWN)
