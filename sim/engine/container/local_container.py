"""Testcontainers' container, for an image that sim has resolved: nothing is pulled, so no setting for pulls applies.

Left to itself, Testcontainers puts its hub prefix before the name, logs in with ``DOCKER_AUTH_CONFIG``, looks for an
engine of its own choice and pulls its reaper. sim's watchdog does the reaper's work, and needs no image.
"""

from __future__ import annotations

import io
import tarfile
import threading
from collections.abc import Sequence
from typing import Any

import docker
from testcontainers.core import container as library
from testcontainers.core.config import testcontainers_config
from testcontainers.core.container import DockerContainer
from testcontainers.core.docker_client import DockerClient
from testcontainers.core.labels import create_labels

from sim.engine.client import EngineClient
from sim.engine.connection import address_of
from sim.topology.plan.model import FileSpec

__all__ = ["DockerContainer", "container_of"]

_SUBSTITUTING = threading.Lock()


def container_of(
    client: docker.DockerClient, image: str, files: Sequence[FileSpec] = (), **options: Any
) -> DockerContainer:
    """Not yet created, on the engine of ``client``. Starting it raises ImageNotFound when the image is not there."""
    if address := address_of(client):  # containers start side by side, each with connections of its own
        client = EngineClient(address.url, address.certificates, client.api.api_version, client.api.timeout)
    testcontainers_config.ryuk_disabled = True
    # The constructor takes no client. It makes one from this name, and that one would log in at once.
    names = vars(library)
    with _SUBSTITUTING:
        names["DockerClient"] = lambda: _Engine(client, files)
        try:
            container = DockerContainer(image, **options)
        finally:
            names["DockerClient"] = DockerClient
    container.image = image
    return container


class _Engine(DockerClient):
    def __init__(self, client: docker.DockerClient, files: Sequence[FileSpec]) -> None:
        self.client = client
        self._files = files

    def create(self, image: str, *arguments: Any, **options: Any) -> Any:
        labels = create_labels(image, options.pop("labels", None))
        return self.client.containers.create(image, *arguments, labels=labels, **options)

    def start(self, container: Any) -> None:
        """Testcontainers sends each file by itself, and the engine starts a process for each archive."""
        if self._files:
            container.put_archive("/", _archive(self._files))
        container.start()


def _archive(files: Sequence[FileSpec]) -> bytes:
    held = io.BytesIO()
    with tarfile.open(fileobj=held, mode="w") as archive:
        for file in files:
            content, entry = file.content.encode(), tarfile.TarInfo(file.path)
            entry.size, entry.mode = len(content), file.mode
            archive.addfile(entry, io.BytesIO(content))
    return held.getvalue()
