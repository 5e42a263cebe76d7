"""The first verification of an application that misses a host, and the next ones on its kept cluster."""

from __future__ import annotations

import os
import subprocess
import tempfile
import time
from pathlib import Path

import docker

from tests.bench.measuring import Figure, keep
from tests.docker.kept import SIM
from tests.docker.programs.client_manifests import READY, web, write_manifests

_VERIFY = (*SIM, "verify", "all.yaml", "--drills", "none", "--keep", "--reuse")
_USES = {
    "PAY_URL": "https://api.pay.example.com/v1/ping",
    "PAY_URL_SAYS": "pong",
    "REDIS_URL": "redis://cache.example.com",
}
_JOURNEY = '[[journeys]]\nname = "note"\nwrite = {method = "POST", url = "http://web:8080/notes/{id}"}\n'
_EDITS = {
    "a host": 'answers = [{path = "/v1/ping", body = "pong"}]',
    "an answer": 'answers = [{path = "/v1/ping", body = "pong"}, {path = "/v1/rates", json = {}}]',
}


def measure(_client: docker.DockerClient, pairs: int, reports: Path) -> None:
    runs = [_attempts_s() for _ in range(pairs)]
    figures = [
        Figure(f"after adding {edit} ÷ the first attempt", "≤", 1 / 3, [run[edit] / run["first"] for run in runs])
        for edit in _EDITS
    ]
    keep("A further attempt", figures, {"runs": runs}, reports)


def _attempts_s() -> dict[str, float]:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        environment = os.environ | {"XDG_STATE_HOME": str(folder / "state")}
        write_manifests(folder, web("web", "", READY, uses=_USES), "calling_program.py")

        def attempt_s(supply: str = "") -> float:
            (folder / "sim.toml").write_text(_JOURNEY + supply)
            began_s = time.monotonic()
            done = subprocess.run(_VERIFY, cwd=folder, env=environment, capture_output=True, text=True, check=False)
            assert "Report:" in done.stdout, done.stderr
            return time.monotonic() - began_s

        try:
            times = {"first": attempt_s()}
            for edit, line in _EDITS.items():
                times[edit] = attempt_s(f'[supply.servers."api.pay.example.com"]\n{line}\n')
            assert not (folder / "reports/verify/latest/supply.toml").exists()
            assert (folder / "reports/verify/latest/verify.json").exists()
        finally:
            subprocess.run([*SIM, "down", "--yes"], cwd=folder, env=environment, check=False)
    return times
