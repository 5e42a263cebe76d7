"""What the load through the applications adds to step 6 of the example shop."""

from __future__ import annotations

import json
import shutil
import subprocess
import tempfile
from pathlib import Path

import docker

from tests.bench.measuring import Figure, keep
from tests.docker.kept import SIM

_SHOP = Path(__file__).parents[3] / "docs/examples/shop"


def measure(_client: docker.DockerClient, pairs: int, reports: Path) -> None:
    times_s = [{"without": _step_s(max_rate_per_s=0), "with": _step_s(max_rate_per_s=2000)} for _ in range(pairs)]
    added = Figure("seconds added to step 6", "≤", 45, [pair["with"] - pair["without"] for pair in times_s])
    keep("Application load", (added,), {"times_s": times_s}, reports)


def _step_s(max_rate_per_s: int) -> float:
    """One drill runs first, since in a whole run step 5 has started the workloads and tried the journey."""
    with tempfile.TemporaryDirectory() as folder:
        shop = shutil.copytree(_SHOP, Path(folder, "shop"))
        with (shop / "sim.toml").open("a") as settings:
            settings.write(f"[load]\nmax_rate_per_s = {max_rate_per_s}\n")
        command = [*SIM, "verify", "overlays/corrected", "--build", "--only=5,6", "--drills=memory", "--json"]
        report = json.loads(subprocess.run(command, cwd=shop, check=True, capture_output=True).stdout)
    return report["steps"][-1]["duration_s"]
