"""What a cluster needs before anything is created: an engine on this machine's own network, images, a free port."""

from __future__ import annotations

import fcntl
import platform
import random
import socket
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from sim.backends.containers.engine import connect
from sim.backends.images.ensure import ensure_images, resolve_present
from sim.backends.images.processor import machine
from sim.errors import RigError, SimError
from sim.support.conda_forge import cache_folder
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
_PROCESSOR = "x86_64"
"""The only one for which Kubernetes' programs are locked."""


def require_local_engine(client: docker.DockerClient) -> None:
    """Raises RigError unless Kubernetes' programs run here, and their containers share this machine's loopback."""
    require_supported_machine()
    if why := _why_not_local(client):
        raise RigError(
            "A cluster needs an engine that shares this machine's network.",
            evidence=why,
            next_step="run sim on the engine's own Linux machine, with an engine that runs as root; or sim up",
        )


def require_supported_machine() -> None:
    """Raises RigError, before anything is built or an engine is missed."""
    if why := _why_not_this_machine():
        raise RigError(
            f"sim's Kubernetes nodes cannot run here: {why}.",
            next_step="a cluster from kind, and sim verify --context NAME --deploy",
        )


def why_no_nodes() -> str:
    """Empty also without an engine, which is another matter."""
    try:
        return _why_not_this_machine() or _why_not_local(connect())
    except SimError:
        return ""


def _why_not_this_machine() -> str:
    if (system := platform.system()) != "Linux":
        return f"this is {'macOS' if system == 'Darwin' else system}, and they need Linux"
    return "" if machine() == _PROCESSOR else f"the processor is {machine()}, and they are built for {_PROCESSOR}"


def _why_not_local(client: docker.DockerClient) -> str:
    info = client.info()
    if not client.api.base_url.startswith("http+docker://") or client.api.base_url.endswith("ssh"):
        return "the engine is reached over the network"
    if any("rootless" in option for option in info.get("SecurityOptions") or ()):
        return "the engine is rootless, so its containers have a network of their own"
    if info.get("Name") != platform.node() or info.get("KernelVersion") != platform.release():
        return f"the engine runs on {info.get('Name')!r}, and sim on {platform.node()!r}"
    return ""


def has_images(components: Sequence[str]) -> bool:
    """Raises RigError without an engine."""
    return len(resolve_present(components)) == len(components)


def cluster_images(
    client: docker.DockerClient, say: Callable[[str], None], components: Sequence[str] = WITH_METRICS
) -> Mapping[str, ResolvedImage]:
    """By component; built when missing. Raises RigError."""
    present = resolve_present(components, client=client)
    missing = [each for each in components if each not in present]
    if not missing:
        return present
    cache_folder().mkdir(parents=True, exist_ok=True)
    # Of two clusters that start at once, the second waits and finds the image.
    with (cache_folder() / f"{COMPONENT}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return {**present, **ensure_images(missing, say=say, client=client)}


def free_api_port() -> int:
    for port in random.SystemRandom().sample(_API_PORTS, _PORT_ATTEMPTS):
        with socket.socket() as probe, suppress(OSError):
            probe.bind((LOOPBACK, port))
            return port
    raise RigError(f"No port from {_API_PORTS[0]} to {_API_PORTS[-1]} is free on {LOOPBACK}.")
