"""Builds a user's Dockerfile with BuildKit, as ``docker build`` does. Only buildx speaks its protocol."""

from __future__ import annotations

import os
import re
import shutil
import tempfile
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from sim.engine.connection import address_of
from sim.engine.images.building import proxy_arguments
from sim.engine.images.ignored_files import ignore_file_of
from sim.engine.images.offline import is_offline
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.tools import run_tool
from sim.errors import RigError
from sim.support.conda_forge import cache_folder
from sim.support.programs import program_path
from sim.support.redaction import GATE
from sim.support.settings.image_build import Build

if TYPE_CHECKING:
    import docker

_BUILD_TIMEOUT_S = 3600
_BUILDX = "docker-buildx"
_PLUGIN_FOLDERS = tuple(
    f"{prefix}/{folder}/docker/cli-plugins" for prefix in ("/usr/local", "/usr") for folder in ("lib", "libexec")
)
_LOG_CHARACTERS = 50_000
_QUOTED_LINES, _QUOTED_CHARACTERS, _STEP_CHARACTERS = 15, 300, 120
_SYNTAX_DIRECTIVE = re.compile(
    r"^#[ \t]*syntax[ \t]*=.*\n(?P<others>(?:#[ \t]*\w+[ \t]*=.*\n)*)", re.MULTILINE | re.IGNORECASE
)
_FAILED_STEP = re.compile(r"^------\n > (?P<step>.*):\n(?P<log>(?:.*\n)*?)------$", re.MULTILINE)
_LINE_PREFIX = re.compile(r"^(?:#\d+ )?\d+\.\d+ ")
"""The number of the step, and its seconds."""
_FRONTEND_STEP = "resolve image config for "


class _FrontendUnavailableError(ImageUnavailableError):
    """The image that a Dockerfile's ``syntax`` directive names cannot be pulled."""


def build_with_buildkit(
    client: docker.DockerClient, build: Build, text: str, tag: str, say: Callable[[str], None]
) -> None:
    """Leaves the image in the engine under that tag. ``text`` is its Dockerfile's. Raises ImageUnavailableError."""
    buildx = _Buildx(find_buildx(), client, build, tag)
    if not _SYNTAX_DIRECTIVE.search(text):
        buildx.run(build.folder / build.dockerfile)
        return
    if not is_offline():
        with suppress(_FrontendUnavailableError):
            buildx.run(build.folder / build.dockerfile)
            return
        say(f"the image of the syntax directive in {build.dockerfile} is not available; building with the engine's own")
    with tempfile.TemporaryDirectory(prefix="sim-buildx-") as folder:
        buildx.run(_without_directive(build, text, Path(folder)))


def find_buildx() -> Path:
    """The plugin of the user's Docker, else that in PATH, else sim's own copy. Raises ImageUnavailableError."""
    settings = Path(os.environ.get("DOCKER_CONFIG") or Path.home() / ".docker")
    if plugin := shutil.which(_BUILDX, path=os.pathsep.join([str(settings / "cli-plugins"), *_PLUGIN_FOLDERS])):
        return Path(plugin)
    try:
        return program_path("docker-buildx")
    except RigError as error:
        why = f"{error.what.removesuffix('.')}; install Docker's buildx plugin"
        raise ImageUnavailableError(why, error.evidence) from error


@dataclass(frozen=True, slots=True)
class _Buildx:
    program: Path
    client: docker.DockerClient
    build: Build
    tag: str

    def run(self, dockerfile: Path) -> None:
        proxies = proxy_arguments()  # they may have a password, which stays out of the command line
        command = [str(self.program), "build", "--builder=default", "--network=host", "--progress=plain", "--load"]
        command += [f"--file={dockerfile.absolute()}", f"--tag={self.tag}", f"--target={self.build.target}"]
        command += (f"--build-arg={name}" for name in proxies)
        command += (f"--build-arg={name}={value}" for name, value in self.build.arguments.items())
        command.append(str(self.build.folder.absolute()))
        environment = {**os.environ, **proxies, **_engine_variables(self.client)}
        # By an id in this folder the engine recognises a context, and is sent only the files that have changed.
        environment["BUILDX_CONFIG"] = str(cache_folder() / "buildx")
        environment["BUILDX_NO_DEFAULT_ATTESTATIONS"] = "1"
        try:
            run_tool(command, _BUILD_TIMEOUT_S, "BuildKit did not build it", environment, tail=_LOG_CHARACTERS)
        except ImageUnavailableError as error:
            raise failure_in(error) from error


def failure_in(error: ImageUnavailableError) -> ImageUnavailableError:
    """Reduces BuildKit's log to the step that has failed, the end of its output, and the error."""
    log = GATE.redact(error.evidence)
    failed = _FAILED_STEP.search(log)
    output = [_LINE_PREFIX.sub("", line) for line in failed["log"].splitlines()] if failed else []
    errors = re.findall(r"^(?:ERROR|error): .*", log, re.MULTILINE)[-1:] or log.splitlines()
    evidence = "\n".join(line[-_QUOTED_CHARACTERS:] for line in [*output, *errors][-_QUOTED_LINES:])
    if failed is None:
        return ImageUnavailableError(error.reason, evidence)
    kind = _FrontendUnavailableError if _FRONTEND_STEP in failed["step"] else ImageUnavailableError
    return kind(f"build failed at {' '.join(failed['step'].split())[:_STEP_CHARACTERS]}", evidence)


def _without_directive(build: Build, text: str, folder: Path) -> Path:
    """A copy for the engine's own frontend, with the same line numbers and the same ignored files."""
    copy, ignored = folder / "Dockerfile", ignore_file_of(build)
    copy.write_text(_SYNTAX_DIRECTIVE.sub(r"\g<others>\n", text, count=1), encoding="utf-8")
    if ignored:
        shutil.copyfile(ignored, folder / "Dockerfile.dockerignore")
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
