"""Edits a file of a container, which need not run."""

from __future__ import annotations

import io
import tarfile
from collections.abc import Callable
from pathlib import PurePosixPath

import docker
from docker.errors import NotFound

from sim.engine import labels
from sim.engine.connection import engine_message
from sim.errors import RigError


def edit_file(
    client: docker.DockerClient, stack_id: str, server: str, path: str, change: Callable[[bytes], bytes]
) -> None:
    """Replace the file's content, and keep its owner and mode. Does nothing if there is no such file."""
    container = labels.container_name(stack_id, server)
    try:
        chunks, _ = client.api.get_archive(container, path)
        client.api.put_archive(container, str(PurePosixPath(path).parent), _changed(b"".join(chunks), change))
    except NotFound:
        return
    except OSError as error:
        raise RigError(
            f"{path} of {server} could not be changed.", evidence=engine_message(error), next_step="sim doctor"
        ) from error


def _changed(archive: bytes, change: Callable[[bytes], bytes]) -> bytes:
    written = io.BytesIO()
    with tarfile.open(fileobj=io.BytesIO(archive)) as old, tarfile.open(fileobj=written, mode="w") as new:
        for member in old:
            if file := old.extractfile(member):
                content = change(file.read())
                member.size = len(content)
                new.addfile(member, io.BytesIO(content))
    return written.getvalue()
