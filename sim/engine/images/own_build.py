"""Builds the image of a service, or of the gateway, from the user's Dockerfile. The engine's cache makes it quick."""

from __future__ import annotations

import os
import re
import secrets
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.engine.images.base_image import BaseImage
from sim.engine.images.building import Builder
from sim.engine.images.candidate import base_pulls
from sim.engine.images.custom import component_of
from sim.engine.images.lock import load_lock
from sim.engine.images.reference import tag_of
from sim.engine.images.registry import Registries
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.buildkit import build_with_buildkit
from sim.errors import BadInput, RigError
from sim.support.durations import elapsed_text
from sim.support.settings.image_build import Build
from sim.topology.model import Gateway, Service
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity

if TYPE_CHECKING:
    import docker

DEBIAN_ARGUMENT = "SIM_DEBIAN_IMAGE"
"""A Dockerfile that declares this argument gets sim's Debian image, which needs no registry."""
_ASKS_FOR_DEBIAN = re.compile(rf"^\s*ARG\s+{DEBIAN_ARGUMENT}\b", re.MULTILINE | re.IGNORECASE)
_REPOSITORY = "sim-built"


def build_own(client: docker.DockerClient, program: Gateway | Service, say: Callable[[str], None]) -> ResolvedImage:
    """Raises BadInput when there is no Dockerfile, RigError with the end of the log when the build fails."""
    build = Build(Path(program.build or "."), program.dockerfile, program.build_args, program.build_target or "")
    try:
        reference, digest = build_image(client, program.name, build, say)
    except OSError as error:
        raise BadInput(
            f"{program.name} cannot be built: {error.filename}: {error.strerror}.",
            next_step="correct `build` or `dockerfile` in the topology; `build` is relative to that file",
        ) from error
    except ImageUnavailableError as error:
        raise RigError(
            f"{program.name} could not be built: {error.reason}.",
            evidence=error.evidence,
            next_step=f"correct its Dockerfile, or build it yourself and add --image {program.name}=REFERENCE",
        ) from error
    return ResolvedImage(
        component=component_of(program.name),
        documented=program.image or reference,
        reference=reference,
        digest=digest,
        software=program.name,
        version=tag_of(reference),
        fidelity=Fidelity.DOCUMENTED,
        reason="built from your Dockerfile",
    )


def build_image(client: docker.DockerClient, name: str, build: Build, say: Callable[[str], None]) -> tuple[str, str]:
    """Its reference and digest. The reference is sim's own, so that no tag of the user's moves.

    Raises OSError when there is no Dockerfile, and ImageUnavailableError.
    """
    dockerfile = Path(os.path.normpath(build.folder / build.dockerfile))
    text = dockerfile.read_text(encoding="utf-8-sig", errors="replace")
    say(f"{name}: building {dockerfile}")
    began_s, repository = time.monotonic(), f"{_REPOSITORY}/{name}"
    # The id that buildx reports is not the engine's with every image store, so the image is found by a tag.
    unfinished = f"{repository}:building-{secrets.token_hex(6)}"
    try:
        if DEBIAN_ARGUMENT not in build.arguments and _ASKS_FOR_DEBIAN.search(text):
            build = replace(build, arguments={**build.arguments, DEBIAN_ARGUMENT: _debian(Builder(client, say))})
        build_with_buildkit(client, build, text, unfinished, say)
        digest = str(client.api.inspect_image(unfinished)["Id"])
        version = digest.removeprefix("sha256:")[:12]
        client.api.tag(unfinished, repository, version)
        client.api.remove_image(unfinished)
    except (DockerException, RequestException, OSError) as error:
        raise ImageUnavailableError(str(error)[:300]) from error
    say(f"{name}: built in {elapsed_text(began_s)}")
    return f"{repository}:{version}", digest


def _debian(builder: Builder) -> str:
    lock = load_lock()
    pulls = [way.pull for way in base_pulls(lock)]
    return BaseImage(lock, builder, Registries(builder.client, builder.say, False, pulls)).image()  # noqa: FBT003
