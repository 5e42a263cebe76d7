"""Whether ``sim verify`` compares the manifests with a topology, and with which of its environments."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.cli.options import names_topology
from sim.cli.verify.options import VerifyOptions
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.units.finding import Unit
from sim.result import Step
from sim.support.settings.project import find_project
from sim.topology.outline import PACKAGED_OUTLINE
from sim.verify.checks.documented.resemblance import resembles

if TYPE_CHECKING:
    from sim.topology.model import Topology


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
    first = units[0]
    is_named = options.topology_path or options.environment or list(steps) == [Step.DOCUMENTED]
    if not (is_named or resembles(first.inventory, PACKAGED_OUTLINE)):
        return Compared(why_not="skipped: no topology was given, and these manifests are not the documented platform")
    from sim.cli.verify.documented import Renderer  # noqa: PLC0415 - only a topology needs the documented platform
    from sim.topology.load import read_topology_file  # noqa: PLC0415

    document = read_topology_file(options.topology_path)
    renderer = Renderer(options, document.topology, first)
    if Step.DOCUMENTED in steps:
        renderer.start(first)  # while step 1 waits for its API server
    return Compared(document.topology, document.text, renderer.environment_of(first), renderer.documented)
