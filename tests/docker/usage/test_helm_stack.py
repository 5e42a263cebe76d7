"""``sim up`` of a chart: Helm installs and upgrades it, only after a change, and deletes no data."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

from tests.docker.kept import SIM, removed_afterwards
from tests.docker.programs.releases import deployment

_STACK = "test-helm"
_MIGRATIONS = (
    "import sqlite3; print(*(n for n, in sqlite3.connect('/data/orders.db').execute('SELECT * FROM migrations')))"
)


def test_hooks_run_as_helm_runs_them_and_the_data_stays(tmp_path: Path) -> None:
    environment = {name: value for name, value in os.environ.items() if name != "SIM_PROJECT"}
    environment["XDG_STATE_HOME"] = str(tmp_path / "state")

    def sim(*words: str, code: int = 0) -> str:
        done = subprocess.run(
            [*SIM, *words], cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout if code == 0 else done.stdout + done.stderr

    def up(code: int = 0, **values: object) -> str:
        (tmp_path / "sim.toml").write_text(deployment("app", {"shop": values}))
        return sim("up", "app", "--stack", _STACK, code=code)

    def kubectl(*words: str) -> str:
        return sim("cluster", "kubectl", "--stack", _STACK, "--", "--namespace=shop", *words).strip()

    def in_pod(*words: str) -> str:
        return kubectl("exec", "deployment/web", "--", *words)

    with removed_afterwards(_STACK, environment):
        up(hasArchive=True)
        session_key = in_pod("printenv", "SESSION_KEY")
        up(hasArchive=True)
        assert in_pod("python3", "-c", _MIGRATIONS) == "1"

        up(greeting="welcome")
        assert in_pod("python3", "-c", _MIGRATIONS) == "1 2"
        assert in_pod("printenv", "GREETING", "SESSION_KEY").splitlines() == ["welcome 🛒", session_key]
        claims = json.loads(kubectl("get", "pvc", "--output=json"))["items"]
        assert {claim["metadata"]["name"] for claim in claims} == {"data", "archive"}
        up(greeting="welcome")
        assert in_pod("python3", "-c", _MIGRATIONS) == "1 2"

        assert "helm upgrade orders" in up(code=3, greeting="broken", migration="NO SQL")
        assert in_pod("printenv", "GREETING") == "welcome 🛒"
        up(greeting="repaired")
        assert in_pod("printenv", "GREETING") == "repaired 🛒"
