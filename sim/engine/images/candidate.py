"""Lists the ways to get a component's image, best first. Pure: it does not check whether they work."""

from __future__ import annotations

from dataclasses import dataclass, replace

from sim.engine.images.lock import BuildEntry, Component, Lock
from sim.engine.images.naming import builds_for, renamed
from sim.engine.images.processor import machine
from sim.engine.images.recipe import recipe_key, short_key
from sim.engine.images.reference import pinned, version_in
from sim.engine.images.server_versions import ServerVersions
from sim.verdict import Fidelity

REPOSITORY = "sim"
BASE = "base"
NEWER_ASKED = "the newer version was asked for"
"""In the reason of every image of ``--server-versions newer``; saved data is recognised by it."""


@dataclass(frozen=True, slots=True)
class Candidate:
    """One way to get an image: either ``pull`` (a reference) or ``build`` is set.

    ``name`` is the resulting local image name. For a pulled image, ``-<version>`` is appended to the tag, because sim
    cannot add a label to it. ``version`` is the command that prints the software's version.
    A ``superseded`` build is used where it is present, and not made. ``tested`` are the versions that sim's tests ran
    on; it is None for a build, whose version the lock decides.
    """

    component: str
    documented: str
    name: str
    software: str
    fidelity: Fidelity
    reason: str
    version: tuple[str, ...]
    pull: str = ""
    digest: str | None = None
    build: BuildEntry | None = None
    superseded: bool = False
    tested: tuple[str, ...] | None = None


def candidates(
    lock: Lock, component: str, named: str = "", versions: ServerVersions = "documented"
) -> tuple[Candidate, ...]:
    """Documented image, mirrors, local builds.

    Raises BadInput for an unknown component. ``named`` is the image that a topology sets instead of the lock's.
    With the ``newer`` versions, a component that has such a build never falls back to the documented version.
    """
    entry = lock.component(component)
    below = base_key(lock)
    own = renamed(component, entry, named)
    builds = [
        _built(component, own, build, fidelity, below)
        for build, fidelity in builds_for(component, entry, named)
        if _is_locked_here(build)
    ]
    newer = tuple(
        replace(way, reason=f"built from {way.build.made_from}; {NEWER_ASKED}, not {own.image}")
        for way in builds
        if versions != "documented" and way.build and way.build.newer
    )
    if newer:
        return (*_newer_pulls(component, entry, own), *newer) if versions == "newer" else newer
    builds += [
        replace(way, name=name, superseded=True) for way in builds if way.build for name in way.build.released_as
    ]
    return (*_pulls(component, own), *sorted(builds, key=lambda way: way.superseded))


def _newer_pulls(component: str, entry: Component, own: Component) -> tuple[Candidate, ...]:
    """``own`` where it names a later version than the documented ``entry``, else the lock's newer image."""
    named, documented = version_in(own.image or ""), version_in(entry.image or "")
    shared = min(len(named), len(documented))
    # A shorter tag that fits, such as mysql:8 or latest, means the last version that begins so.
    if named[:shared] > documented[:shared] or (named == documented[:shared] and named != documented):
        return _pulls(component, own)
    if entry.newer_image is None:
        return ()
    return tuple(
        replace(
            way,
            documented=own.documented,
            fidelity=Fidelity.SAME_SOFTWARE,
            reason=f"{way.pull}; {NEWER_ASKED}, not {own.image}",
        )
        for way in _pulls(component, renamed(component, entry, entry.newer_image))
    )


def _is_locked_here(build: BuildEntry) -> bool:
    """False when its downloads have checksums for other processors only."""
    locked = build.conda_packages or build.wheel_sha256
    return not locked or machine() in locked


def base_pulls(lock: Lock) -> tuple[Candidate, ...]:
    """References from which the plain Debian base image may be pulled."""
    return _pulls(BASE, lock.base)


def base_key(lock: Lock) -> str:
    """A key of the builds' base image: changes with the references it may be pulled from and with its recipe."""
    entry = lock.base.model_dump_json(exclude={"note"}, exclude_defaults=True)
    return short_key([BASE, entry, *(recipe_key(build, "") for build in lock.base.build)])


def base_name(lock: Lock) -> str:
    return f"{REPOSITORY}/{BASE}:{base_key(lock)}"


def _pulls(component: str, entry: Component) -> tuple[Candidate, ...]:
    references = (entry.image, *entry.mirrors) if entry.image else ()
    return tuple(_pulled(component, entry, reference, first=i == 0) for i, reference in enumerate(references))


def _pulled(component: str, entry: Component, reference: str, *, first: bool) -> Candidate:
    # With a digest, every mirror gives the same image; without one, each source counts as a different image.
    identity = entry.digest or reference
    same = first or entry.digest is not None
    documented = bool(entry.documented) and same
    if not entry.documented:
        reason = f"{reference}: the document names no image"
    elif not same:
        reason = f"{reference}: a mirror of {entry.image}, which no digest identifies (sim images lock)"
    elif entry.digest is None:
        reason = "by tag: no digest is locked (sim images lock)"
    else:
        reason = ""
    return Candidate(
        component=component,
        documented=entry.documented,
        name=f"{REPOSITORY}/{component}:pulled-{short_key([str(entry.image), identity])}",
        software=entry.software,
        fidelity=Fidelity.DOCUMENTED if documented else Fidelity.SAME_SOFTWARE,
        reason=reason,
        version=entry.version,
        pull=pinned(reference, entry.digest),
        digest=entry.digest,
        tested=entry.tested,
    )


def _built(component: str, entry: Component, build: BuildEntry, fidelity: Fidelity, below: str) -> Candidate:
    name = f"{REPOSITORY}/{component}:{recipe_key(build, below)}"
    hashes = (by_processor for programs in build.conda_programs.values() for by_processor in programs.values())
    if build.kind_image and any(machine() not in by_processor for by_processor in hashes):
        build = build.model_copy(update={"made_from": "kind's node image and Debian trixie's packages"})
    if entry.image is None and fidelity is Fidelity.STAND_IN:
        reason = f"{build.software} from {build.made_from} stands in; the document names no image"
    elif entry.image is None:
        reason = f"built from {build.made_from}; the document names no image"
    elif not entry.documented:
        reason = f"built from {build.made_from}; the document names no image, {entry.image} is not present"
    elif fidelity is Fidelity.STAND_IN:
        reason = f"{build.software} from {build.made_from} stands in for {entry.image}, which is not present"
    else:
        reason = f"built from {build.made_from}; {entry.image} is not present"
    return Candidate(
        component=component,
        documented=entry.documented,
        name=name,
        software=build.software,
        fidelity=fidelity,
        reason=reason,
        version=build.version or entry.version,
        build=build,
        superseded=machine() in build.superseded_on,
    )
