"""The local builds that ``test_recipes.py`` makes."""

from __future__ import annotations

from sim.engine.images.candidate import Candidate, candidates
from sim.engine.images.lock import Lock


def distinct_builds(lock: Lock) -> dict[str, Candidate]:
    """Each build of the lock for this processor, by a name such as ``mysql-conda`` or ``minio-from-source``.

    A build that several components share is listed once.
    """
    builds: dict[str, Candidate] = {}
    for component in lock.components:
        for way in candidates(lock, component):
            if way.build is None or any(way.build == known.build for known in builds.values()):
                continue
            name = f"{way.build.recipe}-from-source" if way.build.on_request else way.build.recipe
            builds[f"{name}-for-{component}" if name in builds else name] = way
    return builds
