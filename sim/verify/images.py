"""Which images of the manifests are pulled or built before they are deployed. Pure, but for reading Compose files."""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

from sim.cluster.shared.limits import LOCUST_IMAGE
from sim.engine.images.reference import REFERENCE, repository_of, short_reference
from sim.errors import BadInput
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.placeholders import MADE_UP
from sim.manifests.read.repository import Repository
from sim.servers.discovered.container import Container, parse_image
from sim.servers.stores import STORES
from sim.support.problems import near, suggest
from sim.support.settings.image_build import Build
from sim.support.settings.syncs import Sync

if TYPE_CHECKING:
    from sim.manifests.compose.part import PlatformPart


_SERVERS = frozenset(name for store in STORES.values() for name in store.images)
_PUBLISHERS = _SERVERS | {"bitnami", "bitnamilegacy", "apache", "confluentinc", "timescale", "eqalpha"}
"""On the default registry. Anybody else may call an image ``redis``, too."""
RESOURCE_IMAGE_FIELDS = ("image", "imageName")
"""Where the spec of a custom resource usually names the image of its pods."""
_ANY_TAG = ":*"
_VARIANTS = frozenset({"redis-sentinel", "redis-cluster", "valkey-sentinel", "valkey-cluster"})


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
    """The image that ``--image`` chooses for the container, or its own."""
    return next((chosen[name] for name in _names_for(workload, container) if name in chosen), container.image)


def _names_for(workload: Workload, container: Container) -> list[str]:
    """The most specific first. A workload's name means its first container's image, also in its other containers."""
    own = [workload.name] if container.image == workload.containers[0].image else []
    spellings = container.image, _without_default_registry(container.image)
    return [*own, *spellings, *(repository_of(image) + _ANY_TAG for image in spellings)]


def _without_default_registry(image: str) -> str:
    repository = repository_of(image)
    return short_reference(repository) + image.removeprefix(repository)


def with_repositories(inventory: Inventory, given: Mapping[str, str]) -> dict[str, str]:
    """What ``--image`` chooses. A name without a tag stands for all tags, unless a workload has that name."""
    workloads = {workload.name for workload in inventory.workloads}
    written = {container.image for workload in inventory.workloads for container in workload.containers}
    short = {_without_default_registry(name) for image in written for name in (image, repository_of(image))} - workloads
    given = {
        _without_default_registry(name) if _without_default_registry(name) in short else name: reference
        for name, reference in given.items()
    }
    repositories = (name for name in given if name == repository_of(name) and name not in workloads)
    return {**{name + _ANY_TAG: given[name] for name in repositories}, **given}


def notes_on_unmatched(inventory: Inventory, chosen: Collection[str]) -> Iterator[str]:
    """One for each name of ``--image`` that is no workload, image or repository of the manifests."""
    containers = ((workload, container) for workload in inventory.workloads for container in workload.containers)
    names = (name for workload, container in containers for name in _names_for(workload, container))
    of_resources = (at(body, "spec", key) for body in inventory.objects.values() for key in RESOURCE_IMAGE_FIELDS)
    known = sorted({name.removesuffix(_ANY_TAG) for name in (*names, *map(str, filter(None, of_resources)))})
    for name in chosen:
        if name not in known and name != LOCUST_IMAGE and not name.endswith(_ANY_TAG):
            hint = f"; did you mean {similar}?" if (similar := near(name, known)) else ""
            yield f"--image {name} matches no workload and no image{hint}"


def images_of(
    inventory: Inventory, chosen: Mapping[str, str], cron_jobs: Iterable[Workload] = ()
) -> dict[str, list[Workload]]:
    """The images that are deployed, and those of these ``cron_jobs``, each with the workloads that have it."""
    users: dict[str, list[Workload]] = {}
    for workload in (*(workload for workload in inventory.workloads if workload.id.kind != "CronJob"), *cron_jobs):
        for image in dict.fromkeys(wanted_image(workload, container, chosen) for container in workload.containers):
            users.setdefault(image, []).append(workload)
    return {image: users[image] for image in sorted(users) if image}


