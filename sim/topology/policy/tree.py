"""A folder of manifests as kubectl would apply it: the output of its kustomizations, and its other files."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from sim.topology.policy.files import (
    FileDocument,
    ManifestErrors,
    read_built,
    read_documents,
    skimmed,
)
from sim.topology.policy.kustomizations import kustomization_in, sources_of
from sim.topology.policy.kustomize import Build, build_all


@dataclass(frozen=True, slots=True)
class ManifestTree:
    """``used`` are the files that ``builds`` are made from, ``files`` those that are read directly.

    ``errors`` has what could not be built, and collects what its readers find. ``notes`` list what was left out.
    """

    root: Path
    builds: tuple[Build, ...]
    used: tuple[Path, ...]
    files: tuple[Path, ...]
    notes: tuple[str, ...]
    errors: ManifestErrors

    def documents(
        self, passed_over: list[Path] | None = None, *, prepare: Callable[[str], str] = skimmed
    ) -> Iterator[FileDocument]:
        """Every document; the parameters are those of ``read_documents``."""
        for build in self.builds:
            yield from read_built(_kustomization(build), build.text, prepare=prepare)
        for file in self.files:
            yield from read_documents(file, self.errors, passed_over, prepare=prepare)


def read_tree(root: Path) -> ManifestTree:
    """Find the manifests under ``root``, and build its kustomizations. Raises BadInput."""
    root = root.resolve()
    errors = ManifestErrors(root)
    sources = sources_of(root, errors)
    errors.raise_any()
    builds = tuple(build_all(list(sources.builds)))
    for build in builds:
        if build.error:
            errors.add_build(_kustomization(build), f"not built by kustomize: {build.error}")
            errors.next_step = build.next_step
    return ManifestTree(root, builds, sources.used, sources.files, sources.notes, errors)


def _kustomization(build: Build) -> Path:
    return kustomization_in(build.folder) or build.folder
