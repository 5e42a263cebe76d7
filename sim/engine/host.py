"""The engine's host: its size, its free memory and its load."""

from __future__ import annotations

import os
import platform
from typing import TYPE_CHECKING, Any

from sim.engine.connection import no_answer
from sim.engine.host_facts import Host, HostLoad
from sim.engine.on_host import machine
from sim.engine.tunnel.sharing import CROSSED, is_tunnelled

if TYPE_CHECKING:
    import docker


def available_memory_bytes(client: docker.DockerClient) -> tuple[int, int]:
    """(available memory in bytes, CPUs). Before the images are built, the total memory: the API reports no more."""
    from sim.engine.host_helper import ask_host  # noqa: PLC0415 - the docker library is slow to load

    info = _info(client)
    return ask_host(client, machine.available_memory_bytes) or int(info["MemTotal"]), int(info["NCPU"])


def load(client: docker.DockerClient) -> HostLoad | None:
    """CPU time and running processes. None where they cannot be read."""
    from sim.engine.host_helper import ask_host  # noqa: PLC0415 - as above

    counters = ask_host(client, machine.load)
    return HostLoad(*counters) if counters else None


def describe(client: docker.DockerClient) -> Host:
    info = _info(client)
    return Host(
        cpus=int(info["NCPU"]),
        memory_bytes=int(info["MemTotal"]),
        kernel=str(info["KernelVersion"]),
        engine=f"Docker {info['ServerVersion']}{f' ({CROSSED})' if is_tunnelled() else ''}",
        python=platform.python_version(),
    )


def describe_without_engine() -> Host:
    """This machine, for a run that uses no engine."""
    return Host(os.cpu_count() or 1, 0, platform.release(), "none", platform.python_version())


def _info(client: docker.DockerClient) -> dict[str, Any]:
    from docker.errors import DockerException  # noqa: PLC0415 - the docker library is slow to load

    try:
        return dict(client.info())
    except (DockerException, OSError) as error:
        raise no_answer(error) from error
