"""The record of a real operator."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import yaml

from sim.backends.kubernetes.resources import Object


@dataclass(frozen=True, slots=True)
class RealOperator:
    """All that sim needs to install one."""

    name: str
    """As ``--with`` takes it."""
    product: str
    """As a sentence names it."""
    groups: tuple[str, ...]
    """The API groups of its custom resources."""
    components: tuple[str, ...]
    """Its images in the lock file. The ``go_files`` of the first are its makers' manifests."""
    objects: Callable[[Path], list[Object]]
    """From a folder with those files to the objects to apply."""
    canary: Object | None = None
    """A valid custom resource. Its webhooks work once a dry run of this is accepted."""


def read_objects(file: Path) -> list[Object]:
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    return [found for found in yaml.load_all(file.read_bytes(), loader) if found]
