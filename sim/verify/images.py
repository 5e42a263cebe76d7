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

_SERVERS = frozenset(name for store in STORES.values() for name in store.images)
_PUBLISHERS = _SERVERS | {"bitnami", "bitnamilegacy", "apache", "confluentinc", "timescale", "eqalpha"}
"""On the default registry. Anybody else may call an image ``redis``, too."""


@dataclass(frozen=True, slots=True)
class ImageOptions:
    """How missing images are obtained.

    ``pull``: the user consents to any image. ``builds``: by reference, what ``--build`` builds.
    """

    pull: bool = False
    builds: Mapping[str, Build] = field(default_factory=dict)
    buildable: frozenset[str] = frozenset()
    """What ``--build`` would build."""

    def moved(self, base: Path, new_base: Path) -> ImageOptions:
        """The options for another revision of the repository, which is built from its own sources."""
        builds = {
            image: replace(build, folder=new_base / os.path.relpath(build.folder, base))
            for image, build in self.builds.items()
        }
        return replace(self, builds=builds)


def wanted_image(workload: Workload, container: Container, chosen: Mapping[str, str]) -> str:
    """The image that ``--image`` chooses for the container, or its own. A workload's name means its first container."""
    by_name = chosen.get(workload.name) if container is workload.containers[0] else None
    return by_name or chosen.get(container.image) or container.image


def images_of(inventory: Inventory, chosen: Mapping[str, str]) -> dict[str, list[Workload]]:
    """The images that are deployed, each with the workloads that have it."""
    users: dict[str, list[Workload]] = {}
    for workload in inventory.workloads:
        if workload.id.kind == "CronJob":
            continue
        for image in dict.fromkeys(wanted_image(workload, container, chosen) for container in workload.containers):
            users.setdefault(image, []).append(workload)
    return {image: users[image] for image in sorted(users) if image}


def can_be_pulled(reference: str) -> bool:
    is_valid = re.fullmatch(REFERENCE, reference.partition("@")[0])
    return bool(is_valid) and not is_stand_in(reference) and not MADE_UP.search(reference)


def needs_no_consent(reference: str) -> bool:
    """Whether it is a Docker Official Image, or a recognised server from its makers."""
    *publisher, name = repository_of(short_reference(reference)).split("/")
    return not publisher or (len(publisher) == 1 and publisher[0] in _PUBLISHERS and name in _SERVERS)


def paired_builds(inventory: Inventory, folder: Path, named: Mapping[str, Build]) -> dict[str, Build]:
    """How each image can be built, by its reference. Raises BadInput.

    ``named`` are the project's builds, by image or workload; Compose has the rest.
    """
    composed = dict(_compose_builds(Repository.around(folder.resolve()), folder))
    servers = {server.container.image for server in inventory.servers if server.known_image}
    builds = {}
    for workload in inventory.workloads:
        for container in workload.containers:
            build = _project_build(workload, container, named)
            if build is None and container.image not in servers:  # Compose may build a server only to add test data
                build = _compose_build(workload, container, composed)
            if build:
                builds[container.image] = build
    return builds


def _project_build(workload: Workload, container: Container, named: Mapping[str, Build]) -> Build | None:
    names = [container.image, parse_image(container.image).repository]
    if container is workload.containers[0]:
        names.append(workload.name)
    return next((named[name] for name in names if name in named), None)


def _compose_build(workload: Workload, container: Container, composed: Mapping[str, Build]) -> Build | None:
    image = parse_image(container.image)
    names = [image.repository, image.name]
    if container is workload.containers[0] and not needs_no_consent(container.image):
        names.append(workload.name)
    return next((composed[name] for name in names if name in composed), None)


def _compose_builds(repository: Repository, folder: Path) -> Iterator[tuple[str, Build]]:
    """The builds of the Compose files, each by its service, by its image, and by the image's last part."""
    files = compose_files(folder) or compose_files(repository.root)
    if not files:
        return
    for service in read_compose(files):
        image = parse_image(service.image)
        if service.build and _is_usable(service.build, repository):
            yield from ((name, service.build) for name in (service.name, image.name, image.repository) if name)


def _is_usable(build: Build, repository: Repository) -> bool:
    """Whether it has its Dockerfile and lies in the repository: nothing outside that is sent to the engine."""
    return build.folder.resolve().is_relative_to(repository.root) and (build.folder / build.dockerfile).is_file()
