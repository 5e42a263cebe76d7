"""What a manifest's image reference means: for a documented image, the one that the rig runs in its place."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sim.backends.images.candidate import REPOSITORY
from sim.backends.images.ensure import Say, ensure_images
from sim.backends.images.lock import Lock, load_lock
from sim.backends.images.mysql_entrypoint import with_entrypoint
from sim.backends.images.reference import short_reference
from sim.topology.model import Topology
from sim.topology.resolved_image import ResolvedImage
from sim.topology.software import component_images

if TYPE_CHECKING:
    import docker

# Manifests run MinIO's own command line, which the single store's stand-in does not have.
_INSTEAD = {"object-store": "object-store-cluster"}


def resolve_documented(
    client: docker.DockerClient, topology: Topology, reference: str, say: Say
) -> ResolvedImage | None:
    """The image to run, pulled or built if it is missing; None for a reference that the rig does not know."""
    lock, named = load_lock(), component_images(topology)
    component = component_of(reference, lock, topology)
    if component is None:
        return None
    image = ensure_images([component], say=say, client=client, lock=lock, named=named)[component]
    return with_entrypoint(image, topology.database_server.args, say, client) if component == "mysql" else image


def component_of(reference: str, lock: Lock, topology: Topology) -> str | None:
    """The lock's component that the reference names: by its image, a mirror, the topology's image or ``sim/NAME``."""
    named, wanted = component_images(topology), short_reference(reference)
    for name, entry in lock.components.items():
        known = (entry.image, *entry.mirrors, named.get(name), f"{REPOSITORY}/{name}")
        if wanted in {short_reference(image) for image in known if image}:
            return _INSTEAD.get(name, name)
    return None
