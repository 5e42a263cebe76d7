"""Keeps images of the engine as a registry has them: a manifest, a configuration and layers, each by its digest.

``docker save`` takes seconds for each image, so the user's cache keeps the result while the engine has the image.
"""

from __future__ import annotations

import hashlib
import io
import json
import posixpath
import re
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO, TYPE_CHECKING, Any

from docker.errors import DockerException

from sim.engine.connection import engine_message
from sim.engine.images.leftovers import task_labels
from sim.errors import RigError
from sim.support.conda_forge import cache_folder
from sim.support.locks import try_lock_file, wait_for_lock
from sim.support.whole_files import replace_file

if TYPE_CHECKING:
    import docker

MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json"
_CONFIG_TYPE = "application/vnd.oci.image.config.v1+json"
_LAYER_TYPE = "application/vnd.oci.image.layer.v1.tar"
_COMPRESSIONS = {b"\x1f\x8b": "+gzip", b"\x28\xb5": "+zstd"}
_DIGEST = re.compile(r"sha256:([0-9a-f]{64})")
_CHUNK_BYTES = 1 << 20


def blob_path(digest: str) -> Path | None:
    """None for what is no digest, or not kept."""
    found = _DIGEST.fullmatch(digest)
    path = _folder("blobs") / found[1] if found else None
    return path if path and path.is_file() else None


def exported(client: docker.DockerClient, image_id: str) -> str:
    """The digest of the image's manifest. Raises RigError."""
    note = _folder("images") / image_id.removeprefix("sha256:")
    try:
        if not note.is_file():
            _remove_unused(client)
            locks = _folder("locks")
            with wait_for_lock(locks / "blobs", shared=True), wait_for_lock(locks / note.name[:2]):
                if not note.is_file():
                    replace_file(note, _export(client, image_id).encode())
        return note.read_text()
    except (DockerException, OSError, tarfile.TarError) as error:
        raise RigError(
            f"The image {image_id[:19]} could not be copied from the engine to {note.parents[1]}.",
            evidence=engine_message(error),
            next_step="sim doctor",
        ) from error


def _folder(name: str) -> Path:
    folder = cache_folder() / "layers" / name
    folder.mkdir(parents=True, exist_ok=True, mode=0o700)  # a user's image may have secrets
    return folder


def _export(client: docker.DockerClient, image_id: str) -> str:
    config, layers = _saved(client, image_id) or _flattened(client, image_id)
    return _keep_json(
        {
            "schemaVersion": 2,
            "mediaType": MANIFEST_TYPE,
            "config": _descriptor(config, _CONFIG_TYPE),
            "layers": [_descriptor(layer, _LAYER_TYPE) for layer in layers],
        }
    )


def _saved(client: docker.DockerClient, image_id: str) -> tuple[str, list[str]] | None:
    """The digests of the configuration and the layers. None if ``docker save`` leaves one of them out.

    The containerd image store does: it never downloads a layer that it has unpacked before in another compression.
    """
    digests: dict[str, str] = {}
    links: dict[str, str] = {}
    with tarfile.open(fileobj=_Chunks(client.api.get_image(image_id)), mode="r|", bufsize=_CHUNK_BYTES) as archive:  # type: ignore[call-overload]
        for member in archive:
            if member.issym():  # a layer that the image has twice
                links[member.name] = posixpath.normpath(posixpath.join(member.name, "..", member.linkname))
            elif content := archive.extractfile(member):
                digests[member.name] = _keep(content)
    try:
        (saved,) = json.loads(_path(digests["manifest.json"]).read_bytes())
        return digests[saved["Config"]], [digests[links.get(name, name)] for name in saved["Layers"]]
    except (KeyError, TypeError, ValueError):
        return None


def _flattened(client: docker.DockerClient, image_id: str) -> tuple[str, list[str]]:
    """As ``_saved``, with one layer: the files of a container that is never started."""
    api = client.api
    image = api.inspect_image(image_id)
    container = api.create_container(image_id, ["none"], network_disabled=True, labels=task_labels("flatten"))
    try:
        layer = _keep(_Chunks(api.export(container)))
    finally:
        api.remove_container(container, v=True, force=True)
    platform = {"architecture": image["Architecture"], "os": image["Os"]}
    return _keep_json(platform | {"config": image["Config"], "rootfs": {"type": "layers", "diff_ids": [layer]}}), [
        layer
    ]


class _Chunks:
    """A stream's reader takes whatever length comes."""

    def __init__(self, chunks: Iterator[bytes]) -> None:
        self._chunks = chunks

    def read(self, _size: int) -> bytes:
        return next(self._chunks, b"")


def _path(digest: str) -> Path:
    return _folder("blobs") / digest.removeprefix("sha256:")


def _keep_json(document: dict[str, Any]) -> str:
    return _keep(io.BytesIO(json.dumps(document).encode()))


def _keep(content: IO[bytes] | _Chunks) -> str:
    hashed = hashlib.sha256()
    with tempfile.NamedTemporaryFile(dir=_folder("blobs"), delete=False) as draft:
        while chunk := content.read(_CHUNK_BYTES):
            hashed.update(chunk)
            draft.write(chunk)
    Path(draft.name).replace(_path(hashed.hexdigest()))
    return f"sha256:{hashed.hexdigest()}"


def _descriptor(digest: str, media_type: str) -> dict[str, Any]:
    with _path(digest).open("rb") as file:
        compression = _COMPRESSIONS.get(file.read(2), "")
    return {"mediaType": media_type + compression, "digest": digest, "size": _path(digest).stat().st_size}


def _remove_unused(client: docker.DockerClient) -> None:
    """Left to the next export while another is under way."""
    with (_folder("locks") / "blobs").open("a") as lock:
        if not try_lock_file(lock):
            return
        present = {image.removeprefix("sha256:") for image in client.api.images(quiet=True)}
        used: set[Path] = set()
        for note in _folder("images").iterdir():
            manifest = blob_path(note.read_text()) if note.name in present else None
            if manifest is None:
                note.unlink()
                continue
            parts = json.loads(manifest.read_bytes())
            used |= {manifest, *(_path(part["digest"]) for part in (parts["config"], *parts["layers"]))}
        for blob in set(_folder("blobs").iterdir()) - used:
            blob.unlink()
