"""Builds the image of a service, or of the gateway, from the user's Dockerfile. The engine's cache makes it quick."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from docker.errors import DockerException
from docker.utils import tar
from requests.exceptions import RequestException

from sim.engine.images.base_image import BaseImage
from sim.engine.images.building import Builder
from sim.engine.images.candidate import base_pulls
from sim.engine.images.custom import component_of
from sim.engine.images.lock import load_lock
from sim.engine.images.reference import tag_of
from sim.engine.images.registry import Registries
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.buildkit import build_with_buildkit, find_buildx, needs_buildkit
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
_OUTSIDE = ".sim.Dockerfile"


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
    folder, dockerfile = build.folder, Path(os.path.normpath(build.folder / build.dockerfile))
    text, ignored = dockerfile.read_text(encoding="utf-8", errors="replace"), ignored_patterns(folder)
    say(f"{name}: building {dockerfile}")
    began_s, builder, arguments = time.monotonic(), Builder(client, say), dict(build.arguments)
    inside = dockerfile.is_relative_to(folder)
    file = str(dockerfile.relative_to(folder)) if inside else _OUTSIDE
    try:
        if DEBIAN_ARGUMENT not in arguments and _ASKS_FOR_DEBIAN.search(text):
            arguments[DEBIAN_ARGUMENT] = _debian(builder)
        if needs_buildkit(text) and (buildx := find_buildx(say)):
            digest = build_with_buildkit(buildx, client, build, text, arguments)
        else:
            with tar(str(folder), exclude=ignored, dockerfile=(file, None if inside else text)) as context:
                digest = builder.build(context, "", arguments, dockerfile=file, target=build.target or None)
        version = digest.removeprefix("sha256:")[:12]
        client.api.tag(digest, f"{_REPOSITORY}/{name}", version)
    except (DockerException, RequestException, OSError) as error:
        raise ImageUnavailableError(str(error)[:300]) from error
    say(f"{name}: built in {elapsed_text(began_s)}")
    return f"{_REPOSITORY}/{name}:{version}", digest


def ignored_patterns(folder: Path) -> list[str]:
    file = folder / ".dockerignore"
    lines = file.read_text(encoding="utf-8", errors="replace").splitlines() if file.is_file() else []
    return [line for line in map(str.strip, lines) if line and not line.startswith("#")]


def _debian(builder: Builder) -> str:
    lock = load_lock()
    pulls = [way.pull for way in base_pulls(lock)]
    return BaseImage(lock, builder, Registries(builder.client, builder.say, False, pulls)).image()  # noqa: FBT003
