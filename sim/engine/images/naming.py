"""Adapts a component's lock entry when the user's topology names another image.

The locked digest and mirrors belong to the packaged image and do not apply to another one.
"""

from __future__ import annotations

from collections.abc import Iterator

from sim.engine.images.lock import BuildEntry, Component
from sim.engine.images.reference import repository_of, version_in
from sim.topology.software import software_of
from sim.verdict import Fidelity

_BY_TOPOLOGY = "topology"


def renamed(component: str, entry: Component, reference: str) -> Component:
    """``entry`` with ``reference`` as its image; unchanged where that is its image already."""
    if not reference or reference == entry.image:
        return entry
    bare, _, digest = reference.partition("@")
    tag = bare[len(repository_of(bare)) + 1 :]
    if not tag and not digest:
        tag, bare = "latest", f"{bare}:latest"
    same_repository = repository_of(bare) == repository_of(entry.image or "")
    changes = {
        "image": bare,
        "digest": digest or None,
        "mirrors": tuple(f"{repository_of(m)}:{tag}" for m in entry.mirrors) if same_repository and tag else (),
        "section": entry.section or _BY_TOPOLOGY,
        "software": software_of(component, reference) or entry.software,
        "note": "",
        "tested": entry.tested if software_of(component, reference) in {None, entry.software} else (),
    }
    return entry.model_copy(update=changes)


def builds_for(component: str, entry: Component, reference: str) -> Iterator[tuple[BuildEntry, Fidelity]]:
    """The local builds of ``entry``, closest to ``reference`` first.

    When the image's name does not show which software it contains, every build counts as a stand-in.
    """
    if not reference or reference == entry.image:
        yield from ((build, build.fidelity) for build in entry.build)
        return
    software = software_of(component, reference)
    known = map(repository_of, (entry.image or "", *entry.mirrors))
    if repository_of(reference) in known or entry.is_repository_of(reference):
        software = entry.software
    same = sorted((b for b in entry.build if b.software == software), key=lambda b: _distance(b, version_in(reference)))
    yield from ((build, Fidelity.SAME_SOFTWARE) for build in same)
    yield from ((build, Fidelity.STAND_IN) for build in entry.build if build.software != software)


def _distance(build: BuildEntry, version: tuple[int, ...]) -> tuple[int, ...]:
    """Sorts the latest series that the tag can mean first; then later series, nearest first; then earlier ones."""
    shared = min(len(version), len(build.series))
    latest_first = tuple(-number for number in build.series)
    if version[:shared] == build.series[:shared]:
        return (0, *latest_first)
    return (1, *build.series) if build.series > version else (2, *latest_first)
