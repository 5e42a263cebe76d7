"""Exports all images to one file and imports it on a machine without network access, with checksums.

The file is a tar with two members: ``images.tar``, as the engine saves it, then ``manifest.json``, which has the hash
of ``images.tar`` and each image's name and content id. The manifest comes last, so a truncated file has none.
"""

from __future__ import annotations

import hashlib
import io
import json
import re
import tarfile
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO, TYPE_CHECKING, Any, cast

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.engine.images.candidate import REPOSITORY, base_name
from sim.engine.images.events import error_in
from sim.engine.images.golden import LABEL_GOLDEN_OF
from sim.engine.images.lock import Lock
from sim.engine.images.reference import short_reference
from sim.engine.images.store import local_images
from sim.errors import BadInput, RigError
from sim.nesting import parse_stored_json
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker

_FORMAT = "sim-images"
_SCHEMA = 1
_IMAGES, _MANIFEST = "images.tar", "manifest.json"
_CHUNK_BYTES = 1 << 20
_LARGEST_MANIFEST_BYTES = 1 << 20
_SAVE_TIMEOUT_S = 600
_LOADED = re.compile(r"Loaded image: (\S+)")
_NOT_UNPACKED = re.compile(r"Error unpacking image.*")  # the containerd image store reports this as progress


@dataclass(frozen=True, slots=True)
class ArchivedImage:
    """One image in the archive."""

    name: str
    digest: str


def exportable_images(
    client: docker.DockerClient, lock: Lock, present: Mapping[str, ResolvedImage]
) -> tuple[ArchivedImage, ...]:
    """The present images, the snapshots and official layouts made from them, and the base image of builds.

    Raises RigError when an image that a stack needs is missing.
    """
    absent = [name for name in lock.servers if name not in present]
    if absent:
        raise RigError(f"Not present: {', '.join(absent)}.", next_step="sim images ensure, then export again")
    digests, base = {image.digest for image in present.values()}, base_name(lock)
    layouts = tuple(f"{REPOSITORY}/{component}:official-" for component in present)
    derived = [
        ArchivedImage(tag, str(image["Id"]))
        for tag, image in local_images(client).by_tag.items()
        if (image.get("Labels") or {}).get(LABEL_GOLDEN_OF) in digests or tag.startswith((*layouts, base))
    ]
    return (*(ArchivedImage(image.reference, image.digest) for image in present.values()), *derived)


def export_images(client: docker.DockerClient, images: Iterable[ArchivedImage], target: Path) -> int:
    """Write the archive and return its size in bytes.

    An existing file is replaced only when the new one is complete.
    """
    listed = tuple(images)
    unfinished = target.with_name(target.name + ".part")
    try:
        with unfinished.open("wb+") as file:
            _write(client, listed, file)
            _require_complete(file)
        unfinished.replace(target)
        return target.stat().st_size
    except (DockerException, RequestException) as error:
        raise RigError("The engine did not export its images.", evidence=str(error)[:300]) from error
    except OSError as error:
        raise RigError(f"{target} cannot be written.", evidence=str(error), next_step="name another place") from error
    finally:
        with suppress(OSError):
            unfinished.unlink(missing_ok=True)


def _write(client: docker.DockerClient, images: tuple[ArchivedImage, ...], file: IO[bytes]) -> None:
    """Stream the images first, then fill in the first member's header: its size is not known before."""
    file.seek(tarfile.BLOCKSIZE)
    api = client.api
    # docker-py saves one image at a time; only a request for all images together stores shared layers once.
    answer = api.get(
        f"{api.base_url}/v{api.api_version}/images/get",
        params={"names": [image.name for image in images]},
        stream=True,
        timeout=_SAVE_TIMEOUT_S,
    )
    answer.raise_for_status()
    digest, size = hashlib.sha256(), 0
    for chunk in answer.iter_content(_CHUNK_BYTES):
        file.write(chunk)
        digest.update(chunk)
        size += len(chunk)
    file.write(bytes(-size % tarfile.BLOCKSIZE))
    manifest = json.dumps(
        {
            "format": _FORMAT,
            "schema": _SCHEMA,
            "images_sha256": digest.hexdigest(),
            "images_bytes": size,
            "images": [{"name": image.name, "digest": image.digest} for image in images],
        },
        indent=1,
    ).encode()
    _member(file, _MANIFEST, len(manifest))
    file.write(manifest + bytes(-len(manifest) % tarfile.BLOCKSIZE))
    file.write(bytes(2 * tarfile.BLOCKSIZE))
    file.seek(0)
    _member(file, _IMAGES, size)


