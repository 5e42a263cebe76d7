"""What one service of the user's adds to the main job: the time of its three scenarios on the Laravel example."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import docker

from tests.bench.measuring import Figure, keep
from tests.unit.samples.own_programs import EXAMPLE

_TARGET_S = 45.0
_SCENARIOS = [f"{group}/service-products" for group in ("isolation", "failover", "throughput")]


def measure(_client: docker.DockerClient, pairs: int, reports: Path) -> None:
    added_s = []
    with tempfile.TemporaryDirectory(prefix="sim-bench-") as name:
        project = shutil.copytree(EXAMPLE, Path(name, "laravel"))
        for _ in range(pairs):
            command = [sys.executable, "-m", "sim", "run", "--only", "gateway,products", *_SCENARIOS]
            subprocess.run(command, cwd=project, check=True, stdout=subprocess.DEVNULL)
            record = json.loads((project / "reports/latest/record.json").read_text())
            added_s.append(record["durations"]["scenarios_s"])
    figure = Figure("seconds of one service's scenarios, with the resets between them", "≤", _TARGET_S, added_s)
    keep("Own service", [figure], {"added_s": added_s}, reports)
