"""Whether ``sim verify`` compares the manifests with a topology, and with which of its environments."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from functools import cached_property

from sim.cli.documented_manifests import kustomize_files
from sim.cli.options import names_topology
from sim.cli.verify.options import VerifyOptions
from sim.documented.render.kustomize.layout import Layout
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.units.finding import Unit
from sim.result import Step
from sim.support.settings.project import find_project
from sim.topology.load import read_topology_file
from sim.topology.model import Topology
from sim.topology.names import chosen_environment
from sim.verify.checks.documented.resemblance import has_most_services, resembles
from sim.verify.sources import likely_environment, read_rendered


@dataclass(frozen=True, slots=True)
class Compared:
    """The topology that the manifests are compared with, or ``why_not``.

    ``environment`` is that of the first unit. See ``Verification`` for ``documented``.
    """

    topology: Topology | None = None
    text: str = ""
    environment: str = ""
    documented: Callable[[Unit], ManifestSet | None] = lambda _: None
    why_not: str = "no topology"


def compared_with(options: VerifyOptions, units: Sequence[Unit], steps: Sequence[Step]) -> Compared:
    """Chooses the topology. One that nobody has named applies only to manifests of that platform. Raises BadInput."""
    if options.no_topology or not (find_project().compare or names_topology() or options.environment):
        return Compared()
    document = read_topology_file(options.topology_path)
    topology = document.topology
    first = units[0]
    is_named = options.topology_path or options.environment or list(steps) == [Step.DOCUMENTED]
    if not (is_named or resembles(first.inventory, topology)):
        return Compared(why_not="skipped: no topology was given, and these manifests are not the documented platform")
    renderer = _Renderer(options, topology, first)
    if Step.DOCUMENTED in steps:
        renderer.start(first)  # while step 1 waits for its API server
    return Compared(topology, document.text, renderer.environment_of(first), renderer.documented)


class _Renderer:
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
        if unit is self._first or has_most_services(unit.inventory, self._topology):
            return self.start(unit).result()
        return None

    @cached_property
    def _files(self) -> Mapping[str, str]:
        return kustomize_files(self._options.topology_path)[0]

    def _render(self, environment: str) -> ManifestSet:
        return read_rendered(self._files, Layout.of(self._topology).overlays[environment])