def _require_complete(file: IO[bytes]) -> None:
    """The containerd image store leaves out, without an error, a layer that it has in another compression only."""
    file.seek(tarfile.BLOCKSIZE)
    try:
        with tarfile.open(fileobj=file, mode="r:") as saved:
            present = set(saved.getnames())
            images = json.load(saved.extractfile(_MANIFEST) or io.BytesIO()) or ()
    except (tarfile.TarError, KeyError, ValueError) as error:
        raise RigError("The engine did not export its images.", evidence=str(error)[:300]) from error
    for image in images:
        if missing := {image["Config"], *(image["Layers"] or ())} - present:
            names = " ".join(image["RepoTags"] or ())
            raise RigError(
                f"The engine can run {names or 'an image'}, but has not kept all of its layers to export.",
                evidence=f"docker save omitted {min(missing)}",
                next_step="remove it and the images that share its layers (docker image rm), then sim images ensure",
            )


def _member(file: IO[bytes], name: str, size: int) -> None:
    info = tarfile.TarInfo(name)
    info.size, info.mode = size, 0o644
    # GNU's header fits any size in one block; the default format may need two.
    file.write(info.tobuf(tarfile.GNU_FORMAT))


def import_images(client: docker.DockerClient, source: Path) -> tuple[ArchivedImage, ...]:
    """Verify the archive, then load it. Raises BadInput when it is no such archive, truncated or altered."""
    loaded: set[str] = set()
    try:
        with tarfile.open(source, mode="r:") as file:
            manifest = _manifest(file, source)
            images = _verified(file, manifest, source)
            try:
                for event in client.api.load_image(images):
                    if failure := error_in(event) or "".join(_NOT_UNPACKED.findall(event.get("stream", ""))):
                        raise RigError(f"The engine did not load {source}.", evidence=failure[:300])
                    loaded.update(map(short_reference, _LOADED.findall(event.get("stream", ""))))
            except (DockerException, RequestException) as error:
                raise RigError(f"The engine did not load {source}.", evidence=str(error)[:300]) from error
    except (tarfile.TarError, EOFError) as error:
        raise _foreign(source, str(error)) from error
    except OSError as error:
        raise BadInput(f"{source} cannot be read.", evidence=str(error)) from error
    listed = tuple(ArchivedImage(str(i["name"]), str(i["digest"])) for i in manifest["images"])
    # An image's id differs between the engine's two kinds of store, so the engine's own word comes first.
    _check_arrival(client, tuple(image for image in listed if short_reference(image.name) not in loaded))
    return listed


def _manifest(file: tarfile.TarFile, source: Path) -> Mapping[str, Any]:
    names = file.getnames()
    if names != [_IMAGES, _MANIFEST]:
        raise _foreign(source, f"it holds {', '.join(names[:5]) or 'nothing'}")
    member = file.getmember(_MANIFEST)
    reader = file.extractfile(member)
    if reader is None or member.size > _LARGEST_MANIFEST_BYTES:
        raise _foreign(source, "its manifest is not one")
    try:
        manifest = parse_stored_json(reader.read(), source)
        known = manifest["format"] == _FORMAT and manifest["schema"] == _SCHEMA
        sound = all(isinstance(i["name"], str) and isinstance(i["digest"], str) for i in manifest["images"])
    except (ValueError, KeyError, TypeError) as error:
        raise _foreign(source, f"its manifest is invalid: {error}") from error
    if not (known and sound):
        raise _foreign(source, "its manifest is of another kind or version")
    result: Mapping[str, Any] = manifest
    return result


def _verified(file: tarfile.TarFile, manifest: Mapping[str, Any], source: Path) -> IO[bytes]:
    images = file.extractfile(_IMAGES)
    if images is None:
        raise _foreign(source, f"{_IMAGES} is not a file")
    # tarfile returns a buffered reader, although its annotation promises less.
    digest = hashlib.file_digest(cast("io.BufferedReader", images), "sha256").hexdigest()
    if digest != manifest.get("images_sha256"):
        raise BadInput(
            f"{source} was altered: its images are not those it was written with.",
            evidence=f"sha256 {digest}, expected {manifest.get('images_sha256')}",
            next_step="copy it again",
        )
    images.seek(0)
    return images


def _check_arrival(client: docker.DockerClient, listed: tuple[ArchivedImage, ...]) -> None:
    by_tag = local_images(client).by_tag
    for image in listed:
        found = by_tag.get(image.name)
        if found is None or found["Id"] != image.digest:
            raise RigError(
                f"{image.name} is not the image that was exported.",
                evidence=f"{found['Id'] if found else 'absent'}, expected {image.digest}",
                next_step="sim images ensure",
            )


def _foreign(source: Path, why: str) -> BadInput:
    return BadInput(
        f"{source} is not a file from sim images export, or is truncated.",
        evidence=why,
        next_step="sim images export FILE on a machine that has the images",
    )
