"""Builds a user's Dockerfile that needs BuildKit. The engine's API has only the classic builder, so buildx does it."""

from __future__ import annotations

import os
import re
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from sim.engine.connection import address_of
from sim.engine.images.building import proxy_arguments
from sim.engine.images.offline import is_offline
from sim.engine.images.toolchain.tools import run_tool
from sim.errors import RigError
from sim.support.programs import program_path
from sim.support.settings.image_build import Build

if TYPE_CHECKING:
    import docker

_BUILD_TIMEOUT_S = 3600
_ONLY_IN_BUILDKIT = re.compile(
    r"^\s*(?i:RUN)[\s\\]+--|^\s*(?i:RUN|COPY)\s+(?:\S+[ \t]+)*?<<-?[\"']?[A-Za-z_]"
    r"|^\s*(?i:COPY|ADD)\s.*--(?:chmod|link|parents|exclude|checksum|keep-git-dir)\b"
    r"|^\s*(?i:FROM)\s.*\$\{?(?:BUILD|TARGET)(?:PLATFORM|OS|ARCH)\b"
    r"|^\s*(?i:ARG)\s+(?:BUILD|TARGET)(?:PLATFORM|OS|ARCH)\b(?!=)",
    re.MULTILINE,
)
_SYNTAX_DIRECTIVE = re.compile(r"^#\s*syntax\s*=.*", re.MULTILINE | re.IGNORECASE)


def needs_buildkit(dockerfile: str) -> bool:
    """Whether it has a flag, a here-document or a platform's variable that the classic builder does not know."""
    return bool(_ONLY_IN_BUILDKIT.search(dockerfile))


def find_buildx(say: Callable[[str], None]) -> Path | None:
    """None if it cannot be had. The classic builder then gets its turn, and says what it does not know."""
    try:
        return program_path("docker-buildx")
    except RigError as error:
        say(f"building without BuildKit: {error.what}")
        return None


def build_with_buildkit(
    buildx: Path, client: docker.DockerClient, build: Build, text: str, arguments: Mapping[str, str]
) -> str:
    """Returns the image's id. ``text`` is its Dockerfile's. Raises ImageUnavailableError."""
    proxies = proxy_arguments()  # they may have a password, which stays out of the command line
    with tempfile.TemporaryDirectory(prefix="sim-buildx-") as folder:
        dockerfile, id_file = (build.folder / build.dockerfile).absolute(), Path(folder, "id")
        if is_offline() and _SYNTAX_DIRECTIVE.search(text):  # it names an image, which would be pulled
            dockerfile = _without_directive(dockerfile, text, Path(folder))
        command = [str(buildx), "build", "--builder=default", "--network=host", "--progress=plain", "--load"]
        command += [f"--file={dockerfile}", f"--iidfile={id_file}", f"--target={build.target}"]
        command += (f"--build-arg={name}" for name in proxies)
        command += (f"--build-arg={name}={value}" for name, value in arguments.items())
        environment = {**os.environ, **proxies, **_engine_variables(client), "BUILDX_CONFIG": folder}
        environment["BUILDX_NO_DEFAULT_ATTESTATIONS"] = "1"
        run_tool([*command, str(build.folder.absolute())], _BUILD_TIMEOUT_S, "BuildKit did not build it", environment)
        return id_file.read_text().strip()


def _without_directive(dockerfile: Path, text: str, folder: Path) -> Path:
    """A copy for the engine's own frontend. It keeps the list of ignored files that belongs to that Dockerfile."""
    copy, ignored = folder / "Dockerfile", dockerfile.with_name(f"{dockerfile.name}.dockerignore")
    copy.write_text(_SYNTAX_DIRECTIVE.sub("", text), encoding="utf-8")
    if ignored.is_file():
        (folder / "Dockerfile.dockerignore").write_bytes(ignored.read_bytes())
    return copy


def _engine_variables(client: docker.DockerClient) -> dict[str, str]:
    """They lead buildx to sim's engine, whatever context or builder the user has chosen."""
    address = address_of(client)
    if address is None:
        return {}
    variables = {"DOCKER_HOST": address.url, "DOCKER_CONTEXT": ""}
    if address.certificates:
        variables |= {"DOCKER_CERT_PATH": str(address.certificates), "DOCKER_TLS_VERIFY": "1"}
    return variables
