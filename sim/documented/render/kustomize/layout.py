"""The folders of the tree: the topology's own paths, else the documented ones."""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import PurePosixPath

from sim.errors import BadInput
from sim.topology.model import EnvironmentName, Topology

_ROOT = "k8s"
_PARTS = ("messaging", "monitoring", "security", "argocd")


@dataclass(frozen=True, slots=True)
class Layout:
    base: str
    overlays: dict[EnvironmentName, str]
    manifests: dict[str, str]

    @classmethod
    def of(cls, topology: Topology) -> Layout:
        """Reads the layout from the topology. Raises BadInput for a path outside the tree, or for two equal paths."""
        given = topology.kustomize
        overlays = {name: f"{_ROOT}/overlays/{name}" for name in topology.environments}
        manifests = {part: f"{_ROOT}/manifests/{part}" for part in _PARTS}
        if given is not None:
            overlays |= {name: path for name, path in given.overlays.items() if name in overlays}
            named = {PurePosixPath(path).name: path for path in given.manifests}
            manifests = {part: named.get(part, path) for part, path in manifests.items()}
        found = cls(given.base if given else f"{_ROOT}/base", overlays, manifests)
        paths = [found.base, *overlays.values(), *manifests.values()]
        for path in paths:
            if not path.strip("./") or PurePosixPath(path).is_absolute() or ".." in PurePosixPath(path).parts:
                raise BadInput(f"kustomize: {path!r} is not inside the output folder.", next_step="rename it")
        if len({PurePosixPath(path) for path in paths}) < len(paths):
            raise BadInput("kustomize: two of its folders have the same path.", next_step="rename one")
        return found

    def from_overlay(self, environment: EnvironmentName, folder: str) -> str:
        return os.path.relpath(folder, self.overlays[environment]).replace(os.sep, "/")
