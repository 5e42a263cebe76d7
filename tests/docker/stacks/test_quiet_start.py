"""The logs of a whole stack that has only been started."""

from __future__ import annotations

import secrets
import subprocess
from pathlib import Path

import pytest

from tests.docker.kept import SIM, kept_stack

pytestmark = pytest.mark.alone  # a server that waits for a core warns of its time-outs


def _collected(*options: str) -> str:
    return subprocess.run([*SIM, "logs", "--collected", *options], check=True, capture_output=True, text=True).stdout


def test_a_fresh_stack_has_logged_no_warning(tmp_path: Path) -> None:
    with kept_stack(tmp_path, f"quiet-{secrets.token_hex(3)}"):
        assert "Server startup complete" in _collected("--level", "info", "--grep", "startup")
        assert _collected("--level", "warning") == ""
