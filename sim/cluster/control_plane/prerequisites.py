"""What a cluster needs before anything is created: an engine that can run nodes, images, a free port."""

from __future__ import annotations

import random
import socket
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from sim.engine.connection import connect
from sim.engine.images.ensure import ensure_images, resolve_present
from sim.engine.images.processor import machine
from sim.errors import RigError, SimError
from sim.support.conda_forge import cache_folder
from sim.support.locks import wait_for_lock
from sim.topology.plan.model import LOOPBACK
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker

COMPONENT, NODE_COMPONENT, METRICS_COMPONENT = "kubernetes", "kubernetes-node", "metrics-server"
WITHOUT_METRICS = (NODE_COMPONENT, COMPONENT, "network-tools", "pause")
"""The slowest build first."""
WITH_METRICS = (METRICS_COMPONENT, *WITHOUT_METRICS)
# Below the ports that the kernel gives to outgoing connections, one of which could take it before the API server does.
_API_PORTS = range(20_000, 30_000)
_PORT_ATTEMPTS = 100
_PROCESSORS = ("x86_64", "aarch64")


def require_fit_engine(client: docker.DockerClient) -> None:
    """Checks that the engine can run nodes. Raises RigError."""
    if why := _why_unfit(client):
        raise RigError(
            f"sim's Kubernetes nodes cannot run here: {why}.",
            next_step="a cluster from kind, and sim verify --context NAME --deploy",
        )


def why_no_nodes() -> str:
    """Says why the engine can run no nodes. Empty also without an engine, which is another matter."""
    try:
        return _why_unfit(connect())
    except (SimError, OSError):
        return ""


def _why_unfit(client: docker.DockerClient) -> str:
    if any("rootless" in option for option in client.info().get("SecurityOptions") or ()):
        return "the engine is rootless"
    return "" if machine() in _PROCESSORS else f"the processor is {machine()}, and they need x86-64 or arm64"


def has_images(components: Sequence[str]) -> bool:
    """Whether their images are present. Raises RigError without an engine."""
    return len(resolve_present(components)) == len(components)


def cluster_images(
    client: docker.DockerClient, say: Callable[[str], None], components: Sequence[str] = WITH_METRICS
) -> Mapping[str, ResolvedImage]:
    """Returns the images by component; built when missing. Raises RigError."""
    present = resolve_present(components, client=client)
    missing = [component for component in components if component not in present]
    if not missing:
        return present
    cache_folder().mkdir(parents=True, exist_ok=True)
    # Of two clusters that start at once, the second waits and finds the image.
    with wait_for_lock(cache_folder() / f"{COMPONENT}.lock"):
        return {**present, **ensure_images(missing, say=say, client=client)}


def free_api_port() -> int:
    for port in random.SystemRandom().sample(_API_PORTS, _PORT_ATTEMPTS):
        with socket.socket() as probe, suppress(OSError):
            probe.bind((LOOPBACK, port))
            return port
    raise RigError(f"No port from {_API_PORTS[0]} to {_API_PORTS[-1]} is free on {LOOPBACK}.")
