"""The example shop's two resets beside those of release 0.6.0, and sim's memory with ten times the data."""

from __future__ import annotations

import json
import subprocess
import sys
import tempfile
from contextlib import chdir
from pathlib import Path

import docker

from tests.bench import release
from tests.bench.measuring import Figure, keep, timed
from tests.docker.kept import SIM, removed_afterwards

_WITHOUT_CHECKPOINTS = "0ac9787d"
_STACK = "bench-checkpoints"
_ORDERS = 10_000
_QUICK_RESETS = """
import statistics, time, requests, sim

with sim.platform(manifests="overlays/corrected") as shop:
    times_s = []
    for _ in range(15):
        requests.post(f"{shop.url('orders')}/orders", data={"item": "lamp"}, timeout=10).raise_for_status()
        began_s = time.monotonic()
        shop.reset()
        times_s.append(time.monotonic() - began_s)
print(statistics.median(times_s))
"""
# One process does what the keeper and the agent of a test run do. Its ru_maxrss would start at this process's.
_PEAK_MEMORY = """
import sys, requests
from sim.testing.manifests import borrowed_stack

with borrowed_stack(sys.argv[1]) as shop:
    requests.post(f"{shop.url('orders')}/orders", data={"item": "lamp"}, timeout=10).raise_for_status()
    shop.reset()
print(next(line.split()[1] for line in open("/proc/self/status") if line.startswith("VmHWM")))
"""


def measure(_client: docker.DockerClient, pairs: int, reports: Path) -> None:
    with tempfile.TemporaryDirectory() as folder:
        earlier = release.install(_WITHOUT_CHECKPOINTS, Path(folder))
        with chdir(Path(folder, "source/docs/examples/shop")):  # with settings that both can read
            runs = [
                {"quick_s": _output(sys.executable, _QUICK_RESETS), "earlier_s": _output(earlier, _QUICK_RESETS)}
                | _on_a_stack()
                for _ in range(pairs)
            ]
    figures = (
        Figure("quick reset ÷ that of 0.6.0", "≤", 1.1, [run["quick_s"] / run["earlier_s"] for run in runs]),
        Figure("sim reset ÷ the first sim up", "≤", 0.5, [run["reset_s"] / run["up_s"] for run in runs]),
        Figure("sim's memory with ten times the rows", "≤", 1.05, [run["more_peak"] / run["peak"] for run in runs]),
    )
    keep("Checkpoints", figures, {"runs": runs}, reports)


def _output(python: Path | str, program: str, *arguments: str) -> float:
    return json.loads(subprocess.run([python, "-c", program, *arguments], check=True, stdout=subprocess.PIPE).stdout)


def _sim(command: str, *words: str) -> None:
    subprocess.run([*SIM, command, "--stack", _STACK, *words], check=True, capture_output=True, input=b"")


def _on_a_stack() -> dict[str, float]:
    def peak_with(more_orders: int) -> float:
        numbers = f"WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {more_orders})"  # noqa: S608
        insert = f"INSERT INTO orders (item) {numbers} SELECT CONCAT(UUID(), UUID()) FROM n"  # noqa: S608
        _sim("shell", "mysql", "-e", f"SET cte_max_recursion_depth = {more_orders}; {insert}")
        return _output(sys.executable, _PEAK_MEMORY, _STACK)

    with removed_afterwards(_STACK):
        return {
            "up_s": timed(lambda: _sim("up", "overlays/corrected", "--build")).wall_s,
            "reset_s": timed(lambda: _sim("reset")).wall_s,
            "peak": peak_with(_ORDERS),
            "more_peak": peak_with(9 * _ORDERS),
        }
