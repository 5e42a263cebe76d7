"""A copy of the Laravel example, and commands in it."""

from __future__ import annotations

import json
import os
import secrets
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import docker

from sim.engine.connection import connect
from tests.unit.samples.own_programs import EXAMPLE

TIMEOUT_S = 1200


@dataclass(frozen=True)
class Project:
    """A copy of the example, with a stack's name and a state folder of its own."""

    folder: Path
    stack: str

    @property
    def environment(self) -> dict[str, str]:
        return {**os.environ, "SIM_STACK": self.stack, "XDG_STATE_HOME": str(self.folder.parent / "state")}

    def run(self, line: str) -> subprocess.CompletedProcess[str]:
        words = [sys.executable, "-m", *shlex.split(line)]
        return subprocess.run(
            words,
            cwd=self.folder,
            env=self.environment,
            check=False,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
        )

    def output(self, line: str) -> str:
        done = self.run(line)
        assert done.returncode == 0, f"{line}\n{done.stdout}\n{done.stderr}"
        return done.stdout

    def variables(self, name: str) -> dict[str, str]:
        return json.loads(self.output(f"sim env {name} --format json"))

    def containers(self) -> list[docker.models.containers.Container]:
        return connect().containers.list(all=True, filters={"label": f"sim.stack={self.stack}"}, ignore_removed=True)


@contextmanager
def copy_of_example(folder: Path) -> Iterator[Project]:
    project = Project(shutil.copytree(EXAMPLE, folder / "laravel"), f"test-own-{secrets.token_hex(3)}")
    try:
        yield project
    finally:
        project.run("sim down")
