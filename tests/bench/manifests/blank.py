"""The first ``sim verify`` of one database, against an earlier commit. Needs root.

Each side gets an empty engine and empty caches, so it builds all images. The machine's own are not touched.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from sim.engine.images.recipe import large_temporary_folder
from tests.bench import release
from tests.bench.measuring import Figure, keep, machine_cpu_s
from tests.docker.hosts.throwaway_engine import throwaway_engine
from tests.docker.programs.client_manifests import mysql, write_manifests

_CACHES = ("XDG_CACHE_HOME", "GOCACHE", "GOMODCACHE")
# The steps that a first run adds time to. The later ones differ between releases by their drills.
_VERIFY = ("verify", "--no-topology", "--only", "1,3,4")


def measure(commit: str, reports: Path) -> None:
    """One pair, which takes a quarter of an hour."""
    with tempfile.TemporaryDirectory(prefix="sim-bench-") as folder:
        then = first_verification(release.install(commit, Path(folder)))
    now = first_verification(Path(sys.executable))
    figure = Figure(f"first sim verify ÷ that of {commit}", "≤", 0.4, [now["wall_s"] / then["wall_s"]])
    keep("Blank machine", [figure], {"now": now, commit: then}, reports)


def first_verification(python: Path) -> dict[str, float]:
    """Prints each line of its output with the time."""
    with (
        tempfile.TemporaryDirectory(prefix="sim-bench-", dir=large_temporary_folder()) as name,
        throwaway_engine(packages=True) as engine,
    ):
        manifests = write_manifests(Path(name), mysql())
        environment = os.environ | {each: f"{name}/{each.lower()}" for each in _CACHES}
        command = engine.inside(str(python), "-m", "sim", *_VERIFY, manifests.name)
        began_s, cpu_s = time.monotonic(), machine_cpu_s()
        with subprocess.Popen(
            command, cwd=manifests.parent, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        ) as process:
            for line in process.stdout or ():
                print(f"{time.monotonic() - began_s:6.1f}  {line}", end="", flush=True)
        if process.returncode != 0:
            sys.exit(f"{python} -m sim verify exited with {process.returncode}; its time is void.")
        return {"wall_s": round(time.monotonic() - began_s, 1), "cpu_s": round(machine_cpu_s() - cpu_s, 1)}
