"""What the steps of one verification share: its input, its hooks, and the state that it accumulates."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Protocol, TypeVar, cast

from sim.clock import InterruptibleClock
from sim.errors import SimError
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.units.finding import Unit
from sim.result import Replacement, Result, Step, has_live_step
from sim.support.object_id import ObjectId
from sim.verify.events.copies import FIRST_COPY
from sim.verify.events.operations import CRON_JOBS
from sim.verify.options import LiveOptions
from sim.verify.report.pictures.nodes import TargetPicture
from sim.verify.scope import Scope
from sim.verify.stopwatch import Stopwatch
from sim.verify.supplied.model import Supplies

if TYPE_CHECKING:
    from sim.history import History, Observation
    from sim.topology.model import EnvironmentName, Topology
    from sim.verify.checks.judge import VerifyEvidence
    from sim.verify.cluster.deployed import Deployed
    from sim.verify.deployment.reuse import Earlier

T = TypeVar("T")


class SideWork(Protocol):
    """Work on a cluster of its own, for a thread beside the drills."""

    def run(self) -> None: ...

    def cancel(self) -> None: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Hooks:
    """How the steps call those who run them: the command line, ``--since`` and ``--against``."""

    on_progress: Callable[[str], None]
    on_results: Callable[[Step, Iterable[Result]], None] = lambda _step, _results: None
    """Gets all that a step has found so far. It may leave the results unread."""
    on_images_supplied: Callable[[Mapping[str, str]], None] = lambda _chosen: None
    """Is called once the images are there, with those that run in place of others."""
    predict_upgrade: Callable[[Unit], Iterable[Result]] = lambda _unit: ()
    """What step 1 foresees of a unit's upgrade, where there is an old side."""
    findings_in_source: Callable[[Unit], Iterable[Result]] = lambda _unit: ()
    """What is wrong in the topology that a unit was rendered from, and shows in no manifest."""
    on_started: Callable[[Deployed], None] = lambda _platform: None
    """Is called once the workloads have started, before any step has used them."""
    changed_workloads: Callable[[Deployed], Iterable[ObjectId]] = lambda _platform: ()
    """Those that are new or differ, where there is an old side."""
    beside_drills: Callable[[], SideWork | None] = lambda: None
    """Is called once the journeys have been tried, if the machine has room for another cluster."""
    after_last_step: Callable[[], None] = lambda: None
    """Is called while the cluster is still there."""
    settle_values: Callable[[Verification, Earlier], None] = lambda _context, _earlier: None
    """Is called to give the objects the generated values that a cluster that stays has already."""
    before_update: Callable[[Earlier], None] = lambda _earlier: None
    """Is called before anything is applied to such a cluster. It may raise SimError."""
    is_for_developer: bool = False
    """Whether somebody waits for the stack itself, and no verdict or drill follows."""
    on_deployed: Callable[[Verification, Deployed], None] = lambda _context, _platform: None
    """Is called once the workloads have started on such a cluster."""
    attach: Callable[[Deployed], None] | None = None
    """Says what already runs there. Then nothing is applied."""
    on_observation: Callable[[Observation], None] | None = None


