"""Runs a server's image in a temporary container: another command, separate limits, no network; removed afterwards."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import docker
from docker.errors import APIError, DockerException
from docker.models.containers import Container
from requests.exceptions import RequestException

from sim.engine.container.state import Limits, OneOffResult, ServerState
from sim.engine.container.ulimits import ulimits
from sim.errors import RigError

_POLL_S = 0.25
_NANO = 1_000_000_000


def run_one_off(
    client: docker.DockerClient,
    image: str,
    command: Sequence[str],
    limits: Limits,
    probe: tuple[Sequence[str], float],
    **options: Any,
) -> OneOffResult:
    """Run ``image`` until the ``probe`` command succeeds in the container, its timeout expires or the container exits.

    ``probe`` is (command, timeout in seconds); ``options`` are passed to the engine (labels, environment). Raises
    RigError when the engine refuses.
    """
    ready, within_s = probe
    container: Container | None = None
    try:
        container = client.containers.run(
            image,
            list(command),
            detach=True,
            network_mode="none",
            mem_limit=limits.memory_bytes,
            memswap_limit=limits.memory_bytes,
            nano_cpus=round(limits.cpu_cores * _NANO),
            security_opt=["no-new-privileges"],
            ulimits=ulimits(client),
            **options,
        )
        return run_until_ready(container, ready, within_s)
    except (DockerException, RequestException) as error:
        raise RigError(f"{image} could not be run by itself.", evidence=str(error)[:500]) from error
    finally:
        if container is not None:
            with suppress(DockerException, RequestException):
                container.remove(force=True, v=True)


def run_until_ready(container: Container, ready: Sequence[str], within_s: float) -> OneOffResult:
    began_s = time.monotonic()
    while time.monotonic() < began_s + within_s:
        container.reload()
        if container.status != "running":
            break
        with suppress(APIError):  # the container may exit between the status check and the exec
            if container.exec_run(list(ready)).exit_code == 0:
                return OneOffResult(_state(container), time.monotonic() - began_s)
        time.sleep(_POLL_S)
    container.reload()
    return OneOffResult(_state(container), None)


def _state(container: Container) -> ServerState:
    status = container.attrs["State"]
    ended = status["Status"] == "exited"
    return ServerState(status["Status"], status["ExitCode"] if ended else None, bool(status["OOMKilled"]))
