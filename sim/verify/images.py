"""Which images of the manifests are pulled or built before they are deployed. Pure, but for reading Compose files."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

from sim.backends.images.reference import REFERENCE, repository_of, short_reference
from sim.backends.kubernetes.drilled import is_stand_in
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.first_topology.compose import compose_files, read_compose
from sim.manifests.read.placeholders import MADE_UP
from sim.manifests.read.repository import Repository
from sim.servers.container import Container, parse_image
from sim.servers.kinds import STORES
from sim.support.image_build import Build

_SERVERS = frozenset(name for each in STORES.values() for name in each.images)
_PUBLISHERS = _SERVERS | {"bitnami", "bitnamilegacy", "apache", "confluentinc", "timescale", "eqalpha"}
"""On the default registry. Anybody else may call an image ``redis``, too."""


@dataclass(frozen=True, slots=True)
class ImageOptions:
    """``pull``: the user consents to any image. ``builds``: by reference, what ``--build`` builds."""

    pull: bool = False
    builds: Mapping[str, Build] = field(default_factory=dict)
    buildable: frozenset[str] = frozenset()
    """What it would build."""

    def moved(self, base: Path, other: Path) -> ImageOptions:
        """For another revision of the repository, which is built from its own sources."""
        folders = {image: other / os.path.relpath(each.folder, base) for image, each in self.builds.items()}
        return replace(
            self, builds={image: replace(self.builds[image], folder=each) for image, each in folders.items()}
        )


def wanted_image(workload: Workload, container: Container, chosen: Mapping[str, str]) -> str:
    """A choice by the workload's name is for its first container."""
    by_name = chosen.get(workload.name) if container is workload.containers[0] else None
    return by_name or chosen.get(container.image) or container.image


def images_of(inventory: Inventory, chosen: Mapping[str, str]) -> dict[str, list[Workload]]:
    """Those that are deployed, each with the workloads that have it."""
    found: dict[str, list[Workload]] = {}
    for workload in (each for each in inventory.workloads if each.id.kind != "CronJob"):
        for image in dict.fromkeys(wanted_image(workload, each, chosen) for each in workload.containers):
            found.setdefault(image, []).append(workload)
    return {image: found[image] for image in sorted(found) if image}


def can_be_pulled(reference: str) -> bool:
    is_valid = re.fullmatch(REFERENCE, reference.partition("@")[0])
    return bool(is_valid) and not is_stand_in(reference) and not MADE_UP.search(reference)


def needs_no_consent(reference: str) -> bool:
    """A Docker Official Image, or a recognised server from its makers."""
    *publisher, name = repository_of(short_reference(reference)).split("/")
    return not publisher or (len(publisher) == 1 and publisher[0] in _PUBLISHERS and name in _SERVERS)


def paired_builds(inventory: Inventory, folder: Path, named: Mapping[str, Build]) -> dict[str, Build]:
    """By reference. ``named`` are the project's, by image or workload; Compose has the rest. Raises BadInput."""
    repository = Repository.around(folder.resolve())
    composed = dict(_composed(repository, folder))
    servers = {each.container.image for each in inventory.servers if each.known_image}
    found = {}
    for workload in inventory.workloads:
        for container in workload.containers:
            image = parse_image(container.image)
            names = [container.image, image.repository, *[workload.name] * (container is workload.containers[0])]
            builds = [named.get(each) for each in names]
            if container.image not in servers:  # Compose may build a server only to add test data
                builds += (composed.get(each) for each in (image.repository, image.name))
                builds += (composed.get(each) for each in names[2:] if not needs_no_consent(container.image))
            if build := next(filter(None, builds), None):
                found[container.image] = build
    return found


def _composed(repository: Repository, folder: Path) -> Iterator[tuple[str, Build]]:
    """By service, by image, and by the image's last part. Nothing outside the repository is sent to the engine."""
    for part in read_compose(files) if (files := compose_files(folder) or compose_files(repository.root)) else ():
        build, image = part.build, parse_image(part.image)
        if (
            build
            and build.folder.resolve().is_relative_to(repository.root)
            and (build.folder / build.dockerfile).is_file()
        ):
            yield from ((name, build) for name in (part.name, image.name, image.repository) if name)
