"""``sim judge`` on the folder of a real ``sim verify``."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

from tests.docker.kept import SIM


def assert_judged_alike(folder: Path, exit_code: int, password: str) -> None:
    """Without an engine, to the same document and exit code; and no file has the password."""
    environment = os.environ | {"DOCKER_HOST": "unix:///no-engine.sock"}
    command = [*SIM, "judge", str(folder), "--json"]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == exit_code, done.stderr
    again, recorded = json.loads(done.stdout), json.loads((folder / "verify.json").read_text())
    for key in ("results", "verdict", "summary", "coverage", "steps", "notes"):
        assert again[key] == recorded[key], key
    assert not [file for file in folder.rglob("*") if file.is_file() and password in file.read_text("latin-1")]
