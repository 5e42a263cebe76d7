"""Copies files into a container through the engine's API, since an engine in a VM cannot mount this machine's."""

from __future__ import annotations

import io
import tarfile
from collections.abc import Mapping
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import docker


def copy_into(client: docker.DockerClient, container: str, folder: str, files: Mapping[str, bytes], mode: int) -> None:
    """The files belong to root. ``folder`` must exist, and the container need not run. Raises the engine's errors."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size, member.mode = len(content), mode
            archive.addfile(member, io.BytesIO(content))
    client.api.put_archive(container, folder, packed.getvalue())
