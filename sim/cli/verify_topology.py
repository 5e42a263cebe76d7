"""Whether ``sim verify`` compares the manifests with a topology, and with which of its environments."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from functools import cache
from typing import Any

from sim.backends.preparing import read_topology_file
from sim.cli.options import names_topology
from sim.cli.render import kustomize_files
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.render.kustomize.layout import Layout
from sim.manifests.units.finding import Unit
from sim.result import Step
from sim.support.project import find_project
from sim.topology.model import Topology
from sim.topology.names import chosen_environment
from sim.verify.checks.documented.resemblance import has_most_services, resembles
from sim.verify.sources import likely_environment, read_rendered


@dataclass(frozen=True, slots=True)
class Compared:
    """``environment`` is that of the first unit. See ``Verification`` for ``documented``."""

    topology: Topology | None = None
    text: str = ""
    environment: str = ""
    documented: Callable[[Unit], ManifestSet | None] = lambda _: None
    why_not: str = "no topology"


def compared_with(given: Mapping[str, Any], units: Sequence[Unit], steps: Sequence[Step]) -> Compared:
    """A topology that nobody has named applies only to manifests that are that platform. Raises BadInput."""
    if given["no_topology"] or not (find_project().compare or names_topology() or given["environment"]):
        return Compared()
    document = read_topology_file(given["topology_path"])
    topology, first = document.topology, units[0]
    is_named = given["topology_path"] or given["environment"] or list(steps) == [Step.DOCUMENTED]
    if not (is_named or resembles(first.inventory, topology)):
        return Compared(why_not="skipped: no topology was given, and these manifests are not the documented platform")
    pool, rendering = ThreadPoolExecutor(1), dict[str, Future[ManifestSet]]()
    files = cache(lambda: kustomize_files(given["topology_path"])[0])

    def environment_of(unit: Unit) -> str:
        named = given["environment"] if unit is first else ""
        return chosen_environment(topology, named or likely_environment(topology, unit))

    def rendered(unit: Unit) -> Future[ManifestSet]:
        if (name := environment_of(unit)) not in rendering:
            rendering[name] = pool.submit(lambda: read_rendered(files(), Layout.of(topology).overlays[name]))
        return rendering[name]

    def documented(unit: Unit) -> ManifestSet | None:
        """Another unit may be just a part, of which most would be missing."""
        return rendered(unit).result() if unit is first or has_most_services(unit.inventory, topology) else None

    if Step.DOCUMENTED in steps:
        rendered(first)  # while step 1 waits for its API server
    return Compared(topology, document.text, environment_of(first), documented)
