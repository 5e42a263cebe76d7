"""The open-files limit of a container. One above the engine's own hard limit can keep it from starting."""

from __future__ import annotations

import docker
from docker.types import Ulimit

from sim.engine.host_helper import ask_host
from sim.engine.on_host import machine
from sim.support.open_files import OPEN_FILES

_KERNELS_DEFAULT = 4096
"""For the containers that build the first images. An engine's default may be 1024, or so high that Erlang fails."""


def ulimits(client: docker.DockerClient, wanted: int = OPEN_FILES) -> list[Ulimit]:
    """For ``containers.create``."""
    limit = min(wanted, ask_host(client, machine.max_open_files) or _KERNELS_DEFAULT)
    return [Ulimit(name="nofile", soft=limit, hard=limit)]
