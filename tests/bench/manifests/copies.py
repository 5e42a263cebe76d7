"""The example shops on as many copies as sim chooses, beside each fixed number and beside release 0.6.0 with two."""

from __future__ import annotations

import json
import subprocess
import sys
import tempfile
from dataclasses import asdict
from pathlib import Path

import docker

from tests.bench import release
from tests.bench.measuring import Figure, Timing, keep, timed
from tests.docker.example_shop import ERRORS, errors_in

_EARLIER = "0ac9787d"
_CHOSEN = "chosen"
_FIXED = {str(jobs): ("--jobs", str(jobs)) for jobs in range(1, 5)}


def measure(_client: docker.DockerClient, pairs: int, reports: Path) -> None:
    with tempfile.TemporaryDirectory() as name:
        earlier = release.install(_EARLIER, Path(name))
        shop = Path(name, "source/docs/examples/shop")  # with settings that both can read
        for python in (earlier, Path(sys.executable)):  # so that no timed run builds an image
            _verify(python, shop, "overlays/corrected", "--only", "3")
        runs = {overlay: [_round(earlier, shop, overlay) for _ in range(pairs)] for overlay in ERRORS}
    figures = [figure for overlay, rounds in runs.items() for figure in _figures(overlay, rounds)]
    raw = {overlay: [{side: asdict(each[side]) for side in each} for each in runs[overlay]] for overlay in runs}
    keep("Copies", figures, raw, reports)


def _round(earlier: Path, shop: Path, overlay: str) -> dict[str, Timing]:
    """A run of today's code that finds other causes has no time."""

    def timing(python: Path, side: str, *options: str) -> Timing:
        reports: list[dict] = []
        taken = timed(lambda: reports.append(_verify(python, shop, f"overlays/{overlay}", "--skip", "6", *options)))
        copies = max(span["copy"] for span in reports[0]["timeline"]) or 1
        print(overlay, side, f"{taken.wall_s:.0f} s, {taken.cpu_s:.0f} CPU s, {copies} copies", flush=True)
        if python != earlier and errors_in(reports[0]) != ERRORS[overlay]:
            sys.exit(f"The {overlay} shop has these errors: {sorted(errors_in(reports[0]))}")
        return taken

    sides = {_CHOSEN: ()} | _FIXED
    timings = {_EARLIER: timing(earlier, _EARLIER, *_FIXED["2"])}
    return timings | {side: timing(Path(sys.executable), side, *options) for side, options in sides.items()}


def _verify(python: Path, shop: Path, *arguments: str) -> dict:
    command = [python, "-P", "-m", "sim", "verify", "--build", "--json", *arguments]
    return json.loads(subprocess.run(command, cwd=shop, capture_output=True, check=False).stdout)


def _figures(overlay: str, rounds: list[dict[str, Timing]]) -> list[Figure]:
    times = [each[_CHOSEN].wall_s / each[_EARLIER].wall_s for each in rounds]
    cpu_times = [each[_CHOSEN].cpu_s / each[_EARLIER].cpu_s for each in rounds]
    to_best = [each[_CHOSEN].wall_s / min(each[side].wall_s for side in _FIXED) for each in rounds]
    return [
        Figure(f"{overlay} shop ÷ 0.6.0 with two copies", "≤", 0.9, times),
        Figure(f"its CPU time ({overlay}) ÷ that of 0.6.0", "≤", 0.8, cpu_times),
        Figure(f"{overlay} shop ÷ the best fixed number of copies", "≤", 1.1, to_best),
    ]
