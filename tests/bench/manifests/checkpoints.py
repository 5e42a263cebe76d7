"""The example shop's resets and checkpoints beside those of the last release, and sim's memory with more data."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
from contextlib import chdir
from pathlib import Path

import docker

from tests.bench import release
from tests.bench.measuring import Figure, keep, timed
from tests.docker.kept import removed_afterwards

_LAST_RELEASE = "63be419c"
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
_CHECKPOINT_OF_TESTS = """
import sys, time
from sim.testing.manifests import borrowed_stack

began_s = time.monotonic()
with borrowed_stack(sys.argv[1]):
    pass
print(time.monotonic() - began_s)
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
        sides = {"now": Path(sys.executable), "earlier": release.install(_LAST_RELEASE, Path(folder))}
        runs = []
        with chdir(Path(folder, "source/docs/examples/shop")):  # with settings that both can read
            for number in range(pairs):
                order = reversed(sides) if number % 2 else sides
                runs.append({side: _measure_side(sides[side], with_memory=side == "now") for side in order})

    def beside_the_release(title: str, key: str) -> Figure:
        return Figure(f"{title} ÷ that of 0.7.0", "≤", 1.1, [run["now"][key] / run["earlier"][key] for run in runs])

    ours = [run["now"] for run in runs]
    figures = (
        beside_the_release("quick reset", "quick_s"),
        beside_the_release("sim snapshot save", "snapshot_s"),
        beside_the_release("checkpoint of --sim-stack, with its return", "borrow_s"),
        Figure("sim reset ÷ the first sim up", "≤", 0.5, [run["reset_s"] / run["up_s"] for run in ours]),
        Figure("sim's memory with ten times the rows", "≤", 1.05, [run["more_peak"] / run["peak"] for run in ours]),
    )
    keep("Checkpoints", figures, {"runs": runs}, reports)


def _output(python: Path | str, program: str, *arguments: str) -> float:
    return json.loads(subprocess.run([python, "-c", program, *arguments], check=True, stdout=subprocess.PIPE).stdout)


def _measure_side(python: Path, *, with_memory: bool) -> dict[str, float]:
    def sim(*words: str) -> float:
        command = [python, "-m", "sim", *words]
        variables = os.environ | {"SIM_STACK": _STACK}
        return timed(lambda: subprocess.run(command, check=True, capture_output=True, input=b"", env=variables)).wall_s

    def peak_with(more_orders: int) -> float:
        numbers = f"WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {more_orders})"  # noqa: S608
        insert = f"INSERT INTO orders (item) {numbers} SELECT CONCAT(UUID(), UUID()) FROM n"  # noqa: S608
        sim("shell", "mysql", "-e", f"SET cte_max_recursion_depth = {more_orders}; {insert}")
        return _output(python, _PEAK_MEMORY, _STACK)

    figures = {"quick_s": _output(python, _QUICK_RESETS)}
    with removed_afterwards(_STACK):
        figures["up_s"] = sim("up", "overlays/corrected", "--build")
        figures["snapshot_s"] = sim("snapshot", "save", "shop.sim")
        figures["borrow_s"] = _output(python, _CHECKPOINT_OF_TESTS, _STACK)
        if with_memory:
            figures |= {"reset_s": sim("reset"), "peak": peak_with(_ORDERS), "more_peak": peak_with(9 * _ORDERS)}
    return figures
