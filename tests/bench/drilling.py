"""``sim verify`` with all drills, on one application with one database."""

from __future__ import annotations

import subprocess
import sys
import tempfile
import time
from pathlib import Path

from docker import DockerClient

from tests.bench.measuring import Figure, keep
from tests.docker.client_manifests import LIVE, MYSQL, PAUSE, READY, mysql, web, write_manifests


def _wall_s(manifests: Path) -> float:
    began_s = time.monotonic()
    command = [sys.executable, "-m", "sim", "verify", manifests.name, "--no-topology", "--skip", "6"]
    subprocess.run(command, cwd=manifests.parent, check=True)
    return time.monotonic() - began_s


def measure(_client: DockerClient, rounds: int, reports: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="sim-bench-") as folder:
        manifests = write_manifests(Path(folder), [*mysql(), *web("web", "", READY | LIVE | PAUSE, 2, uses=MYSQL)])
        walls_s = [_wall_s(manifests) for _ in range(rounds)]
    keep("Drills", (Figure("seconds for steps 1 to 5", "≤", 180, walls_s),), {"wall_s": walls_s}, reports)
