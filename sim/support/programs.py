"""The programs that sim runs on this machine: the user's own from PATH, else fetched once from conda-forge."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from sim.errors import RigError
from sim.support import conda_forge

KUBERNETES_VERSION = "1.34.3"
"""That of sim's cluster, and so of its kubectl."""
Program = Literal["kubectl", "kustomize", "helm", "docker-buildx", "micromamba"]


@dataclass(frozen=True, slots=True)
class _Package:
    name: str
    version: str
    locked: Mapping[str, str]
    """``platform/file`` → sha256. On another platform micromamba installs the version, checked against the index."""


_PACKAGES: Mapping[Program, _Package] = {
    "kubectl": _Package(
        "kubernetes-client",
        KUBERNETES_VERSION,
        {
            "linux-64/kubernetes-client-1.34.3-h6950dcc_0.conda": (
                "1d64241b9bc5bd6513094543b98e19ce80918b9df392cee6e001aebaafadcc8e"
            ),
        },
    ),
    "kustomize": _Package(
        "kustomize",
        "5.8.1",
        {
            "linux-64/kustomize-5.8.1-ha8f183a_0.conda": (
                "be2209a7226f840c39efa6a794706dbabcea5638fa4c31c658b513a95d3c8856"
            ),
        },
    ),
    "helm": _Package(
        "kubernetes-helm",
        "4.2.0",
        {
            "linux-64/kubernetes-helm-4.2.0-h519d9b9_0.conda": (
                "3ffe57d53a8e727ac8c896efad0c2cd334bda2aa9d79332a0b63beccbbff693b"
            ),
        },
    ),
    "docker-buildx": _Package(
        "docker-buildx",
        "0.34.1",
        {
            "linux-64/docker-buildx-0.34.1-hfc2019e_0.conda": (
                "513866761c507bf6f74fa658f8b6ac20e4a91d83ac4bd0eb8bec54d217e60dc4"
            ),
        },
    ),
    "micromamba": _Package(
        "micromamba",
        "2.5.0",
        {
            "linux-64/micromamba-2.5.0-1.tar.bz2": "4ae6e5cdff233616c94d4bb69cf77a572d67b0b227073de12c3aa0ff23795ded",
            "linux-aarch64/micromamba-2.5.0-1.tar.bz2": (
                "cbe498d65b4173d68875634985cad1b7f2561d4bee58126d084899d3ba3d9cd8"
            ),
            "osx-64/micromamba-2.5.0-1.tar.bz2": "a3b4390290481d5ea22fe8014cb99c857117013beea05ad95fd9268239e04a26",
            "osx-arm64/micromamba-2.5.0-1.tar.bz2": "1fb6b0c237ac6fa07b3d33baa56c08f51316564cd5cfa536d5ff5ecf114efadb",
        },
    ),
}
_SHOWN_ERROR = 600


def program_path(name: Program) -> Path:
    """The absolute path of the program. Raises RigError when it is not in PATH and cannot be fetched.

    Symbolic links are not resolved, because some programs change their behaviour with the name they are called by.
    """
    if found := shutil.which(name):
        return Path(found).absolute()
    return pinned_program(name)


def pinned_program(name: Program) -> Path:
    """The copy that sim keeps, whatever is in PATH. Raises RigError when it cannot be fetched."""
    package = _PACKAGES[name]
    path = conda_forge.cache_folder() / "programs" / f"{name}-{package.version}-{conda_forge.this_platform()}" / name
    if not path.is_file():
        try:
            _fetch(package, path)
        except (RigError, OSError, subprocess.TimeoutExpired) as error:
            raise RigError(
                f"{name} is not in PATH, and could not be fetched from {conda_forge.CHANNEL}.",
                evidence=f"{error.what} {error.evidence}" if isinstance(error, RigError) else str(error),
                next_step=f"install {name}; or check the network, or name a mirror in {conda_forge.MIRROR_VARIABLE}",
            ) from error
    return path


def _fetch(package: _Package, path: Path) -> None:
    """The program appears in one step, so that an interrupted or a second fetch leaves no half of it."""
    path.parent.mkdir(parents=True, exist_ok=True)
    file = next((file for file in package.locked if file.startswith(f"{conda_forge.this_platform()}/")), None)
    with tempfile.TemporaryDirectory(dir=path.parent, prefix=".fetching-") as folder:
        prefix = Path(folder, "prefix")
        if file is None:
            install_package(package.name, package.version, prefix)
        else:
            conda_forge.unpack(conda_forge.download(file, package.locked[file], Path(folder)), prefix)
        program = prefix / "bin" / path.name
        program.chmod(0o755)
        program.replace(path)


def install_package(name: str, version: str, prefix: Path) -> None:
    """Installs one that is not locked for this platform, without its dependencies. Raises RigError."""
    source = ["--override-channels", "--channel", conda_forge.CHANNEL, "--no-deps", "--always-copy"]
    places = ["--root-prefix", str(prefix.with_name("root")), "--prefix", str(prefix)]
    command = [str(program_path("micromamba")), "create", "--yes", "--quiet", *places, *source]
    done = subprocess.run(
        [*command, f"{name}={version}"],
        capture_output=True,
        text=True,
        errors="replace",
        timeout=conda_forge.DEADLINE_S,
        check=False,
    )
    if done.returncode:
        raise RigError(f"micromamba could not install {name}.", evidence=done.stderr[-_SHOWN_ERROR:])
