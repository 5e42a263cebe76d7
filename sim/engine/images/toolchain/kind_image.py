"""Takes Kubernetes' programs from kind's node image, which the Kubernetes project builds for x86-64 and arm64.

The kubelet is a file in it. The others are in their own images, whose layers containerd's store has, still packed.
Sources: kind, pkg/build/nodeimage; Kubernetes, build/server-image/Dockerfile; CoreDNS, Dockerfile.
"""

from __future__ import annotations

import shutil
import tarfile
import tempfile
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import docker
from docker.errors import DockerException, ImageNotFound

from sim.engine.images.leftovers import task_labels
from sim.engine.images.registry import Registries
from sim.engine.images.resolution import ImageUnavailableError

KUBELET = "/usr/bin/kubelet"
LAYERS = "/var/lib/containerd/io.containerd.content.v1.content/blobs/sha256"


def kind_programs(registries: Registries, reference: str, names: Collection[str], folder: Path) -> dict[str, Path]:
    """Returns the programs by name, as files in the folder. Raises ImageUnavailableError."""
    client = registries.client
    try:
        container = client.api.create_container(_obtain(registries, reference), ["none"], labels=task_labels("copy"))
        try:
            with _archive_of(client, container["Id"], KUBELET, folder) as archive:
                _extract(archive, names, folder)
            with _archive_of(client, container["Id"], LAYERS, folder) as store:
                for blob in filter(None, map(store.extractfile, store)):
                    with suppress(tarfile.ReadError), tarfile.open(fileobj=blob) as layer:  # some are manifests
                        _extract(layer, names, folder)
        finally:
            client.api.remove_container(container, force=True, v=True)
    except (DockerException, OSError) as error:
        raise ImageUnavailableError(f"{reference} could not be read", str(error)[:300]) from error
    if missing := [name for name in names if not (folder / name).is_file()]:
        raise ImageUnavailableError(f"{reference} has no {', '.join(missing)}")
    return {name: folder / name for name in names}


def _obtain(registries: Registries, reference: str) -> str:
    try:
        return str(registries.client.api.inspect_image(reference)["Id"])
    except ImageNotFound:
        return registries.pull(reference)


@contextmanager
def _archive_of(client: docker.DockerClient, container: str, path: str, folder: Path) -> Iterator[tarfile.TarFile]:
    with tempfile.TemporaryFile(dir=folder) as spool:
        spool.writelines(client.api.get_archive(container, path)[0])
        spool.seek(0)
        with tarfile.open(fileobj=spool) as archive:
            yield archive


def _extract(archive: tarfile.TarFile, names: Collection[str], folder: Path) -> None:
    for member in archive:
        name = member.name.removeprefix("./").removeprefix("usr/local/bin/")
        if name in names and member.isfile() and (program := archive.extractfile(member)):
            with (folder / name).open("wb") as file:
                shutil.copyfileobj(program, file)
            (folder / name).chmod(0o755)
