"""Lays a locally built server out like its official image, for manifests: entrypoint, variables, users and paths.

Each kind's record names its layer. A stack of containers does without it, since its plan has the whole command.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING

from sim.engine.images.building import Builder
from sim.engine.images.candidate import REPOSITORY
from sim.engine.images.ensure import ensure_images
from sim.engine.images.golden import image_id
from sim.engine.images.recipe import context_tar, short_key
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.store import LABEL_COMPONENT
from sim.errors import RigError
from sim.servers.stores import IMAGE_RECIPES
from sim.support.conda_forge import sha256_of
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker

LAYOUTS = {recipe.software: recipe for recipe in IMAGE_RECIPES}


def like_official(
    client: docker.DockerClient, image: ResolvedImage, reference: str, say: Callable[[str], None]
) -> ResolvedImage:
    """``image`` as a manifest expects ``reference`` to be; a pulled one as it is. Raises RigError."""
    recipe = LAYOUTS.get(image.software)
    if recipe is None or not _is_built(client, image):
        return image
    files = {path.name: path for path in recipe.layout.iterdir()}
    files |= {f"{path.parent.parent.name}-{path.name}": path for path in recipe.borrowed}
    tools = {name: ensure_images([tool], say=say, client=client)[tool].digest for name, tool in recipe.tools}
    arguments = {"BASE": image.digest, **recipe.arguments(image, reference), **tools}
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
