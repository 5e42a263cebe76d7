"""Whole commands, against those of an earlier commit. Each side runs the servers that it chooses."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import asdict, dataclass, replace
from itertools import takewhile
from pathlib import Path

from tests.bench.measuring import Figure, keep

RELEASED = "f96bcfd5"
TARGETS = {
    "main-job": 0.75,
    "full": 1.0,
    "shop": 0.9,
    "faulty-shop": 0.9,
    "shop-drills": 0.6,
    "faulty-shop-drills": 0.6,
    "tutorial": 0.6,
    "slow-worker": 0.4,
    "applications": 1.0,
    "verify": 1.0,
    "pull-request": 0.55,
    "chart-up": 1.15,
}
"""``applications`` is ``verify`` on several unrelated ones."""
_DRILLS_OF_0_7 = (
    "--steps",
    "5",
    "--drills",
    "kill,drain,delete,rollout,outage,hang,failover,cold-start,memory,power-loss",
)
"""Those that apply to the shop."""
_ON_THE_SHOP = {
    "shop": ("overlays/corrected",),
    "faulty-shop": ("overlays/faulty",),
    "shop-drills": ("overlays/corrected", *_DRILLS_OF_0_7),
    "faulty-shop-drills": ("overlays/faulty", *_DRILLS_OF_0_7),
    "tutorial": ("overlays/faulty", "--drills", "kill,drain,outage,memory", "--fix"),
    "slow-worker": ("overlays/corrected",),
    "pull-request": ("overlays/changed", "--against", "overlays/corrected"),
}
_HARMLESS_CHANGE = """\
resources: [../corrected]
patches:
  - target: {kind: Deployment, name: orders|shipping}
    patch: '[{"op": "add", "path": "/spec/template/spec/containers/0/env/-", "value": {"name": "TZ", "value": "UTC"}}]'
"""
_CHART = Path(__file__).parents[1] / "docker/programs/release_chart"
_SLOW_JOB_S = 3
_SINCE, _SINCE_TARGET = "verify --since", 0.2
_REPOSITORY = Path(__file__).parents[2]
_PASSED, _JUDGED = (0,), (0, 1)
_MAX_ATTEMPTS_OF_EARLIER_COMMIT = 3
"""It has defects that were fixed since. The present code gets one attempt."""


@dataclass(frozen=True, slots=True)
class Tree:
    """Somebody's manifests, the arguments that verify them in their folder, and a patch that edits one workload."""

    folder: Path
    arguments: Sequence[str]
    patch: Path | None = None


@dataclass(frozen=True, slots=True)
class _Cost:
    wall_s: float
    peak_bytes: int
    """Of sim's own process."""
    taken_bytes: int
    """The most that the whole run has taken of the machine's ``free_bytes``."""
    free_bytes: int


_Costs = Mapping[str, _Cost]


def is_commit(name: str) -> bool:
    command = ["git", "rev-parse", "--quiet", "--verify", "--end-of-options", f"{name}^{{commit}}"]
    return subprocess.run(command, cwd=_REPOSITORY, check=False, capture_output=True).returncode == 0


def measure(commit: str, work: str, tree: Tree | None, pairs: int, reports: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="sim-bench-") as name:
        folder = Path(name)
        sides = {"now": Path(sys.executable), commit: install(commit, folder)}
        for python in sides.values():
            _sim(python, folder, ("images", "ensure"), _PASSED)
        if work in _ON_THE_SHOP:  # as it was at that commit
            tree = _shop_for(work, folder / "source/docs/examples/shop")
        for side, python in sides.items():
            if tree:
                _get_images(python, folder / f"{side}-images", tree)
            elif work == "chart-up":
                _first_up(python, folder)  # it may build the images of the cluster
        measured: dict[str, list[_Costs]] = {side: [] for side in sides}
        for number in range(pairs):
            for side in reversed(sides) if number % 2 else sides:
                own = reports.resolve() / f"bench-{work}-{side}"
                own_tree = replace(tree, patch=None) if tree and side != "now" else tree
                costs = _costs_of(work, sides[side], folder / f"{side}-{number}", own_tree, own)
                measured[side].append(costs)
                print(side, costs, flush=True)
    raw = {side: [{key: asdict(cost) for key, cost in each.items()} for each in own] for side, own in measured.items()}
    keep(f"Release {work}", _figures(commit, work, measured["now"], measured[commit]), raw, reports)


def _shop_for(work: str, shop: Path) -> Tree:
    if work == "slow-worker":
        _slow_down_worker(shop / "app/shipping.py")
    if work == "pull-request":
        (shop / "overlays/changed").mkdir()
        (shop / "overlays/changed/kustomization.yaml").write_text(_HARMLESS_CHANGE)
    return Tree(shop, ("--build", *_ON_THE_SHOP[work]))