def can_be_pulled(reference: str) -> bool:
    from sim.cluster.drilled import is_stand_in  # noqa: PLC0415 - only a live step pulls images

    is_valid = re.fullmatch(REFERENCE, reference.partition("@")[0])
    return bool(is_valid) and not is_stand_in(reference) and not MADE_UP.search(reference)


def needs_no_consent(reference: str) -> bool:
    """Whether it is a Docker Official Image, or a recognised server from its makers."""
    *publisher, name = repository_of(short_reference(reference)).split("/")
    return not publisher or (len(publisher) == 1 and publisher[0] in _PUBLISHERS and name in _SERVERS | _VARIANTS)


def paired_builds(inventory: Inventory, folder: Path, named: Mapping[str, Build]) -> dict[str, Build]:
    """How each image can be built, by its reference. Raises BadInput.

    ``named`` are the project's builds, by image or workload; Compose has the rest.
    """
    composed = dict(_compose_services(folder))
    servers = {server.container.image for server in inventory.servers if server.known_image}
    builds = {}
    for workload in inventory.workloads:
        for container in workload.containers:
            build = next((named[name] for name in _project_names(workload, container) if name in named), None)
            if build is None and container.image not in servers:  # Compose may build a server only to add test data
                build = next(
                    (composed[name].build for name in _compose_names(workload, container) if name in composed), None
                )
            if build:
                builds[container.image] = build
    return builds


def paired_syncs(inventory: Inventory, folder: Path, named: Sequence[Sync]) -> list[tuple[Sync, Workload, Container]]:
    """Each with a container that gets its files. ``named`` are the project's; Compose has the rest. Raises BadInput."""
    composed = dict(_compose_services(folder))
    paired = []
    for workload in inventory.workloads:
        for container in workload.containers:
            own = tuple(sync for sync in named if sync.into in _project_names(workload, container))
            # Several services may run one image, each with its own rules.
            services = (composed[name] for name in reversed(_compose_names(workload, container)) if name in composed)
            paired += [(sync, workload, container) for sync in own or next((each.syncs for each in services), ())]
    for sync in named:
        if all(sync != used for used, _, _ in paired):
            hint = suggest(sync.into, [workload.name for workload in inventory.workloads])
            raise BadInput(f"sync: no workload or image is called {sync.into!r}{hint}")
    return paired


def _project_names(workload: Workload, container: Container) -> list[str]:
    names = [container.image, parse_image(container.image).repository]
    return [*names, workload.name] if container is workload.containers[0] else names


def _compose_names(workload: Workload, container: Container) -> list[str]:
    image = parse_image(container.image)
    is_main = container is workload.containers[0] and not needs_no_consent(container.image)
    return [image.repository, image.name, workload.name] if is_main else [image.repository, image.name]


def compose_files_near(folder: Path) -> list[Path]:
    from sim.manifests.compose.reading import compose_files  # noqa: PLC0415 - only a live step builds images

    return compose_files(folder) or compose_files(Repository.around(folder.resolve()).root)


def _compose_services(folder: Path) -> Iterator[tuple[str, PlatformPart]]:
    """The services that Compose builds, each by its name, by its image, and by the image's last part."""
    from sim.manifests.compose.reading import read_compose  # noqa: PLC0415 - only a live step builds images

    files, repository = compose_files_near(folder), Repository.around(folder.resolve())
    for service in read_compose(files) if files else ():
        image = parse_image(service.image)
        if service.build and _is_usable(service.build, repository):
            inside = tuple(sync for sync in service.syncs if sync.path.is_relative_to(repository.root))
            names = filter(None, (service.name, image.name, image.repository))
            yield from ((name, replace(service, syncs=inside)) for name in names)


def _is_usable(build: Build, repository: Repository) -> bool:
    """Whether it has its Dockerfile and lies in the repository: nothing outside that is sent to the engine."""
    return build.folder.resolve().is_relative_to(repository.root) and (build.folder / build.dockerfile).is_file()
