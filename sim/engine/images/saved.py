"""Finds an image that can open saved data: the same software in the same version, whichever is the default today."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING

from sim.engine.images.candidate import NEWER_ASKED, Candidate, candidates
from sim.engine.images.ensure import ensure_ways
from sim.engine.images.golden import golden_mysql, image_id
from sim.engine.images.lock import Lock, load_lock
from sim.errors import RigError
from sim.servers.mysql.startup import server_flags
from sim.topology.model import Topology
from sim.topology.resolved_image import ResolvedImage
from sim.topology.software import component_images

if TYPE_CHECKING:
    import docker

_NEXT_STEP = "sim images export FILE where the snapshot was saved, then sim images import FILE here"


def image_as_saved(
    client: docker.DockerClient, saved: ResolvedImage, topology: Topology, say: Callable[[str], None]
) -> ResolvedImage:
    """``saved`` itself if the engine has it, else its like. Raises RigError when that is not available."""
    if found := image_id(client, saved.reference):
        return replace(saved, digest=found)  # the same image has another id in the other kind of image store
    name, lock = saved.component, load_lock()
    lacking = f"The data was written by {saved.software} {saved.version} ({saved.reference}), which this machine lacks."
    if name not in lock.components:
        raise RigError(lacking, next_step=f"docker pull {saved.reference}")
    ways = ways_to(lock, saved, component_images(topology).get(name, ""))
    if not ways:
        raise RigError(lacking, next_step=_NEXT_STEP)
    here = ensure_ways({name: ways}, say=say, client=client, lock=lock)[name]
    if (here.software, here.version) != (saved.software, saved.version):
        raise RigError(lacking, evidence=f"here: {here.software} {here.version}", next_step=_NEXT_STEP)
    if name == "mysql":
        return golden_mysql(here, server_flags(here, topology.database_server.args), say, client=client)
    return here


def ways_to(lock: Lock, saved: ResolvedImage, named: str = "") -> list[Candidate]:
    """The ways that can end in the saved image, the superseded builds included."""
    ways = candidates(lock, saved.component, named, "newer" if NEWER_ASKED in saved.reason else "documented")
    return [replace(way, superseded=False) for way in ways if _could_give(way, saved)]


def _could_give(way: Candidate, saved: ResolvedImage) -> bool:
    """Whether this way can end in the saved software and version. What a registry has is known only afterwards."""
    if way.build is None:
        # The reason of a local build says so in every release; the name of an initialised MySQL does not.
        return not saved.reason.startswith(("built from ", f"{saved.software} from "))
    return way.software == saved.software and saved.version_tuple[: len(way.build.series)] == way.build.series
