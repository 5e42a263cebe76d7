"""Downloads Python wheels with this machine's pip and its configured index."""

from __future__ import annotations

import hashlib
import importlib.util
import os
import re
import shutil
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from sim.engine.images.processor import machine
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.tools import run_tool
from sim.support.conda_forge import cache_folder, sha256_of

_DEADLINE_S = 300
_PINNED = re.compile(r"^[A-Za-z0-9._-]+==", re.MULTILINE)
_HASH = re.compile(r"--hash=sha256:([0-9a-f]{64})")
# Newest first: a wheel for an older C library also runs on Debian's newer one.
_PLATFORMS = ("manylinux_2_34", "manylinux_2_28", "manylinux_2_17", "manylinux2014")


def download_wheel(wheel: str, folder: Path, *, sha256: str | None) -> Path:
    """Download one wheel (``name==version``) into the folder.

    Raises ImageUnavailableError, also when its hash is not the locked one.
    """
    command = ["--no-deps", *_platforms(), "--dest", str(folder), wheel]
    _download(command, f"pip could not download {wheel}")
    wheels = list(folder.glob("*.whl"))
    if len(wheels) != 1:
        raise ImageUnavailableError(f"pip gave {len(wheels)} wheels for {wheel}")
    found = sha256_of(wheels[0])
    if sha256 is not None and found != sha256:
        raise ImageUnavailableError(
            f"{wheels[0].name} does not match its locked checksum", f"sha256 {found}, locked {sha256}"
        )
    return wheels[0]


def locked_wheels(requirements: Path, python: str, say: Callable[[str], None]) -> dict[str, Path]:
    """File name → wheel of every pinned library; downloaded once, then cached.

    The wheels are for that Python version on this processor. The requirements must pin every library, including
    indirect ones, with hashes. Raises ImageUnavailableError.
    """
    text = requirements.read_text()
    key = hashlib.sha256(text.encode()).hexdigest()[:16]
    kept = cache_folder() / "wheels" / f"{key}-{python}-{machine()}"
    if not _all_verified(kept, text):
        count = len(_PINNED.findall(text))
        say(f"downloading {count} Python wheels")
        try:
            _fill(kept, requirements, python)
        except OSError as error:
            raise ImageUnavailableError(f"wheels cannot be kept in {kept.parent}", str(error)) from error
        if not _all_verified(kept, text):
            raise ImageUnavailableError(f"pip did not give the {count} wheels of {requirements.name}", _listed(kept))
    return {path.name: path for path in sorted(kept.glob("*.whl"))}


def _fill(kept: Path, requirements: Path, python: str) -> None:
    kept.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=kept.name, dir=kept.parent) as folder:
        command = ["--no-deps", "--require-hashes", f"--python-version={python}", "--implementation=cp", *_platforms()]
        _download([*command, "--dest", folder, "--requirement", str(requirements)], "pip could not download the wheels")
        shutil.rmtree(kept, ignore_errors=True)
        # Another sim process may have stored the same wheels in the meantime.
        with suppress(OSError):
            Path(folder).rename(kept)


def _platforms() -> list[str]:
    return [f"--platform={name}_{machine()}" for name in _PLATFORMS]


def _all_verified(kept: Path, requirements: str) -> bool:
    """Whether all wheels are there, each with its locked hash."""
    locked = set(_HASH.findall(requirements))
    found = list(kept.glob("*.whl"))
    return len(found) == len(_PINNED.findall(requirements)) and all(sha256_of(path) in locked for path in found)


def _listed(folder: Path) -> str:
    return ", ".join(path.name for path in sorted(folder.glob("*.whl"))) or "none came"


def _download(arguments: list[str], failure: str) -> None:
    common = ["download", "--quiet", "--disable-pip-version-check", "--only-binary=:all:"]
    run_tool([*_pip(), *common, *arguments], _DEADLINE_S, failure, dict(os.environ))


def _pip() -> list[str]:
    """This environment's pip, else the machine's. Raises ImageUnavailableError when there is neither."""
    if importlib.util.find_spec("pip") is not None:
        return [sys.executable, "-m", "pip"]
    found = shutil.which("pip3") or shutil.which("pip")
    if found is None:
        raise ImageUnavailableError("there is no pip to download it with")
    return [found]
