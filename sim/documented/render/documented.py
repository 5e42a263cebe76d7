"""The images named in the topology, for rendering without a container engine."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from sim.documented.servers.kinds import OWN_SOFTWARE
from sim.documented.servers.service.kind import COMPONENT
from sim.documented.servers.service.plan import given_images
from sim.topology.model import Topology
from sim.topology.resolved_image import ResolvedImage
from sim.topology.software import component_images, software_of
from sim.verdict import Fidelity


def documented_images(topology: Topology) -> Mapping[str, ResolvedImage]:
    """Component → image in the topology. sim's own components have none there and keep their local image names."""
    named = {
        **{name: (software_of(name, image) or name, image) for name, image in component_images(topology).items()},
        **{name: (software, f"sim/{name}:latest") for name, software in OWN_SOFTWARE.items()},
        **{deployment: (deployment, reference) for deployment, reference in given_images(topology).items()},
    }
    images = {component: _image(component, software, reference) for component, (software, reference) in named.items()}
    return {**images, COMPONENT: replace(images[COMPONENT], fidelity=Fidelity.STAND_IN)}


def _image(component: str, software: str, reference: str) -> ResolvedImage:
    return ResolvedImage(
        component=component,
        documented=reference,
        reference=_current_reference(reference),
        digest="",
        software=software,
        version=_version(reference),
        fidelity=Fidelity.DOCUMENTED,
    )


def _current_reference(reference: str) -> str:
    """The image's new registry if it left Docker Hub, which deleted MinIO's repository (C7)."""
    name = reference.removeprefix("docker.io/")
    return f"quay.io/{name}" if name.startswith("minio/minio") else reference


def _version(reference: str) -> str:
    """Reads the version: ``mysql:8.0`` → ``8.0``.

    A tag without a version gives 0, which is older than the removal of any flag.
    """
    tag = reference.rpartition(":")[2].removeprefix("v").split("-")[0]
    return tag if tag[:1].isdigit() else "0"
