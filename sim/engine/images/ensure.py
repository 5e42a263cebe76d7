"""Makes the needed images available: local ones first, then registries, then local builds."""

from __future__ import annotations

import tempfile
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.engine.connection import connect
from sim.engine.images.base_image import BaseImage
from sim.engine.images.building import Builder
from sim.engine.images.candidate import Candidate, base_pulls, candidates
from sim.engine.images.lock import Lock, load_lock
from sim.engine.images.offline import is_offline
from sim.engine.images.recipe import context_tar, large_temporary_folder, recipe_files, steps_before_files
from sim.engine.images.reference import version_in
from sim.engine.images.registry import Registries
from sim.engine.images.resolution import (
    ImageUnavailableError,
    PresentImage,
    eligible_candidates,
    find_present,
    obtain_best,
)
from sim.engine.images.server_versions import ServerVersions, chosen_versions
from sim.engine.images.store import LABEL_COMPONENT, LABEL_VERSION, LocalImages, local_images
from sim.engine.images.toolchain.fetching import fetch
from sim.engine.images.toolchain.tools import stop_tools
from sim.errors import BadInput, RigError
from sim.support.conda_forge import cache_folder
from sim.support.durations import elapsed_text
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker

Say = Callable[[str], None]
_AT_ONCE = 3  # one of them is usually waiting for a download
ASK_AGAIN_AFTER_S = 7 * 24 * 3600
"""How long a local build runs in place of a documented image before its registries are asked again."""


def ensure_images(
    components: Sequence[str],
    *,
    say: Say,
    offline: bool = False,
    from_source: frozenset[str] = frozenset(),
    client: docker.DockerClient | None = None,
    lock: Lock | None = None,
    named: Mapping[str, str] | None = None,
    versions: ServerVersions | None = None,
    ask_again: bool = False,
    may_build: bool = True,
) -> Mapping[str, ResolvedImage]:
    """Every requested component's image, pulled or built when it is missing.

    ``named``: component → the topology's own image reference. One that differs from the lock's is requested from its
    registry before a local build replaces it. ``offline`` contacts no registry. ``from_source`` names builds that are
    made only on request. Raises BadInput for an unknown component, and RigError when an image is not available, after
    the others were tried. ``versions`` are by default those that the user chose. ``ask_again`` looks for
    the documented images now, although local builds are present.
    """
    lock = lock or load_lock()
    given = _changed(lock, named or {})
    versions = versions or chosen_versions()
    for name in components:
        lock.component(name)
    _check_requests(lock, from_source)
    client = client or connect()  # the candidates depend on its processor
    wanted = {
        name: eligible_candidates(candidates(lock, name, given.get(name, ""), versions), from_source)
        for name in dict.fromkeys(components)
    }
    if not may_build:
        wanted = {name: tuple(way for way in ways if way.pull) for name, ways in wanted.items()}
    offline = offline or is_offline()
    due = [] if offline or from_source else [name for name in wanted if ask_again or _is_due(name)]
    return ensure_ways(
        wanted, say=say, client=client, lock=lock, offline=offline, from_source=from_source, given=given, due=due
    )


def ensure_ways(
    wanted: Mapping[str, Sequence[Candidate]],
    *,
    say: Say,
    client: docker.DockerClient,
    lock: Lock,
    offline: bool = False,
    from_source: frozenset[str] = frozenset(),
    given: Mapping[str, str] | None = None,
    due: Collection[str] = (),
) -> Mapping[str, ResolvedImage]:
    """As ``ensure_images``, with each component's ways to try.

    ``given`` are the images that differ from the lock's; for the components ``due``, a local build does not hide the
    documented image.
    """
    local, given = local_images(client), given or {}
    resolved: dict[str, ResolvedImage] = {}
    for name, ways in wanted.items():
        # An explicitly requested build is made even when a lesser or pulled image is present.
        asked = [way for way in ways if way.build and way.build.on_request in from_source]
        pulls = [way for way in ways if way.pull]
        pull_first = pulls and (name in given or (name in due and pulls[0].documented))
        found = find_present(pulls if pull_first else asked or ways, local)
        if found is not None:
            resolved[name] = found
    missing = {name: ways for name, ways in wanted.items() if name not in resolved}
    if missing:
        builder = Builder(client, say)
        registries = Registries(client, say, offline, _pulls(lock, missing), builder.stop)
        supply = _Supply(local, builder, registries, BaseImage(lock, builder, registries), given)
        resolved |= _obtained(missing, supply, from_source, say)
        for name in () if offline else missing:
            _note_asked(name)
    return {name: resolved[name] for name in wanted}


def resolve_present(
    components: Sequence[str] | None = None,
    *,
    client: docker.DockerClient | None = None,
    lock: Lock | None = None,
) -> Mapping[str, ResolvedImage]:
    """The images of these components that the engine has; missing ones are left out. Nothing is pulled or built."""
    lock = lock or load_lock()
    local = local_images(client or connect())
    names, versions = lock.components if components is None else components, chosen_versions()
    present = {name: find_present(candidates(lock, name, "", versions), local, as_it_is=True) for name in names}
    return {name: image for name, image in present.items() if image is not None}


def _asked_file(component: str) -> Path:
    return cache_folder() / "registries-asked" / component


def _is_due(component: str) -> bool:
    try:
        return time.time() - _asked_file(component).stat().st_mtime > ASK_AGAIN_AFTER_S
    except OSError:
        _note_asked(component)  # its images came from elsewhere, such as an archive: the week begins now
        return False