def _costs_of(work: str, python: Path, copy: Path, tree: Tree | None, reports: Path) -> _Costs:
    if tree:
        return _verify(python, copy, tree, reports, work)
    if work == "chart-up":
        return {work: _first_up(python, copy.parent)}
    chosen = () if work == "full" else ("--essential",)
    return {work: _sim(python, copy.parent, ("run", *chosen, "--report", str(reports)), _PASSED)}


def _first_up(python: Path, folder: Path) -> _Cost:
    try:
        return _sim(python, folder, ("up", str(_CHART), "--stack", "bench-chart"), _PASSED)
    finally:
        _sim(python, folder, ("down", "--stack", "bench-chart"), _PASSED)


def _slow_down_worker(program: Path) -> None:
    text, count = re.subn(r"(?m)^BOOKING_S = .*", f"BOOKING_S = {_SLOW_JOB_S}", program.read_text())
    assert count == 1, f"{program} does not say how long a job takes"
    program.write_text(text)


def _figures(commit: str, work: str, now: Sequence[_Costs], then: Sequence[_Costs]) -> list[Figure]:
    targets = TARGETS | {_SINCE: _SINCE_TARGET}
    both = [(ours, theirs[work]) for ours, theirs in zip(now, then, strict=True)]
    times = [
        Figure(f"{key} ÷ {work} of {commit}", "≤", targets[key], [ours[key].wall_s / old.wall_s for ours, old in both])
        for key in now[0]
    ]
    peaks = [ours[work].peak_bytes / old.peak_bytes for ours, old in both]
    shares = [ours[work].taken_bytes / ours[work].free_bytes for ours in now]
    return [
        *times,
        Figure(f"peak memory of {work} ÷ that of {commit}", "≤", 1.0, peaks),
        Figure(f"peak memory of {work} with its containers ÷ what was free", "≤", 0.5, shares),
    ]


def install(commit: str, folder: Path) -> Path:
    """The Python of a new environment that has sim as it was at that commit."""
    source, python = folder / "source", folder / "venv/bin/python"
    subprocess.run(["git", "clone", "--quiet", "--no-checkout", _REPOSITORY, source], check=True)
    subprocess.run(["git", "switch", "--quiet", "--detach", commit], cwd=source, check=True)
    subprocess.run([sys.executable, "-m", "venv", folder / "venv"], check=True)
    subprocess.run([python, "-m", "pip", "install", "--quiet", source], check=True)
    return python


def _get_images(python: Path, copy: Path, tree: Tree) -> None:
    """Starts the workloads once, so that no timed run builds an image of theirs or of the cluster."""
    shutil.copytree(tree.folder, copy, symlinks=True)
    arguments = takewhile(lambda argument: argument not in {"--drills", "--against"}, tree.arguments)
    _sim(python, copy, ("verify", *arguments, "--drills", "kill"), _JUDGED)


def _verify(python: Path, copy: Path, tree: Tree, reports: Path, work: str) -> _Costs:
    shutil.copytree(tree.folder, copy, symlinks=True)

    def verify(*options: str) -> _Cost:
        return _sim(python, copy, ("verify", *tree.arguments, "--report", str(reports), *options), _JUDGED)

    costs = {work: verify()}
    if tree.patch:
        subprocess.run(["git", "apply", tree.patch.resolve()], cwd=copy, check=True)
        costs[_SINCE] = verify("--since", str(reports / "latest"))
    return costs


def _sim(python: Path, folder: Path, words: Sequence[str], good: Collection[int]) -> _Cost:
    """Outside the repository, where ``-m sim`` would find the present code for both sides."""
    attempts = 1 if python == Path(sys.executable) else _MAX_ATTEMPTS_OF_EARLIER_COMMIT
    for _ in range(attempts):
        if cost := _cost_of([str(python), "-P", "-m", "sim", *words], folder, good):
            return cost
    sys.exit(1)


def _cost_of(command: Sequence[str], folder: Path, good: Collection[int]) -> _Cost | None:
    """None if its exit code is not a ``good`` one."""
    began_s = time.monotonic()
    free_bytes = [_free_bytes()]
    with (
        ThreadPoolExecutor(1) as pool,
        subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as process,
    ):
        reading = pool.submit(process.stdout.read)
        while wait([reading], timeout=1).not_done:
            free_bytes.append(_free_bytes())
        said = reading.result()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode not in good:
        print(f"{said}\n{' '.join(command)} exited with {process.returncode}; its time is void.", file=sys.stderr)
        return None
    return _Cost(
        round(time.monotonic() - began_s, 1), usage.ru_maxrss * 1024, free_bytes[0] - min(free_bytes), free_bytes[0]
    )


def _free_bytes() -> int:
    return int(re.search(r"MemAvailable: *(\d+)", Path("/proc/meminfo").read_text())[1]) * 1024
