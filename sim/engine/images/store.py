"""Finds and tags images that the container engine already has."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.engine.images.candidate import Candidate
from sim.engine.images.reference import repository_of
from sim.engine.images.resolution import PresentImage
from sim.errors import RigError
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker

LABEL_COMPONENT = "sim.image"
LABEL_VERSION = "sim.version"
# Label of containers that only help to build an image. A server's container inherits the labels above from its image.
LABEL_TASK = "sim.task"


@dataclass(frozen=True, slots=True)
class LocalImages:
    """The engine's images, listed once.

    ``by_tag``: ``name:tag``, or the id of an untagged image → what the engine's API returns for the image.
    """

    by_tag: Mapping[str, Mapping[str, Any]]

    def present(self, candidate: Candidate) -> PresentImage | None:
        """The image that sim built or pulled earlier for ``candidate``.

        A built image has the candidate's name; a pulled one has ``-<version>`` appended to it. A pulled image is
        ignored once the tag it was pulled from belongs to another local image: a user who rebuilds an image under the
        same tag wants the new one.
        """
        if candidate.build is not None:
            image = self.by_tag.get(candidate.name)
            version = (image.get("Labels") or {}).get(LABEL_VERSION, "") if image else ""
            return PresentImage(candidate.name, str(image["Id"]), version) if image and version else None
        tagged = self.pulled_before(candidate)
        for tag, image in self.by_tag.items():
            if tag.startswith(candidate.name + "-") and tagged in {None, str(image["Id"])}:
                return PresentImage(tag, str(image["Id"]), tag.removeprefix(candidate.name + "-"))
        return None

    def pulled_before(self, candidate: Candidate) -> str | None:
        """The content id of the image that ``candidate`` would pull, if it was pulled before."""
        if candidate.digest is None:
            image = self.by_tag.get(candidate.pull)
            return str(image["Id"]) if image else None
        wanted = f"{repository_of(candidate.pull)}@{candidate.digest}"
        for image in self.by_tag.values():
            if wanted in (image.get("RepoDigests") or ()):
                return str(image["Id"])
        return None


def tag_latest(client: docker.DockerClient, images: Iterable[ResolvedImage]) -> None:
    """Add the tag ``latest`` to the images that the documentation does not name. Raises RigError.

    A rendered Compose project refers to sim's own images by that tag.
    """
    for image in images:
        if not image.documented:
            try:
                client.api.tag(image.digest, repository_of(image.reference), "latest")
            except (DockerException, RequestException) as error:
                raise RigError(f"{image.reference} could not be tagged.", evidence=str(error)[:300]) from error


def local_images(client: docker.DockerClient) -> LocalImages:
    """List the engine's images. Raises RigError when it does not answer."""
    try:
        images = client.api.images()
    except (DockerException, RequestException) as error:
        raise RigError(
            "The engine does not list its images.", evidence=str(error)[:300], next_step="sim doctor"
        ) from error
    by_tag: dict[str, Mapping[str, Any]] = {}
    for image in images:
        tags = [tag for tag in image.get("RepoTags") or () if not tag.startswith("<none>")]
        for tag in tags or [str(image["Id"])]:
            # Podman adds a registry to names that have none.
            by_tag[tag.removeprefix("localhost/").removeprefix("docker.io/library/").removeprefix("docker.io/")] = image
    return LocalImages(by_tag)
