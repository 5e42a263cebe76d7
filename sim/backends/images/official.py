"""Lays a locally built server out like its official image, for manifests: entrypoint, variables, users and paths.

The layers are in ``recipes/official``. A stack of containers does without them, since its plan has the whole command.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

from sim.backends.images.building import Builder
from sim.backends.images.candidate import REPOSITORY
from sim.backends.images.ensure import ensure_images
from sim.backends.images.golden import image_id
from sim.backends.images.lock import RECIPES
from sim.backends.images.recipe import context_tar, short_key
from sim.backends.images.reference import tag_of, version_in
from sim.backends.images.resolution import ImageUnavailableError
from sim.backends.images.store import LABEL_COMPONENT
from sim.errors import RigError
from sim.servers.mysql.plan import AUTHENTICATION_FLAG, documented_flags
from sim.support.conda_forge import sha256_of
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker

_LAYERS = {"mysql": "mysql", "mariadb": "mysql", "rabbitmq": "rabbitmq", "redis": "redis", "minio": "minio"}
"""Software → its folder."""
_CLIENT = "object-store-client"


def like_official(
    client: docker.DockerClient, image: ResolvedImage, reference: str, say: Callable[[str], None]
) -> ResolvedImage:
    """``image`` as a manifest expects ``reference`` to be; a pulled one as it is. Raises RigError."""
    if image.software not in _LAYERS or not _is_built(client, image):
        return image
    files = {path.name: path for path in (RECIPES / "official" / _LAYERS[image.software]).iterdir()}
    arguments = {"BASE": image.digest, **_arguments(client, image, reference, say)}
    key = short_key([*map(str, sorted(arguments.items())), *sorted(map(sha256_of, files.values()))])
    name = f"{REPOSITORY}/{image.component}:official-{key}"
    digest = image_id(client, name)
    if digest is None:
        say(f"{image.component}: laying {image.software} {image.version} out like {reference}")
        try:
            with context_tar(files) as context:
                digest = Builder(client, say).build(context, name, arguments)
        except ImageUnavailableError as error:
            raise RigError(f"No image like {reference}: {error.reason}.", evidence=error.evidence) from error
    return replace(image, reference=name, digest=digest, reason=f"{image.reason}; laid out like the official image")


def _is_built(client: docker.DockerClient, image: ResolvedImage) -> bool:
    config = client.api.inspect_image(image.digest)["Config"]
    return LABEL_COMPONENT in (config.get("Labels") or {}) and not config.get("Entrypoint")


def _arguments(
    client: docker.DockerClient, image: ResolvedImage, reference: str, say: Callable[[str], None]
) -> Mapping[str, str]:
    match _LAYERS[image.software]:
        case "mysql":
            return {"IGNORED_FLAG": ignored_flag(image, reference)}
        case "rabbitmq":
            managed = "management" in tag_of(reference) or reference.startswith(f"{REPOSITORY}/")
            return {"PLUGINS": "rabbitmq_management,rabbitmq_prometheus" if managed else "rabbitmq_prometheus"}
        case "minio":
            return {"CLIENT": ensure_images([_CLIENT], say=say, client=client)[_CLIENT].digest}
    return {}


def ignored_flag(image: ResolvedImage, reference: str) -> str:
    """A flag that the version in ``reference`` knows and the one that runs in its place does not; else empty."""
    _, unknown = documented_flags(image, (AUTHENTICATION_FLAG,))
    named = version_in(reference)
    knew_it = reference.startswith(f"{REPOSITORY}/") or (len(named) > 1 and named < (8, 4)) or named == (5,)
    return "".join(unknown) if knew_it else ""
