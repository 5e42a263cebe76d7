"""Takes programs from conda-forge: whole packages that are locked by file, or programs that are locked singly."""

from __future__ import annotations

import asyncio
import tarfile
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from sim.engine.images.processor import machine
from sim.engine.images.resolution import ImageUnavailableError
from sim.errors import RigError
from sim.support.conda_forge import CHANNEL, download, download_unpacked, sha256_of

_DOWNLOADS_AT_ONCE = 4
_PLATFORMS = {"x86_64": "linux-64", "aarch64": "linux-aarch64"}


def conda_prefix(packages: Mapping[str, str], folder: Path, target: str) -> Path:
    """Install ``packages`` (file → sha256) below the folder, to run from ``target``. Raises ImageUnavailableError."""
    try:
        with ThreadPoolExecutor(_DOWNLOADS_AT_ONCE) as pool:
            files = list(pool.map(lambda file: download(file, packages[file], folder), packages))
    except RigError as error:
        raise ImageUnavailableError(error.what.rstrip("."), error.evidence) from error
    try:
        asyncio.run(_install(files, next(iter(packages)).partition("/")[0], folder, target))
    except Exception as error:  # rattler's errors have no common base
        raise ImageUnavailableError(f"the packages of {CHANNEL} could not be unpacked", str(error)) from error
    return folder / "prefix"


async def _install(files: Sequence[Path], platform: str, folder: Path, target: str) -> None:
    import rattler  # noqa: PLC0415 - most runs build nothing

    await rattler.install(
        [await rattler.RepoDataRecord.from_package_archive(file) for file in files],
        folder / "prefix",
        cache_dir=folder / "packages",
        platform=rattler.Subdir(platform),
        execute_link_scripts=False,
        show_progress=False,
        alternative_target_prefix=target,
    )


def packed(prefix: Path, patterns: Sequence[str], target: Path) -> Path:
    """A tar of what the patterns match below the prefix, owned by root and readable by all."""

    def for_all(member: tarfile.TarInfo) -> tarfile.TarInfo:
        member.mode = 0o755 if member.isdir() or member.mode & 0o100 else 0o644
        member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
        return member

    with tarfile.open(target, "w") as tar:
        for pattern in patterns:
            paths = sorted(prefix.glob(pattern))
            if not paths:
                raise ImageUnavailableError(f"the packages have nothing like {pattern}")
            for path in paths:
                tar.add(path, str(path.relative_to(prefix)), filter=for_all)
    return target


def conda_binary(package: str, name: str, folder: Path, *, sha256: str | None) -> Path:
    """The one program ``name`` of the package; see ``conda_programs``."""
    return conda_programs(package, {name: sha256}, folder)[name]


def conda_programs(package: str, locked: Mapping[str, str | None], folder: Path) -> dict[str, Path]:
    """Unpack ``package`` (``name=version=build``) below the folder and return its programs by name.

    They must be statically linked, because no dependency is installed. ``locked`` has each program's hash for this
    processor. Raises ImageUnavailableError, also when a hash differs or none is locked.
    """
    if None in locked.values():
        raise ImageUnavailableError(f"no checksum of {package} is locked for {machine()}")
    stem, failures = f"{_PLATFORMS[machine()]}/{package.replace('=', '-')}", []
    # The name of its file is known but for the format, and the channel's index is larger than any package.
    for suffix in (".conda", ".tar.bz2"):
        prefix = folder / f"unpacked{suffix}"
        try:
            download_unpacked(stem + suffix, None, prefix)
        except RigError as error:
            failures.append(error.evidence)
        else:
            return {name: _verified(prefix / "bin" / name, package, sha256) for name, sha256 in locked.items()}
    raise ImageUnavailableError(f"{package} could not be downloaded from {CHANNEL}", "\n".join(failures))


def _verified(program: Path, package: str, sha256: str | None) -> Path:
    name = program.name
    if not program.is_file():
        raise ImageUnavailableError(f"{package} has no program {name!r}")
    found = sha256_of(program)
    if found != sha256:
        raise ImageUnavailableError(
            f"{name} of {package} does not match its locked checksum", f"sha256 {found}, locked {sha256}"
        )
    return program
