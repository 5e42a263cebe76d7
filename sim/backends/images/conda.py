"""Takes programs from a conda-forge package, with this machine's micromamba and its configured mirror."""

from __future__ import annotations

import os
import shutil
from collections.abc import Mapping
from pathlib import Path

from sim.backends.images.resolution import ImageUnavailableError
from sim.backends.images.tools import run_tool, sha256_of
from sim.backends.images.wheels import machine

_CHANNEL = "conda-forge"
_DEADLINE_S = 600


def conda_binary(package: str, name: str, folder: Path, *, sha256: str | None) -> Path:
    """The one program ``name`` of the package; see ``conda_programs``."""
    return conda_programs(package, {name: sha256}, folder)[name]


def conda_programs(package: str, locked: Mapping[str, str | None], folder: Path) -> dict[str, Path]:
    """Install ``package`` (``name=version=build``) below the folder and return its programs by name.

    They must be statically linked, because no dependency is installed. ``locked`` has each program's hash for this
    processor. Raises ImageUnavailableError, also when a hash differs or none is locked.
    """
    if None in locked.values():
        raise ImageUnavailableError(f"no checksum of {package} is locked for {machine()}")
    micromamba = shutil.which("micromamba")
    if micromamba is None:
        raise ImageUnavailableError(f"there is no micromamba on the PATH to get it from {_CHANNEL} with")
    prefix = folder / "environment"
    # The download does not stay in the user's package cache.
    environment = {**os.environ, "CONDA_PKGS_DIRS": str(folder / "packages")}
    source = ["--override-channels", "--channel", _CHANNEL, "--no-deps"]
    command = [micromamba, "create", "--yes", "--quiet", "--prefix", str(prefix), *source, package]
    run_tool(command, _DEADLINE_S, f"micromamba could not install {package}", environment)
    return {name: _verified(prefix / "bin" / name, package, sha256) for name, sha256 in locked.items()}


def _verified(program: Path, package: str, sha256: str | None) -> Path:
    name = program.name
    if not program.is_file():
        raise ImageUnavailableError(f"{package} has no program {name!r}")
    found = sha256_of(program)
    if found != sha256:
        raise ImageUnavailableError(f"{name} of {package} is not the locked file", f"sha256 {found}, locked {sha256}")
    return program
