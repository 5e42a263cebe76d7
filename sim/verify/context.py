"""What the steps of one verification share."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar, cast

from sim.errors import SimError
from sim.manifests.discover.inventory import Inventory
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.units.finding import Unit
from sim.result import Replacement, Result, Step
from sim.support.objectives import Objective
from sim.topology.model import EnvironmentName, Topology
from sim.topology.object_id import ObjectId
from sim.verify.images import ImageOptions
from sim.verify.scope import Scope

if TYPE_CHECKING:
    from sim.backends.kubernetes.ephemeral.site import Site
    from sim.backends.kubernetes.shared.cluster import Remit
    from sim.verify.checks.judge import Evidence

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class LiveOptions:
    """The options of the steps that run on a cluster. ``images`` maps a workload or an image to the image to run.

    ``shared``: what may be done in the user's own cluster; None for one that sim starts. ``workers``: how many pods
    send the HTTP load; with 0 this process does. ``drills``: those that ``--drills`` names; empty for all.
    """

    seed: int = 0
    url: str = ""
    locustfile: Path | None = None
    keep: bool = False
    images: Mapping[str, str] = field(default_factory=dict)
    workers: int = 0
    shared: Remit | None = None
    objectives: Mapping[str, Objective] = field(default_factory=dict)
    drills: tuple[str, ...] = ()
    obtaining: ImageOptions = field(default_factory=ImageOptions)
    urls: tuple[str, ...] = ()
    """The project's, which the drills request."""
    deploy: Site | None = None
    """The cluster of the user's that the manifests are deployed to."""
    workloads: frozenset[ObjectId] = frozenset()
    """Those that ``--workload`` names; empty for all."""
    reuse: bool = False
    purpose: str = ""
    """Tells a cluster that was kept for these manifests from others."""
    complete: bool = False
    """No workload stands for another of its shape."""
    shortens_delays: bool = False
    """Those of servers' readiness probes."""

    def for_another_side(self) -> LiveOptions:
        """For the old side, or a patched copy."""
        return replace(self, keep=False, reuse=False)


@dataclass
class Verification:
    """``topology`` is None for a platform without one. ``folder`` is the report's.

    Steps 1 and 2 are about all ``units``, and the others about the first.

    Steps add to ``secrets`` what they generate or read, and to ``replacements`` what ran in place of something else.
    """

    units: Sequence[Unit]
    topology: Topology | None
    environment: EnvironmentName
    steps: tuple[Step, ...]
    folder: Path
    say: Callable[[str], None]
    options: LiveOptions = field(default_factory=LiveOptions)
    secrets: set[str] = field(default_factory=set)
    replacements: list[Replacement] = field(default_factory=list)
    resources: ExitStack = field(default_factory=ExitStack)
    notes: list[str] = field(default_factory=list)
    documented: Callable[[Unit], ManifestSet | None] = lambda _: None
    """What sim renders from the topology for that unit's environment; None if the unit is not that platform."""
    server: bool | None = None
    """Whether step 1 asks an API server. None: if a later step needs a cluster, or the server's image is present."""
    topology_text: str = ""
    """It is stored with the evidence."""
    local_command: str = "sim verify PATH"
    """Verifies the same manifests on a cluster of sim's own."""
    evidence: Callable[[], Evidence] | None = None
    """What the live steps have seen so far; None until one of them has a cluster."""
    predictions: Callable[[Unit], Iterable[Result]] = lambda _: ()
    """What step 1 foresees of a unit's upgrade, where there is an old side."""
    found: Callable[[Step, Iterable[Result]], None] = lambda _step, _results: None
    """Is told all that a step has found so far. It may leave the results unread."""
    kept_cluster: str = ""
    """The id of the cluster that stays."""
    scope: Scope | None = None
    """With ``--since``, what the live steps are narrowed to; None for everything."""
    supplied: Callable[[Mapping[str, str]], None] = lambda _chosen: None
    """Is told when the images are there, and which run in place of others."""
    _opened: dict[object, object] = field(default_factory=dict)

    @property
    def inventory(self) -> Inventory:
        return self.units[0].inventory

    @property
    def manifests(self) -> ManifestSet:
        return self.units[0].manifests

    def once(self, opener: Callable[[Verification], AbstractContextManager[T]]) -> T:
        """What ``opener`` yields. It is entered at the first call and left after the last step.

        Raises the opener's SimError, at every call: a cluster that did not start is not tried again.
        """
        if opener not in self._opened:
            try:
                self._opened[opener] = self.resources.enter_context(opener(self))
            except SimError as error:
                self._opened[opener] = error
        opened = self._opened[opener]
        if isinstance(opened, SimError):
            raise opened
        return cast("T", opened)
