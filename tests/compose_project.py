"""Runs Docker Compose, from a container of its own, on a project rendered from the plan."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import docker
import yaml
from docker.models.containers import Container

from sim.documented.render.compose import render_compose, render_secrets
from sim.engine.images.ensure import ensure_images
from sim.stacks.saved.secrets import generate
from sim.topology.model import Topology
from sim.topology.plan.model import Plan

_SOCKET = "/var/run/docker.sock"


@dataclass(frozen=True, slots=True)
class ComposeProject:
    """A project's folder, and the container that runs Compose on it."""

    runner: Container
    directory: Path

    def call(self, *words: str) -> tuple[int, str]:
        """Run ``docker compose WORDS`` on the project and return its exit code and output."""
        result = self.runner.exec_run(["docker-compose", "--project-directory", str(self.directory), *words])
        return int(result.exit_code), result.output.decode(errors="replace")


def _with_health_check_interval(text: str, interval: str) -> str:
    document: dict[str, Any] = yaml.safe_load(text)
    for service in document["services"].values():
        if "healthcheck" in service:
            service["healthcheck"]["interval"] = interval
            service["healthcheck"]["retries"] = 600
    return yaml.safe_dump(document, sort_keys=False)


def write_project(
    directory: Path, plan: Plan, topology: Topology, *, initialised: bool, probe_interval: str | None = None
) -> None:
    text = render_compose(plan, topology, initialised=initialised)
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "compose.yaml").write_text(
        _with_health_check_interval(text, probe_interval) if probe_interval else text
    )
    (directory / ".env").write_text(render_secrets(generate(plan.secret_names)))


@contextmanager
def compose_runner(client: docker.DockerClient, directory: Path) -> Iterator[ComposeProject]:
    """Start a container that runs Compose; on exit, remove the project and the container."""
    image = ensure_images(["compose"], say=print)["compose"]
    runner = client.containers.run(
        image.reference,
        entrypoint=["sleep", "infinity"],
        detach=True,
        init=True,
        working_dir=str(directory),
        volumes={_SOCKET: {"bind": _SOCKET, "mode": "rw"}, str(directory): {"bind": str(directory), "mode": "rw"}},
    )
    project = ComposeProject(runner, directory)
    try:
        yield project
    finally:
        project.call("down", "-v", "-t", "0", "--remove-orphans")
        runner.remove(force=True)
