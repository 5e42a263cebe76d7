"""The start and the main job, against those of an earlier commit. Each side runs the servers that it chooses."""

from __future__ import annotations

import subprocess
import sys
import tempfile
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from tests.bench.measuring import STACK, Figure, keep, timed

RELEASED = "261b5646"
_REPOSITORY = Path(__file__).parents[2]
_TARGETS = {"up": 0.5, "run --essential": 0.45}


def is_commit(name: str) -> bool:
    command = ["git", "rev-parse", "--quiet", "--verify", "--end-of-options", f"{name}^{{commit}}"]
    return subprocess.run(command, cwd=_REPOSITORY, check=False, capture_output=True).returncode == 0


def measure(commit: str, pairs: int, reports: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="sim-bench-") as name:
        folder = Path(name)
        sides = {"now": Path(sys.executable), commit: _install(commit, folder)}
        for python in sides.values():
            _sim(python, folder, ("images", "ensure"))
        measured: dict[str, list[dict[str, float]]] = {side: [] for side in sides}
        for number in range(pairs):
            for side in reversed(sides) if number % 2 else sides:
                measured[side].append(_durations_s(sides[side], folder))
                print(side, measured[side][-1], flush=True)
    both = list(zip(measured["now"], measured[commit], strict=True))
    figures = [
        Figure(f"sim {command} ÷ that of {commit}", "≤", target, [now[command] / then[command] for now, then in both])
        for command, target in _TARGETS.items()
    ]
    keep("Release", figures, measured, reports)


def _install(commit: str, folder: Path) -> Path:
    """The Python of a new environment that has sim as it was at that commit."""
    source, python = folder / "source", folder / "venv/bin/python"
    subprocess.run(["git", "clone", "--quiet", "--no-checkout", _REPOSITORY, source], check=True)
    subprocess.run(["git", "switch", "--quiet", "--detach", commit], cwd=source, check=True)
    subprocess.run([sys.executable, "-m", "venv", folder / "venv"], check=True)
    subprocess.run([python, "-m", "pip", "install", "--quiet", source], check=True)
    return python


def _durations_s(python: Path, folder: Path) -> dict[str, float]:
    sim = partial(_sim, python, folder)
    up = timed(lambda: sim(("up", "--stack", STACK)))
    sim(("down", "--stack", STACK))
    run = timed(lambda: sim(("run", "--essential")))
    return {"up": round(up.wall_s, 1), "run --essential": round(run.wall_s, 1)}


def _sim(python: Path, folder: Path, words: Sequence[str]) -> None:
    """Outside the repository, where ``-m sim`` would find the present code for both sides."""
    done = subprocess.run([python, "-m", "sim", *words], cwd=folder, check=False, stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}\n{python} -m sim {' '.join(words)} exited with {done.returncode}; its time is void.")
