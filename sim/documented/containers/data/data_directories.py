"""Replaces the data directory of a stopped server, and keeps its container, with its log and its other files."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import PurePosixPath

import docker
from docker.errors import DockerException

from sim.engine import labels
from sim.engine.connection import engine_message
from sim.engine.container.copying import copy_into
from sim.engine.host_helper import helper_image
from sim.errors import RigError
from sim.stacks.saved.state import owner_labels
from sim.topology.plan.model import ServerSpec

_EMPTYING_TIMEOUT_S = 600
_IS_DIRECTORY = 1 << 31
"""In the mode of a file as the engine reports it, which is Go's."""


def replace_data_directory(
    client: docker.DockerClient, stack_id: str, server: ServerSpec, archive: Iterable[bytes]
) -> None:
    """``archive`` is a tar archive of the directory itself. After any failure it can be repeated. Raises RigError."""
    container, path = labels.container_name(stack_id, server.name), PurePosixPath(server.data_path or "/")
    try:
        mounts = client.api.inspect_container(container)["Mounts"]
        if any(PurePosixPath(mount["Destination"]) == path for mount in mounts):
            _empty_volume(client, stack_id, container, path)
        else:
            _remove_directory(client, container, path)
        client.api.put_archive(container, str(path.parent), archive)
    except (DockerException, OSError) as error:
        raise RigError(
            f"The data of {server.name} could not be put back.", evidence=engine_message(error), next_step="sim doctor"
        ) from error


def _empty_volume(client: docker.DockerClient, stack_id: str, container: str, path: PurePosixPath) -> None:
    cleaner = client.containers.create(
        helper_image(client),
        ["find", str(path), "-mindepth", "1", "-delete"],
        user="root",
        volumes_from=[container],
        network_mode="none",
        labels=owner_labels(stack_id),
    )
    try:
        cleaner.start()
        if cleaner.wait(timeout=_EMPTYING_TIMEOUT_S)["StatusCode"]:
            said = cleaner.logs().decode(errors="replace")
            raise RigError(f"{path} of {container} could not be emptied.", evidence=said[-300:], next_step="sim doctor")
    finally:
        cleaner.remove(force=True)


def _remove_directory(client: docker.DockerClient, container: str, path: PurePosixPath) -> None:
    """No command runs in a stopped container. But the engine deletes a directory to make room for a file."""
    copy_into(client, container, str(path.parent), {path.name: b""}, 0o600)
    chunks, status = client.api.get_archive(container, str(path))
    if status["mode"] & _IS_DIRECTORY:
        raise RigError(f"The engine has not removed {path} of {container}.", next_step="sim doctor")
    for _ in chunks:  # the engine keeps the container locked until its answer has been read
        pass
