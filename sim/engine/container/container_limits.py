"""Engine operations that only faults need: change limits, build a second image, measure resource usage."""

from __future__ import annotations

import io
from typing import Any

import docker
from docker.errors import APIError, DockerException
from requests.exceptions import RequestException

from sim.engine import labels
from sim.engine.connection import engine_message
from sim.engine.container.state import Usage
from sim.errors import RigError
from sim.services.alert_sink.memory import working_set_bytes

_NANO = 1_000_000_000
VARIANT = "sim/variant"
"""Repository of images that differ from their originals only in a label. Each carries its stack's label."""


def change_limits(
    client: docker.DockerClient, container: str, server: str, memory_bytes: int | None, cpu_cores: float | None
) -> None:
    """Change a running container's limits; 0 removes a limit.

    The engine cannot remove a limit, so 0 sets it to the host's whole memory or CPU count. Raises RigError when the
    engine refuses, for example because the kernel cannot free enough memory.
    """
    wanted: dict[str, int] = {}
    try:
        host = client.info() if 0 in {memory_bytes, cpu_cores} else {}
        if memory_bytes is not None:
            wanted["Memory"] = wanted["MemorySwap"] = memory_bytes or int(host["MemTotal"])
        if cpu_cores is not None:
            wanted["NanoCPUs"] = round((cpu_cores or float(host["NCPU"])) * _NANO)
        # docker-py's update call does not support NanoCPUs, and a container created with NanoCPUs accepts no CPU quota.
        answer = client.api._post_json(client.api._url("/containers/{0}/update", container), data=wanted)  # noqa: SLF001
        client.api._raise_for_status(answer)  # noqa: SLF001 - as above
    except (DockerException, RequestException) as error:
        raise RigError(f"The limits of {server} could not be changed.", evidence=engine_message(error)) from error


def usage(client: docker.DockerClient, container: str, server: str) -> Usage:
    """Current usage by the kernel's counters. Raises RigError when the engine returns no statistics."""
    try:
        seen: dict[str, Any] = client.api.stats(container, stream=False, one_shot=True)
        cpu, memory = seen["cpu_stats"], seen["memory_stats"]
        return Usage(
            throttled_periods=int(cpu["throttling_data"]["throttled_periods"]),
            # An exited container has no memory statistics.
            memory_bytes=working_set_bytes(memory["usage"], memory["stats"]) if memory else 0,
            periods=int(cpu["throttling_data"]["periods"]),
            cpu_s=int(cpu["cpu_usage"]["total_usage"]) / _NANO,
        )
    except (DockerException, RequestException, KeyError, ValueError) as error:
        raise RigError(f"The engine returned no statistics for {server}.", evidence=engine_message(error)) from error


def make_variant(client: docker.DockerClient, stack_id: str, server: str, reference: str) -> str:
    """Build an image with the same content as ``reference`` but another digest; return its reference."""
    tag = f"{VARIANT}:{stack_id}-{server}"
    recipe = f"FROM {reference}\nLABEL {labels.STACK}={stack_id}\n"
    try:
        client.images.build(fileobj=io.BytesIO(recipe.encode()), tag=tag, rm=True, forcerm=True)
    except (DockerException, RequestException, TypeError) as error:
        raise RigError(f"No second image for {server} could be made.", evidence=engine_message(error)) from error
    return tag


def remove_variants(client: docker.DockerClient, stack_id: str) -> int:
    """Remove the stack's variant images and return how many were removed.

    Images still in use are left for the next call.
    """
    gone = 0
    for image in client.api.images(filters={"label": f"{labels.STACK}={stack_id}"}):
        for tag in image["RepoTags"] or ():
            if tag.startswith(f"{VARIANT}:"):
                try:
                    client.api.remove_image(tag, force=True)
                except APIError as error:
                    if error.status_code not in {404, 409}:
                        raise
                else:
                    gone += 1
    return gone
