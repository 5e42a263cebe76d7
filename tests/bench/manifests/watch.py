"""From saving a Python file of the example shop to its new answer: with a watch, release 0.6.0 and Compose."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from contextlib import chdir, contextmanager, suppress
from pathlib import Path

import docker
import psutil
import requests
import yaml

from sim.clock import SystemClock
from sim.engine.images.building import Builder
from sim.engine.images.own_build import DEBIAN_ARGUMENT, _debian
from sim.support import conda_forge
from sim.support.waiting import wait_until
from tests.bench import release
from tests.bench.measuring import Figure, keep
from tests.docker.example_shop import SHOP
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.ports import free_port

_EARLIER = "0ac9787d"
_STACK = "bench-watch"
_COMPOSE = (
    "linux-64/docker-compose-2.40.1-h280c20c_0.conda",
    "91eeb0e91a8f8f1ec5832acb835d3c990a5fbd2babb8de16d31fe6d870c7858f",
)
_IDLE_S = 10.0
_SETTLING_S = 3.0
"""Compose does not say when it is done."""


def measure(client: docker.DockerClient, pairs: int, reports: Path) -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        earlier = release.install(_EARLIER, folder)
        with chdir(folder / "source/docs/examples/shop"), removed_afterwards(_STACK):
            up = [earlier, "-m", "sim", "up", "overlays/corrected", "--build", "--stack", _STACK, "--yes"]
            subprocess.run(up, check=True, capture_output=True)
            times = {"0.6.0": [_with_a_command(up) for _ in range(pairs)]}
        with chdir(shutil.copytree(SHOP, folder / "shop")):
            with removed_afterwards(_STACK):
                times["copied"], idle_share = _with_a_watch(pairs)
                settings = Path("sim.toml").read_text()
                Path("sim.toml").write_text(settings.partition("[[sync]]")[0])
                times["rebuilt"], _ = _with_a_watch(pairs)
            conda_forge.download_unpacked(*_COMPOSE, folder / "compose")
            compose = next(path for path in (folder / "compose").rglob("docker-compose") if path.is_file())
            for action in ("sync+exec", "rebuild"):
                times[action] = _with_compose(compose, action, _debian(Builder(client, print)), pairs)

    def ratios(first: str, second: str) -> list[float]:
        return [own / other for own, other in zip(times[first], times[second], strict=True)]

    figures = (
        Figure("seconds with copied files", "≤", 3, times["copied"]),
        Figure("with a rebuild ÷ sim up --build of 0.6.0", "≤", 0.5, ratios("rebuilt", "0.6.0")),
        Figure("with copied files ÷ docker compose watch", "≤", 1, ratios("copied", "sync+exec")),
        Figure("with a rebuild ÷ docker compose watch", "≤", 1, ratios("rebuilt", "rebuild")),
        Figure("per cent of a core while idle", "≤", 2, [100 * idle_share]),
    )
    print(json.dumps(times))
    keep("Watch", figures, times, reports)


def _url() -> str:
    return json.loads(subprocess.check_output([*SIM, "env", "--stack", _STACK, "--format=json"]))["ORDERS_URL"]


def _time_to_answer_s(url: str, after_saving: Callable[[], object] = lambda: None) -> float:
    """Adds a path to the application, and waits for its first answer."""
    path = f"p{uuid.uuid4().hex}"

    def problem() -> str | None:
        with suppress(requests.RequestException):
            return None if requests.get(f"{url}/{path}", timeout=1).ok else "no such path"
        return "no answer"

    began_s = time.monotonic()
    with Path("app/orders.py").open("a") as source:
        source.write(f"\napp.add_url_rule('/{path}', '{path}', lambda: 'new')\n")
    after_saving()
    wait_until(problem, "the new code answers", SystemClock(), deadline_s=180, poll_s=0.05)
    return time.monotonic() - began_s


def _with_a_command(command: Sequence[str | Path]) -> float:
    running: list[subprocess.Popen[bytes]] = []
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    taken_s = _time_to_answer_s(_url(), lambda: running.append(subprocess.Popen(command, **quiet)))
    running[0].wait()
    return taken_s


@contextmanager
def _running(command: Sequence[str | Path], is_watching: str) -> Iterator[subprocess.Popen[str]]:
    environment = os.environ | {"DOCKER_BUILDKIT": "0", "COMPOSE_BAKE": "false"}
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=environment
    ) as watch:
        try:
            _await_line(watch, is_watching)
            yield watch
        finally:
            watch.send_signal(signal.SIGINT)
            watch.communicate()


def _await_line(process: subprocess.Popen[str], text: str) -> None:
    seen = []
    for line in process.stdout:
        if text in line:
            return
        seen.append(line)
    sys.exit("".join(seen))


def _with_a_watch(pairs: int) -> tuple[list[float], float]:
    """Returns the times, and the share of a core that the watch takes while nothing changes."""
    times_s = []
    with _running([*SIM, "up", "corrected", "--watch", "--stack", _STACK], "Watching") as watch:
        idle_share = psutil.Process(watch.pid).cpu_percent(_IDLE_S) / 100
        for _ in range(pairs):
            times_s.append(_time_to_answer_s(_url()))
            _await_line(watch, " s\n")
    return times_s, idle_share


def _with_compose(compose: Path, action: str, debian: str, pairs: int) -> list[float]:
    """Compose has one container of the API, which needs none of its servers for that path."""
    port, rule = free_port(), {"action": action, "path": "app"}
    if action != "rebuild":
        rule |= {"target": "/srv", "exec": {"command": ["sh", "-c", "kill -HUP 1"]}}
    service = {
        "build": {"context": "app", "args": {DEBIAN_ARGUMENT: debian}},
        "environment": {"REDIS_HOST": "127.0.0.1", "REDIS_PASSWORD": ""},
        "ports": [f"127.0.0.1:{port}:8000"],
        "develop": {"watch": [rule]},
    }
    Path("compose.yaml").write_text(yaml.safe_dump({"name": _STACK, "services": {"orders": service}}))
    times_s = []
    try:
        with _running([compose, "watch"], "Watch enabled"):
            for _ in range(pairs):
                time.sleep(_SETTLING_S)
                times_s.append(_time_to_answer_s(f"http://127.0.0.1:{port}"))
    finally:
        subprocess.run([compose, "down", "--rmi=local"], check=True, capture_output=True)
    return times_s
