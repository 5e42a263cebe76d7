"""What a manifest's image reference means: for an image that sim knows, the one that runs in its place."""

from __future__ import annotations

import threading
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import replace
from typing import TYPE_CHECKING

from docker.errors import APIError

from sim.engine.images.candidate import REPOSITORY, candidates
from sim.engine.images.ensure import Say, ensure_images
from sim.engine.images.lock import Component, Lock, load_lock
from sim.engine.images.official import like_official
from sim.engine.images.reference import repository_of, short_reference
from sim.engine.images.server_versions import ServerVersions, chosen_versions
from sim.engine.images.store import local_images
from sim.servers.discovered.mirrors import official_image_behind_mirror
from sim.servers.stores import STORES
from sim.topology.load import load_topology
from sim.topology.model import Topology
from sim.topology.resolved_image import ResolvedImage
from sim.topology.software import component_images
from sim.verdict import Fidelity

if TYPE_CHECKING:
    import docker

    from sim.cluster.cluster import Cluster

# Manifests run MinIO's own command line, which the single store's stand-in does not have.
_INSTEAD = {"object-store": "object-store-cluster"}
_ANY_TAG = (*(store.image.component for store in STORES.values() if store.image), "object-store-client", "busybox")
"""The closest build runs for every tag of these components' repositories."""
_BUSY: defaultdict[str, threading.Lock] = defaultdict(threading.Lock)
"""By component: two tags often share one build."""


def resolve_documented(
    client: docker.DockerClient,
    topology: Topology,
    reference: str,
    say: Say,
    cluster: Cluster | None = None,
    *,
    is_trusted: bool = False,
    may_build: bool = True,
) -> ResolvedImage | None:
    """The image to run, pulled or built if it is missing; None for a reference that sim does not know.

    A ``cluster`` keeps the server versions that it was made with. An image that is known only by its path may be on
    anybody's registry, and is pulled only if the reference ``is_trusted``.
    """
    lock = load_lock()
    named = dict(component_images(topology))
    component = component_of(reference, lock, topology)
    official = official_image_behind_mirror(reference)
    if component is None and official and not _is_there(client, reference):
        closest = resolve_documented(client, topology, official, say, cluster, may_build=may_build)
        reason = f"{reference} is not available, and is taken for a copy of {official}"
        return closest and replace(closest, fidelity=Fidelity.SAME_SOFTWARE, reason=reason)
    if component is None:
        return None
    if short_reference(reference) not in _references(component, lock.components[component], topology):
        named[component] = reference.removeprefix("docker.io/").removeprefix("library/")
    if cluster is None:
        versions = chosen_versions()
    else:
        versions = cluster.server_versions or _before_the_choice(client, lock, component, named.get(component, ""))
        if versions == "newer" and not cluster.pulls_newer:
            versions = "newer-built"
    offline = lock.components[component].is_repository_of(reference) and not is_trusted
    with _BUSY[component]:
        found = ensure_images(
            [component],
            say=say,
            client=client,
            lock=lock,
            named=named,
            versions=versions,
            offline=offline,
            may_build=may_build,
        )
        return like_official(client, found[component], reference, say)


def absent_images(client: docker.DockerClient, references: Iterable[str]) -> list[str]:
    """Returns the images that the engine lacks, and that :func:`resolve_documented` would not pull."""
    lock = load_lock()
    topology = load_topology()

    def is_pulled_anyway(reference: str) -> bool:
        component = component_of(reference, lock, topology)
        return component is not None and not lock.components[component].is_repository_of(reference)

    return [
        reference for reference in references if not is_pulled_anyway(reference) and not _is_there(client, reference)
    ]


def still_to_pull(client: docker.DockerClient, references: Iterable[str]) -> list[str]:
    """Returns the known images that the engine lacks, and that sim prefers to its own build under that very name."""
    lock, topology, local = load_lock(), load_topology(), local_images(client)
    wanted = []
    for reference in references:
        component = component_of(reference, lock, topology)
        if component is None or lock.components[component].is_repository_of(reference) or _is_there(client, reference):
            continue
        is_its_own = short_reference(reference) in _references(component, lock.components[component], topology)
        named = "" if is_its_own else reference.removeprefix("docker.io/").removeprefix("library/")
        best = next(iter(candidates(lock, component, named, chosen_versions())), None)
        if best and best.pull and short_reference(best.pull) == short_reference(reference) and not local.present(best):
            wanted.append(reference)
    return wanted


def _is_there(client: docker.DockerClient, reference: str) -> bool:
    try:
        return bool(client.api.inspect_image(reference))
    except APIError:  # also a reference that is none
        return False


def component_of(reference: str, lock: Lock, topology: Topology) -> str | None:
    """The lock's component that the reference names: by its image, a mirror, the topology's image or ``sim/NAME``."""
    wanted = short_reference(reference)
    for name, entry in lock.components.items():
        if wanted in _references(name, entry, topology) or entry.is_repository_of(wanted):
            return _INSTEAD.get(name, name)
    for name in _ANY_TAG:
        entry = lock.components[name]
        repositories = {repository_of(image) for image in (entry.image, *entry.mirrors) if image}
        if not repositories.isdisjoint(map(repository_of, (wanted, _without_mirror(wanted, lock)))):
            return name
    return None


def _without_mirror(reference: str, lock: Lock) -> str:
    """A registry that mirrors one Docker Official Image mirrors all of them."""
    path, library, name = reference.partition("/library/")
    mirrors = (mirror for entry in lock.components.values() for mirror in entry.mirrors)
    return name if library and any(mirror.startswith(path + library) for mirror in mirrors) else reference


def _references(name: str, entry: Component, topology: Topology) -> set[str]:
    aliases = [key for key, other in _INSTEAD.items() if other == name]
    own = (f"{REPOSITORY}/{alias}" for alias in (name, *aliases))
    known = (entry.image, *entry.mirrors, component_images(topology).get(name), *own)
    return {short_reference(image) for image in known if image}


def _before_the_choice(client: docker.DockerClient, lock: Lock, component: str, named: str) -> ServerVersions:
    """A cluster of an earlier release ran the newer build, unless this machine pulled the image and built none."""
    local = local_images(client)
    ways = candidates(lock, component, named)
    present = [way for way in ways if local.present(way)]
    built = any(way.build and way.build.newer for way in present)
    return "documented" if any(way.pull for way in present) and not built else "newer"
