"""Downloads locked packages of conda-forge with rattler, the conda project's library: no index is read."""

from __future__ import annotations

import hashlib
import os
import platform
import sys
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any, TypeVar

from sim.errors import RigError

T = TypeVar("T")
CHANNEL = "conda-forge"
MIRROR_VARIABLE = "CONDA_CHANNEL_ALIAS"
"""As for conda: the address below which a mirror has the channel."""
DEADLINE_S = 600
_ARM = ("arm64", "aarch64")


def cache_folder() -> Path:
    """The user's cache folder for sim; it may not exist yet."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sim"


def sha256_of(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def this_platform() -> str:
    """This machine as conda names it, such as ``linux-64``."""
    arm = platform.machine().lower() in _ARM
    if sys.platform == "darwin":
        return "osx-arm64" if arm else "osx-64"
    return "linux-aarch64" if arm else "linux-64"


def download(file: str, sha256: str, folder: Path) -> Path:
    """Save a package such as ``linux-64/x-1.0-0.conda`` in the folder. Raises RigError, also for another checksum."""
    from rattler.package_streaming import download_to_path  # noqa: PLC0415 - most runs download nothing

    target = folder / Path(file).name
    _transfer(file, lambda client, url: download_to_path(client, url, target))
    found = sha256_of(target)
    if found != sha256:
        target.unlink()
        raise RigError(
            f"{file} from {CHANNEL} does not match its locked checksum.", evidence=f"sha256 {found}, locked {sha256}"
        )
    return target


def download_unpacked(file: str, sha256: str | None, folder: Path) -> None:
    """As ``download``, but unpacked as it arrives, and other threads go on. Without ``sha256``, check what you use."""
    from rattler.package_streaming import download_and_extract  # noqa: PLC0415 - as above

    found = _transfer(file, lambda client, url: download_and_extract(client, url, folder))[0].hex()
    if sha256 not in {None, found}:
        raise RigError(
            f"{file} from {CHANNEL} does not match its locked checksum.", evidence=f"sha256 {found}, locked {sha256}"
        )


def _transfer(file: str, start: Callable[[Any, str], Awaitable[T]]) -> T:
    import asyncio  # noqa: PLC0415 - as above

    from rattler import Channel, Client  # noqa: PLC0415

    mirror = os.environ.get(MIRROR_VARIABLE, "").rstrip("/")
    channel = f"{mirror}/{CHANNEL}" if mirror else Channel(CHANNEL).base_url.rstrip("/")
    try:
        return asyncio.run(asyncio.wait_for(start(Client(), f"{channel}/{file}"), DEADLINE_S))
    except Exception as error:  # rattler's errors have no common base
        raise RigError(
            f"{file} could not be downloaded from {CHANNEL}.",
            evidence=str(error) or f"not done after {DEADLINE_S} s",
            next_step=f"check the network, or name a mirror in {MIRROR_VARIABLE}",
        ) from error


def unpack(package: Path, folder: Path) -> None:
    from rattler.package_streaming import extract  # noqa: PLC0415 - as above

    extract(package, folder)
