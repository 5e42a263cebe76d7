"""Runs a service's migration like an init container: in the pod, to its end, before the service starts."""

from __future__ import annotations

import shlex
import time
from contextlib import suppress
from dataclasses import replace
from threading import Event

from docker.errors import DockerException

from sim.documented.containers.pod.pod_containers import PodContainers
from sim.engine import labels
from sim.engine.output.log_excerpt import log_excerpt
from sim.errors import MigrationFailed
from sim.topology.plan.model import ServerSpec

_POLL_S = 0.2
_LOG_LINES = 300


def migrate(containers: PodContainers, server: ServerSpec, cancelled: Event) -> None:
    """Does nothing for a server without a migration. Raises MigrationFailed with its output, DockerException."""
    if server.program is None or not server.program.migration:
        return
    command = server.program.migration
    step = replace(server, command=command, replaces_entrypoint=True)
    try:
        container = containers.server(step, labels.ROLE_MIGRATION).start().get_wrapped_container()
    except DockerException as error:
        raise _failed(server, command, "could not be started", str(getattr(error, "explanation", error))) from error
    try:
        ends_s = time.monotonic() + server.ready_timeout_s
        while container.status != "exited" and time.monotonic() < ends_s and not cancelled.wait(_POLL_S):
            container.reload()
        state = container.attrs["State"]
        if container.status != "exited":
            how = f"did not finish within {server.ready_timeout_s:g} s"
        elif state["ExitCode"]:
            how = f"ended with {state['ExitCode']}{', out of memory' if state['OOMKilled'] else ''}"
        else:
            return
        raise _failed(server, command, how, log_excerpt(container.logs(tail=_LOG_LINES).decode(errors="replace")))
    finally:
        with suppress(DockerException):
            container.remove(force=True, v=True)


def _failed(server: ServerSpec, command: tuple[str, ...], how: str, output: str) -> MigrationFailed:
    return MigrationFailed(
        server.name,
        f"The migration of {server.app} ({shlex.join(command)}) {how}.",
        evidence=output,
        next_step="correct it, or its `migration` in the topology; `migration: []` skips it",
    )
