"""Parses image references: ``[registry/]repository[:tag][@digest]``, as the engine writes them."""

from __future__ import annotations

import re

REFERENCE = r"^(?:[A-Za-z0-9.-]+(?::[0-9]+)?/)?[a-z0-9]+(?:[._/-]+[a-z0-9]+)*(?::[A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?$"
_DEFAULT_REGISTRY = "docker.io"


def registry_of(reference: str) -> str:
    """``mysql:8.0`` → ``docker.io``; ``quay.io/minio/minio`` → ``quay.io``."""
    first, slash, _ = reference.partition("/")
    if slash and ("." in first or ":" in first or first == "localhost"):
        return first
    return _DEFAULT_REGISTRY


def repository_of(reference: str) -> str:
    """The reference without tag and digest."""
    bare = reference.partition("@")[0]
    head, colon, tag = bare.rpartition(":")
    return head if colon and "/" not in tag else bare


def short_reference(reference: str) -> str:
    """Without the parts that are the default, so that all spellings of a reference are equal."""
    without_registry = re.sub(rf"^(?:registry-1\.|index\.)?{re.escape(_DEFAULT_REGISTRY)}/", "", reference)
    return without_registry.removeprefix("library/").removesuffix(":latest")


def pinned(reference: str, digest: str | None) -> str:
    """The reference to pull: by digest where there is one."""
    return f"{repository_of(reference)}@{digest}" if digest else reference


def tag_of(reference: str) -> str:
    """Empty when the reference has none."""
    bare = reference.partition("@")[0]
    return bare[len(repository_of(bare)) + 1 :]


def version_in(reference: str) -> tuple[int, ...]:
    """The numbers at the start of the tag: ``rabbitmq:3.12-management`` → ``(3, 12)``; none for ``latest``."""
    found = re.match(r"v?(\d+(?:\.\d+)*)", tag_of(reference))
    return tuple(map(int, found[1].split("."))) if found else ()
