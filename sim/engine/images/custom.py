"""Resolves a real service's image that the user named in place of the stand-in: by tag, digest or content id."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from docker.errors import DockerException, ImageNotFound, NotFound
from requests.exceptions import RequestException

from sim.engine.images.reference import REFERENCE, repository_of
from sim.engine.images.registry import Registries
from sim.engine.images.resolution import ImageUnavailableError
from sim.errors import BadInput, RigError
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity

if TYPE_CHECKING:
    import docker

_NAME = re.compile(REFERENCE)
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")
_CONTENT_ID = re.compile(r"(?:sha256:)?[0-9a-f]{12,64}")
_VERSION_LABEL = "org.opencontainers.image.version"


def component_of(deployment: str) -> str:
    """The component name of a real service's image."""
    return f"service:{deployment}"


def resolve_custom(
    client: docker.DockerClient,
    deployment: str,
    reference: str,
    *,
    offline: bool,
    say: Callable[[str], None] = lambda _line: None,
) -> ResolvedImage:
    """The engine's local image, else pulled; ``offline`` contacts no registry.

    It counts as the documented image: the documented services are private, and the user is their owner. Raises BadInput
    for an invalid reference, RigError when the image is not available.
    """
    name = reference.strip()
    if not (_is_reference(name) or _CONTENT_ID.fullmatch(name)):
        raise BadInput(
            f"{reference!r} is not a valid image reference for {deployment}.",
            next_step=f"{deployment}=registry/repository:tag, …@sha256:…, or the id of an image that is here",
        )
    found = _inspected(client, name) or _pulled(client, deployment, name, offline=offline, say=say)
    return ResolvedImage(
        component=component_of(deployment),
        documented=name,
        reference=name,
        digest=str(found["Id"]),
        software=deployment,
        version=_version(found, name),
        fidelity=Fidelity.DOCUMENTED,
        reason="specified by the user",
    )


def _is_reference(name: str) -> bool:
    bare, at, digest = name.partition("@")
    return _NAME.fullmatch(bare) is not None and (not at or _DIGEST.fullmatch(digest) is not None)


def _inspected(client: docker.DockerClient, name: str) -> Mapping[str, Any] | None:
    try:
        found: Mapping[str, Any] = client.api.inspect_image(name)
    except (ImageNotFound, NotFound):
        return None
    except (DockerException, RequestException) as error:
        raise RigError(
            "The engine does not list its images.", evidence=str(error)[:300], next_step="sim doctor"
        ) from error
    return found


def _pulled(
    client: docker.DockerClient, deployment: str, name: str, *, offline: bool, say: Callable[[str], None]
) -> Mapping[str, Any]:
    if name.startswith("sha256:"):
        raise _unavailable(deployment, name, "the engine has no image of this id")
    # Without a tag, the engine would pull every tag of the repository.
    wanted = name if "@" in name or repository_of(name) != name else f"{name}:latest"
    try:
        content_id = Registries(client, say, offline).pull(wanted)
    except ImageUnavailableError as refusal:
        raise _unavailable(deployment, name, refusal.reason, refusal.evidence, refusal.next_step) from refusal
    found = _inspected(client, content_id)
    if found is None:
        raise _unavailable(deployment, name, "it was pulled, and is gone again")
    return found


def _unavailable(deployment: str, name: str, reason: str, evidence: str = "", next_step: str = "") -> RigError:
    return RigError(
        f"No image {name} for {deployment}: {reason}.",
        evidence=evidence,
        next_step=f"{next_step or 'reach its registry'}; or name one that is here (docker images), "
        "or omit it to run the stand-in",
    )


def _version(image: Mapping[str, Any], name: str) -> str:
    """The version label, else the tag, else the start of the content id."""
    labelled = ((image.get("Config") or {}).get("Labels") or {}).get(_VERSION_LABEL)
    bare = name.partition("@")[0]
    tag = "" if _CONTENT_ID.fullmatch(name) else bare[len(repository_of(bare)) + 1 :]
    return str(labelled or tag or str(image["Id"]).removeprefix("sha256:")[:12])