def _note_asked(component: str) -> None:
    with suppress(OSError):  # a cache that cannot be written must not stop a run
        _asked_file(component).parent.mkdir(parents=True, exist_ok=True)
        _asked_file(component).touch()


def _changed(lock: Lock, named: Mapping[str, str]) -> Mapping[str, str]:
    """Component → image, only where the topology's image differs from the lock's."""
    return {
        name: image for name, image in named.items() if name in lock.components and image != lock.components[name].image
    }


def _check_requests(lock: Lock, from_source: frozenset[str]) -> None:
    known = {b.on_request for entry in lock.components.values() for b in entry.build if b.on_request}
    for name in sorted(from_source - known):
        raise BadInput(f"Nothing called {name!r} is built from source.", next_step=f"one of {', '.join(sorted(known))}")


def _pulls(lock: Lock, missing: Mapping[str, Sequence[Candidate]]) -> list[str]:
    """Every reference that may be pulled, including those of the local builds' base image."""
    ways = [*base_pulls(lock), *(way for ways in missing.values() for way in ways)]
    return [way.pull for way in ways if way.pull]


def _obtained(
    missing: Mapping[str, Sequence[Candidate]], supply: _Supply, from_source: frozenset[str], say: Say
) -> dict[str, ResolvedImage]:
    failures: list[RigError] = []
    resolved: dict[str, ResolvedImage] = {}
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        try:
            under_way: dict[str, Future[ResolvedImage]] = {
                name: pool.submit(obtain_best, ways, supply.local, supply, from_source, say)
                for name, ways in missing.items()
            }
            for name, future in under_way.items():
                try:
                    resolved[name] = future.result()
                except RigError as error:
                    failures.append(error)
        except BaseException:
            supply.builder.stop.set()
            stop_tools()
            pool.shutdown(wait=False, cancel_futures=True)
            raise
    if failures:
        raise failures[0]
    return resolved


@dataclass(frozen=True, slots=True)
class _Supply:
    """Pulls and builds images, and tags each with the name that the next run looks for.

    ``given`` are the topology's own images.
    """

    local: LocalImages
    builder: Builder
    registries: Registries
    base_image: BaseImage
    given: Mapping[str, str]
    recipes: defaultdict[str, threading.Lock] = field(default_factory=lambda: defaultdict(threading.Lock))

    def obtain(self, candidate: Candidate) -> PresentImage:
        return self._built(candidate) if candidate.build is not None else self._pulled(candidate)

    def _pulled(self, candidate: Candidate) -> PresentImage:
        digest = self.local.pulled_before(candidate) or self.registries.pull(candidate.pull)
        tagged = ".".join(map(str, version_in(candidate.pull))) or "unknown"
        try:
            version = self.builder.measure(digest, candidate.version) if candidate.version else tagged
        except ImageUnavailableError as error:
            if candidate.component not in self.given:
                raise
            raise BadInput(
                f"{self.given[candidate.component]} is not an image of {candidate.software}: {error.reason}.",
                evidence=error.evidence,
                next_step=f"another image for {candidate.component} in the topology",
            ) from error
        name = f"{candidate.name}-{version}"
        self._tag(digest, name)
        self.builder.say(f"{candidate.component}: {candidate.pull} ({version})")
        return PresentImage(name, digest, version)

    def _built(self, candidate: Candidate) -> PresentImage:
        entry = candidate.build
        if entry is None:
            raise ImageUnavailableError("there is no recipe")
        if self.builder.stop.is_set():
            raise ImageUnavailableError("interrupted", is_reported=True)
        component, say = candidate.component, self.builder.say
        say(f"{component}: building {entry.software} from {entry.made_from}")
        started_s = time.monotonic()
        with (
            # Components of one recipe take turns: the later ones find every layer in the engine's cache.
            self.recipes[entry.recipe],
            tempfile.TemporaryDirectory(prefix="sim-build-", dir=large_temporary_folder()) as folder,
            ThreadPoolExecutor(1) as beside,
        ):
            base = beside.submit(self._base_with, steps_before_files(entry))
            fetched = fetch(entry, Path(folder), say, self.registries)
            with context_tar({**recipe_files(entry), **fetched}) as context:
                plain = self.builder.build(context, "", {"BASE": base.result(), "COMPONENT": component})
        version = self.builder.measure(plain, candidate.version)
        labels = {LABEL_COMPONENT: component, LABEL_VERSION: version}
        with context_tar({}, {"Dockerfile": f"FROM {plain}\n"}) as context:
            digest = self.builder.build(context, candidate.name, {}, labels)
        say(f"{component}: {entry.software} {version} built in {elapsed_text(started_s)}")
        return PresentImage(candidate.name, digest, version)

    def _base_with(self, first_steps: str) -> str:
        """The base image. The steps are run on it while files are fetched; the build finds them in the cache."""
        base = self.base_image.image()
        if first_steps:
            with context_tar({}, {"Dockerfile": first_steps}) as context:
                self.builder.build(context, "", {"BASE": base})
        return base

    def _tag(self, digest: str, name: str) -> None:
        repository, _, tag = name.rpartition(":")
        try:
            self.builder.client.api.tag(digest, repository, tag)
        except (DockerException, RequestException) as error:
            raise ImageUnavailableError(f"the engine did not name it: {error}"[:300]) from error