@dataclass(slots=True, kw_only=True)
class RunState:
    """What a verification accumulates while it runs."""

    deployed_inventories: list[Inventory] = field(default_factory=list, repr=False)
    """What runs, with what operators have created."""
    notes: list[str] = field(default_factory=list)
    replacements: list[Replacement] = field(default_factory=list)
    """What ran in place of something else."""
    supplies: list[tuple[Unit, Supplies]] = field(default_factory=list, repr=False)
    """For :attr:`Verification.supplies`: those that have been worked out."""
    target: TargetPicture | None = None
    server_version: str = ""
    """That of the API server which step 1 has asked."""
    evidence: Callable[[], VerifyEvidence] | None = None
    """Returns what the live steps have seen so far; None until one of them has a cluster."""
    copy: int = FIRST_COPY
    """Which copy of the deployment this is the state of."""
    yields_cpu: bool = False
    """Its cluster starts beside one that is being measured."""
    clusters_beside: int = 0
    """Those that another verification of the same run has meanwhile."""
    histories: list[History] = field(default_factory=list, repr=False)
    """Those of all copies, which share this list."""
    clock: InterruptibleClock = field(default_factory=InterruptibleClock)
    origin_s: float | None = None
    """The time of the clock from which all copies' histories count."""
    is_deployed: bool = False
    """Whether each workload has started, or has its cause in the history."""
    kept_cluster: str = ""
    """The id of the cluster that stays."""
    stopwatch: Stopwatch = field(default_factory=Stopwatch)
    resources: ExitStack = field(default_factory=ExitStack)
    """What is removed after the last step."""
    opened: dict[object, object] = field(default_factory=dict)
    """For :meth:`Verification.once`: what each opener has yielded or raised."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Verification:
    """The input of one run of the steps. Only its ``state`` changes, and a copy made by ``replace`` shares that."""

    units: Sequence[Unit]
    """Steps 1 and 2 are about all of them, and the others about the first."""
    steps: tuple[Step, ...]
    folder: Path
    """The report's folder."""
    options: LiveOptions
    server: bool | None
    """Whether step 1 asks an API server. None: if a later step needs a cluster, or the server's image is present."""
    scope: Scope | None = None
    """With ``--since``, what the live steps are narrowed to; None for everything."""
    local_command: str = "sim verify PATH"
    """Verifies the same manifests on a cluster of sim's own."""

    topology: Topology | None
    """None for a platform without one."""
    topology_text: str = ""
    """It is stored with the evidence."""
    environment: EnvironmentName
    documented: Callable[[Unit], ManifestSet | None]
    """What sim renders from the topology for that unit's environment; None if the unit is not that platform."""

    hooks: Hooks
    state: RunState

    @property
    def inventory(self) -> Inventory:
        """What the live steps deploy: the first unit's objects, with those that sim supplies, less what is left out."""
        return self.supplies.inventory or self.units[0].inventory

    @property
    def supplies(self) -> Supplies:
        """Nothing without a live step. Raises BadInput at the first call."""
        unit = self.units[0]
        if not has_live_step(self.steps):
            return Supplies()
        for supplied_unit, supplies in self.state.supplies:
            if supplied_unit is unit:
                return supplies
        supplies = self._supplies_for(unit)
        self.state.supplies.append((unit, supplies))
        return supplies

    def _supplies_for(self, unit: Unit) -> Supplies:
        """Nothing in the user's cluster. A part's are among the whole's, so a stack that grows keeps its servers."""
        supplies, left_out = Supplies(), self.options.left_out
        if self.options.capabilities.controls_nodes:
            from sim.verify.supplied.supplies import supplies_for  # noqa: PLC0415 - slow to load

            supplies = supplies_for(unit, self.options.supply)
        if not left_out.objects:
            return supplies
        absent = set(map(str, left_out.objects))
        rows = tuple(row for row in supplies.rows if row.subject not in absent)
        return replace(supplies, inventory=left_out.removed_from(supplies.inventory or unit.inventory), rows=rows)

    @property
    def manifests(self) -> ManifestSet:
        return self.units[0].manifests

    @property
    def cron_jobs(self) -> list[Workload]:
        """The CronJobs that this run is asked about. Of several shards, the first has them all."""
        options, inventory = self.options, self.inventory
        is_chosen = Step.SURVIVES in self.steps and (not options.drills or CRON_JOBS in options.drills)
        if not is_chosen or (options.shard and options.shard.number > 1):
            return []
        named = [each for each in inventory.scheduled if not options.workloads or each.id in options.workloads]
        named = [each for each in named if options.wants(CRON_JOBS, each.id)]
        return [cron_job for cron_job in named if not self.scope or cron_job.id in self.scope.drilled]

    def say(self, text: str) -> None:
        """Shows a line of progress."""
        self.hooks.on_progress(text)

    def note(self, text: str) -> None:
        """Adds a note to the report."""
        self.state.notes.append(text)

    def once(self, opener: Callable[[Verification], AbstractContextManager[T]]) -> T:
        """What ``opener`` yields. It is entered at the first call and left after the last step.

        Raises the opener's SimError, at every call: a cluster that did not start is not tried again.
        """
        opened = self.state.opened
        if opener not in opened:
            try:
                opened[opener] = self.state.resources.enter_context(opener(self))
            except SimError as error:
                opened[opener] = error
        outcome = opened[opener]
        if isinstance(outcome, SimError):
            raise outcome
        return cast("T", outcome)
