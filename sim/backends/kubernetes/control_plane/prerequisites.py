"""What a cluster needs before anything is created: an engine on this machine's own network, images, a free port."""

from __future__ import annotations

import fcntl
import platform
import random
import socket
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from sim.backends.images.ensure import ensure_images, resolve_present
from sim.errors import RigError
from sim.support.conda_forge import cache_folder
from sim.topology.plan.model import LOOPBACK
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker

COMPONENT, NODE_COMPONENT = "kubernetes", "kubernetes-node"
_COMPONENTS = (COMPONENT, NODE_COMPONENT, "pause", "network-tools")
# Below the ports that the kernel gives to outgoing connections, one of which could take it before the API server does.
_API_PORTS = range(20_000, 30_000)
_PORT_ATTEMPTS = 100


def require_local_engine(client: docker.DockerClient) -> None:
    """Raises RigError unless a container with the host's network shares this machine's loopback."""
    info = client.info()
    if not client.api.base_url.startswith("http+docker://") or client.api.base_url.endswith("ssh"):
        reason = "the engine is reached over the network"
    elif any("rootless" in option for option in info.get("SecurityOptions") or ()):
        reason = "the engine is rootless, so its containers have a network of their own"
    elif info.get("Name") != platform.node() or info.get("KernelVersion") != platform.release():
        reason = f"the engine runs on {info.get('Name')!r}, and sim on {platform.node()!r}"
    else:
        return
    raise RigError(
        "A cluster needs an engine that shares this machine's network.",
        evidence=reason,
        next_step="run sim on the engine's own Linux machine, with an engine that runs as root; or sim up",
    )


def cluster_images(
    client: docker.DockerClient, say: Callable[[str], None], components: Sequence[str] = _COMPONENTS
) -> Mapping[str, ResolvedImage]:
    """By component; built when missing. Raises RigError."""
    present = resolve_present(components, client=client)
    if len(present) == len(components):
        return present
    cache_folder().mkdir(parents=True, exist_ok=True)
    # Of two clusters that start at once, the second waits and finds the image.
    with (cache_folder() / f"{COMPONENT}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return ensure_images(components, say=say, client=client)


def free_api_port() -> int:
    for port in random.SystemRandom().sample(_API_PORTS, _PORT_ATTEMPTS):
        with socket.socket() as probe, suppress(OSError):
            probe.bind((LOOPBACK, port))
            return port
    raise RigError(f"No port from {_API_PORTS[0]} to {_API_PORTS[-1]} is free on {LOOPBACK}.")
