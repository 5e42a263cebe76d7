"""``sim up`` on the example shop beside step 3, and its reset between tests beside the documented platform's."""

from __future__ import annotations

import subprocess
import tempfile
from contextlib import chdir
from pathlib import Path
from statistics import median

import docker
import requests

import sim
from tests.bench.between_tests import SERVICE, reset_s
from tests.bench.measuring import Figure, keep, timed
from tests.docker.kept import SIM, removed_afterwards

_SHOP = Path(__file__).parents[3] / "docs/examples/shop"
_MANIFESTS = "overlays/corrected"
_STACK = "bench-up"
_RESETS = 5


def measure(_client: docker.DockerClient, pairs: int, reports: Path) -> None:
    with chdir(_SHOP), tempfile.TemporaryDirectory() as folder:
        with sim.platform(manifests=_MANIFESTS) as shop:  # this also gets the images
            own_s = [_shop_reset_s(shop) for _ in range(_RESETS)]
        with sim.platform(only=[SERVICE]) as documented:
            documented_s = [reset_s(documented, tidy=True) for _ in range(_RESETS)]
        starts = [_starts_s(folder) for _ in range(pairs)]
    figures = (
        Figure("sim up ÷ step 3", "≤", 1.1, [start["up"] / start["verify"] for start in starts]),
        Figure("sim up again ÷ step 3", "≤", 0.2, [start["again"] / start["verify"] for start in starts]),
        Figure("reset ÷ the documented platform's", "≤", 2.0, [each / median(documented_s) for each in own_s]),
    )
    keep("Own manifests", figures, {"starts_s": starts, "own_s": own_s, "documented_s": documented_s}, reports)


def _shop_reset_s(shop) -> float:
    requests.post(f"{shop.url('orders')}/orders", data={"item": "lamp"}, timeout=10).raise_for_status()
    requests.get(f"{shop.url('orders')}/orders", timeout=10).raise_for_status()
    return timed(shop.reset).wall_s


def _starts_s(reports: str) -> dict[str, float]:
    def run_s(*words: str) -> float:
        command = [*SIM, *words, _MANIFESTS, "--build"]
        return timed(lambda: subprocess.run(command, check=True, capture_output=True)).wall_s

    times_s = {"verify": run_s("verify", "--only=3", "--report", reports)}
    with removed_afterwards(_STACK):
        return times_s | {run: run_s("up", "--stack", _STACK) for run in ("up", "again")}
