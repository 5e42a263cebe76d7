"""Image records for fake runs: the documented software and versions, with a digest that no engine produces."""

from __future__ import annotations

import re

from sim.documented.servers.kinds import OWN_SOFTWARE
from sim.documented.servers.service.kind import COMPONENT
from sim.documented.servers.service.plan import given_images
from sim.topology.model import Topology
from sim.topology.resolved_image import ResolvedImage
from sim.topology.software import component_images, software_of
from sim.verdict import Fidelity


def fake_images(topology: Topology) -> dict[str, ResolvedImage]:
    """Every component as documented. ``reference`` and ``digest`` begin with ``fake:``, which no engine can run."""
    documented = {**dict.fromkeys(OWN_SOFTWARE, ""), **component_images(topology)}
    images = {component: _image(component, image) for component, image in documented.items()}
    # No image runs in memory, so a service that has one is modelled like its stand-in.
    return images | dict.fromkeys(given_images(topology), images[COMPONENT])


def _image(component: str, documented: str) -> ResolvedImage:
    return ResolvedImage(
        component=component,
        documented=documented,
        reference=f"fake:{component}",
        digest=f"fake:{component}",
        software=software_of(component, documented) or component,
        version=_version(documented),
        fidelity=Fidelity.DOCUMENTED,
        reason="modelled in memory, no server ran",
    )


def _version(documented: str) -> str:
    """``mysql:8.0`` → ``8.0.0``; a tag without a number (``latest``) is unchanged."""
    tag = documented.rpartition(":")[2] if ":" in documented else ""
    match = re.match(r"v?(\d+(?:\.\d+)*)", tag)
    if match is None:
        return tag
    parts = match.group(1).split(".")
    return ".".join([*parts, "0", "0"][: max(3, len(parts))])
