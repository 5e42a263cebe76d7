"""Renders the manifests of the topology that ``sim verify`` compares with, for the environment of each unit."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from functools import cached_property

from sim.cli.documented_manifests import kustomize_files
from sim.cli.verify.options import VerifyOptions
from sim.documented.render.kustomize.layout import Layout
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.units.finding import Unit
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import chosen_environment
from sim.topology.outline import Outline
from sim.verify.checks.documented.resemblance import has_most_services
from sim.verify.scratch import read_rendered


def likely_environment(topology: Topology, unit: Unit) -> EnvironmentName:
    """The environment whose namespace has the most workloads, else the one that a path names, else the usual one."""
    by_namespace = {environment.namespace: name for name, environment in topology.environments.items()}
    for namespace, _ in Counter(workload.namespace for workload in unit.inventory.workloads).most_common():
        if namespace in by_namespace:
            return by_namespace[namespace]
    for path in (*unit.values, *unit.paths):
        words = re.split(r"[^a-z0-9]+", path.resolve().name.lower())
        for name in topology.environments:
            if any(len(word) > 2 and name.startswith(word) for word in words):
                return name
    return chosen_environment(topology)


class Renderer:
    """Renders the topology's own manifests in the background, once for each environment."""

    def __init__(self, options: VerifyOptions, topology: Topology, first: Unit) -> None:
        self._options = options
        self._topology = topology
        self._first = first
        self._pool = ThreadPoolExecutor(1)
        self._renderings: dict[str, Future[ManifestSet]] = {}

    def environment_of(self, unit: Unit) -> str:
        named = self._options.environment if unit is self._first else ""
        return chosen_environment(self._topology, named or likely_environment(self._topology, unit))

    def start(self, unit: Unit) -> Future[ManifestSet]:
        environment = self.environment_of(unit)
        if environment not in self._renderings:
            self._renderings[environment] = self._pool.submit(self._render, environment)
        return self._renderings[environment]

    def documented(self, unit: Unit) -> ManifestSet | None:
        """The manifests for that unit's environment; None for a further unit that is just a part of the platform."""
        if unit is self._first or has_most_services(unit.inventory, Outline.of(self._topology)):
            return self.start(unit).result()
        return None

    @cached_property
    def _files(self) -> Mapping[str, str]:
        return kustomize_files(self._options.topology_path)[0]

    def _render(self, environment: str) -> ManifestSet:
        return read_rendered(self._files, Layout.of(self._topology).overlays[environment])
