"""Where the official image of each major version keeps its data, and the mount that it refuses from 18 on."""

from __future__ import annotations

import re

from sim.servers.discovered.container import Container, Mount, parse_image, text_of
from sim.servers.discovered.store import DataDirectory, RefusedMount
from sim.support.plain import at, entries

HOME = "/var/lib/postgresql"
_OLD_DIRECTORY = f"{HOME}/data"
_VERSIONED_SINCE = 18
"""From this major version on, the official image keeps each version's data in a directory of its own."""
_OFFICIAL = re.compile(r"(?:docker\.io/|(?:.*/)?library/)?postgres")
_WITH_ITS_ENTRYPOINT = frozenset({"postgres", "postgis", "pgvector", "timescaledb"})


def major_version(reference: str) -> int | None:
    """Of ``postgres:16.4``, ``postgis:16-3.4`` and ``timescaledb:2.17-pg16``; None if the reference does not tell."""
    image, major = parse_image(reference), _major_in_tag(reference)
    if major is None and image.name == "postgres" and not image.digest:
        return _VERSIONED_SINCE  # latest, alpine, bookworm…
    return major


def _major_in_tag(reference: str) -> int | None:
    tag = parse_image(reference).tag
    number = re.search(r"\bpg(\d+)", tag) or re.match(r"(\d+)", tag)
    return int(number[1]) if number else None


def official_directory(major: int | None) -> DataDirectory:
    if major is None:
        return DataDirectory(_OLD_DIRECTORY, is_guess=True, must_be_empty=True)
    if major < _VERSIONED_SINCE:
        return DataDirectory(_OLD_DIRECTORY, _OLD_DIRECTORY, must_be_empty=True)
    return DataDirectory(f"{HOME}/{major}/docker", HOME, must_be_empty=True)


def refused_mount(container: Container) -> RefusedMount | None:
    """A mount at the data directory of 17 and earlier, with which the entrypoint of 18 sets no database up.

    It is not certain for a tag without a number, of which a node may still have 17, or for a derived image.
    """
    mount = next((mount for mount in container.mounts if mount.path == _OLD_DIRECTORY), None)
    major = major_version(container.image)
    if mount is None or major is None or major < _VERSIONED_SINCE or not _runs_the_entrypoint(container):
        return None
    pgdata = container.variable("PGDATA")
    if pgdata is not None and pgdata.text != official_directory(major).path:
        return None
    return _refusal(container, mount, major)


def _refusal(container: Container, mount: Mount, major: int) -> RefusedMount:
    directory = official_directory(major).path
    is_numbered = _major_in_tag(container.image) is not None
    version = f"PostgreSQL {major}" if is_numbered else f"its tag now means PostgreSQL {major} or later, which"
    why = f"{version} does not start with a volume at {_OLD_DIRECTORY}"
    holder = container.mount_over(directory)
    if holder and holder.persistent:  # a database that is already there starts
        fix = f"Remove the mount at {_OLD_DIRECTORY}. If it has data of an earlier version, run pg_upgrade first."
        return RefusedMount(mount, f"{why}, unless {directory} has a database", fix, is_certain=False)
    is_official = bool(_OFFICIAL.fullmatch(parse_image(container.image).repository))
    is_certain = is_numbered and is_official and not _has_unread_variables(container)
    return RefusedMount(mount, why, _keep_old_data(mount), is_certain)


def _keep_old_data(mount: Mount) -> str:
    pin = "pin the image to the major version in its PG_VERSION file"
    if mount.claim and not mount.sub_path:
        pin += " (and accept data-directory-not-empty)"
    return (
        f"That volume probably has the data of version 17 or earlier: {pin}. Or set its mountPath to {HOME}, and"
        " convert any data with pg_upgrade. A subPath would hide the data."
    )


def _runs_the_entrypoint(container: Container) -> bool:
    if container.is_bitnami or parse_image(container.image).name not in _WITH_ITS_ENTRYPOINT:
        return False
    program = text_of(container.words[0]) if container.words else "postgres"
    if container.spec.get("command"):
        return program.endswith("docker-entrypoint.sh")
    return program == "postgres" or program.startswith("-")


def _has_unread_variables(container: Container) -> bool:
    """Whether ``envFrom`` names a ConfigMap or Secret that is not in the manifests, and so may set PGDATA."""
    read = [value.source.name for value in container.variables.values() if value.source]
    sources = entries(container.spec.get("envFrom"))
    named = (at(source, "configMapRef", "name") or at(source, "secretRef", "name") for source in sources)
    return any(name not in read for name in named)
