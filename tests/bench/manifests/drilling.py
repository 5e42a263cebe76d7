"""``sim verify`` with all drills, on one application with one database; one drill again; and what a journey adds."""

from __future__ import annotations

import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import yaml
from docker import DockerClient

from sim.history import only, read_history
from sim.stacks.saved import cluster_state, state
from sim.verify.events import operations as ops
from tests.bench.measuring import Figure, keep
from tests.docker.programs.client_manifests import (
    LIVE,
    MONGO,
    MYSQL,
    PAUSE,
    READY,
    Object,
    mongodb,
    mysql,
    web,
    write_manifests,
)
from tests.docker.programs.journey_manifests import journey_in, shop_with_worker

_SIM = (sys.executable, "-m", "sim")


@contextmanager
def _shop(server: Callable[[], list[Object]] = mysql, uses: Object = MYSQL) -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="sim-bench-") as folder:
        yield write_manifests(Path(folder), [*server(), *web("web", "", READY | LIVE | PAUSE, 2, uses=uses)])


def _wall_s(manifests: Path, *options: str) -> float:
    began_s = time.monotonic()
    subprocess.run([*_SIM, "verify", manifests.name, "--no-topology", *options], cwd=manifests.parent, check=True)
    return time.monotonic() - began_s


def measure(_client: DockerClient, rounds: int, reports: Path) -> None:
    with _shop() as manifests:
        walls_s = [_wall_s(manifests, "--skip", "6") for _ in range(rounds)]
    keep("Drills", (Figure("seconds for steps 1 to 5", "≤", 180, walls_s),), {"wall_s": walls_s}, reports)


def measure_mongodb(_client: DockerClient, rounds: int, reports: Path) -> None:
    """The same application with either database. A first start of each builds its image, and is not timed."""
    with _shop(mongodb, MONGO) as with_mongodb, _shop() as with_mysql:
        walls_s: dict[Path, list[float]] = {with_mongodb: [], with_mysql: []}
        for manifests in walls_s:
            _wall_s(manifests, "--only", "3")
        for number in range(rounds):
            for manifests in reversed(walls_s) if number % 2 else walls_s:
                walls_s[manifests].append(_wall_s(manifests, "--skip", "6"))
    raw = {"mongodb_s": walls_s[with_mongodb], "mysql_s": walls_s[with_mysql]}
    ratios = [mongodb_s / mysql_s for mongodb_s, mysql_s in zip(*raw.values(), strict=True)]
    keep("MongoDB", (Figure("all drills with MongoDB ÷ with MySQL", "≤", 1.2, ratios),), raw, reports)


def measure_repeat(_client: DockerClient, rounds: int, reports: Path) -> None:
    repeat, walls_s, drills_s = ("--only", "5", "--drills", "rollout", "--workload", "web", "--keep", "--reuse"), [], []
    before = set(cluster_state.remembered())
    with _shop() as manifests:
        try:
            _wall_s(manifests, "--only", "3", "--keep")
            for _ in range(rounds):
                walls_s.append(_wall_s(manifests, *repeat))
                (turn,) = only(read_history(manifests.parent / "reports/verify/latest/history.jsonl"), ops.TURN)
                drills_s.append(turn.t_s - turn.detail["began_s"])
        finally:
            for name in set(cluster_state.remembered()) - before:
                if str(manifests.parent) in (state.folder(name) / "verified-for").read_text():
                    subprocess.run([*_SIM, "cluster", "down", "--stack", name], check=True)
    beyond_s = [wall_s - drill_s for wall_s, drill_s in zip(walls_s, drills_s, strict=True)]
    figures = (Figure("seconds beyond the drill's own", "≤", 15, beyond_s),)
    keep("A drill again", figures, {"wall_s": walls_s, "drill_s": drills_s}, reports)


def measure_journey(_client: DockerClient, rounds: int, reports: Path) -> None:
    """All drills on a web server, a queue and a worker, with a journey and without."""
    walls_s: dict[bool, list[float]] = {True: [], False: []}
    with tempfile.TemporaryDirectory(prefix="sim-bench-") as folder:
        manifests = Path(folder, "all.yaml")
        manifests.write_text(yaml.safe_dump_all(shop_with_worker("shop", "")))
        for number in range(rounds):
            for has_journey in (False, True) if number % 2 else (True, False):
                Path(folder, "sim.toml").write_text(journey_in("shop", reads=False) if has_journey else "")
                walls_s[has_journey].append(_wall_s(manifests, "--skip", "6"))
    ratios = [with_s / without_s for with_s, without_s in zip(walls_s[True], walls_s[False], strict=True)]
    raw = {"with_s": walls_s[True], "without_s": walls_s[False]}
    keep("A journey", (Figure("a run with it ÷ one without", "≤", 1.25, ratios),), raw, reports)
