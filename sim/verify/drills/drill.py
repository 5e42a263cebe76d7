"""The record of a drill, and what its functions receive and return."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, nullcontext
from dataclasses import dataclass, field

from sim.cluster.capabilities import Activity
from sim.cluster.drilled import Undo
from sim.cluster.permissions import Disruption
from sim.cluster.resources import Object, name_of, uid_of
from sim.errors import SimError
from sim.manifests.discover.model import Server, Workload
from sim.stacks.effects import Effect
from sim.support.object_id import ObjectId
from sim.support.settings.objectives import Objective
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.shared_nodes import NodeUse
from sim.verify.deployment.placement import fits_on_any_node
from sim.verify.drills.learned import Learned
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts, Reason
from sim.verify.observers.clients import Watch
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.observers.journeys.observer import WorkingJourney
from sim.verify.observers.serving import Serving
from sim.verify.report.time_spent import RunPhase

_MAX_PARALLEL_TARGETS = 16


@dataclass(frozen=True, slots=True)
class DrillTarget:
    """A workload that a drill is to hit.

    ``pods`` are named as they are before the first drill. ``node``: for a drill that acts on one.
    ``only_primary``: one of the pods is hit. Which, the servers say when they are asked. ``turn``: targets with
    the same are hit together, the lowest first. ``clients``: the applications that a drill watches it fail.
    """

    workload: Workload
    pods: tuple[str, ...]
    node: str = ""
    only_primary: bool = False
    turn: int = 0
    clients: tuple[Workload, ...] = ()
    keeps_pods: bool = False
    """The drill does without a new pod, which would cost its data or start a failover."""


@dataclass(frozen=True, slots=True)
class Attempt:
    """One drill on some of its targets. ``check`` raises once the error limit is exceeded, so every wait calls it.

    ``undos`` are those that the injection leaves to ``Drill.restore``. ``recorder`` records under the drill's name.
    """

    platform: Deployed
    recorder: Recorder
    targets: Sequence[DrillTarget]
    check: Callable[[], None]
    undos: dict[ObjectId, Undo] = field(default_factory=dict)
    held: dict[ObjectId, object] = field(default_factory=dict)
    """What ``Drill.prepare`` leaves to the drill's other functions."""
    routes: Sequence[ServicePath] = ()
    """Those that are requested during the drill."""
    takes_shortcuts: bool = False
    """Whether a baseline or a fault ends as soon as its question is answered."""
    until_judged: ExitStack = field(default_factory=ExitStack)
    """The part of the fault that lasts until the applications have been waited for. It is undone on every way out."""
    watch: Watch | None = None
    """What is sent through the applications. None for a fault by itself, which nothing watches."""
    journeys: Sequence[WorkingJourney] = ()
    objectives: Mapping[str, Objective] = field(default_factory=dict)
    learned: Learned = field(default_factory=Learned)
    fault_duration_s: float | None = None
    only_pods: Collection[str] | None = None
    """The UIDs of those among which a drill of one pod chooses, if the user has named them."""

    @property
    def working_routes(self) -> Sequence[ServicePath]:
        """Those that answered well until the fault began."""
        return self.watch.working if self.watch else ()

    def alone(self) -> AbstractContextManager[object]:
        """No request and no journey is sent in the background during this block."""
        return self.watch.silence() if self.watch else nullcontext()

    def serving_since(self, since_s: float) -> Serving:
        return Serving(self.recorder, self.working_routes, [journey.path for journey in self.journeys], since_s)

    @property
    def workloads(self) -> list[Workload]:
        return [target.workload for target in self.targets]

    @property
    def fits_on_any_node(self) -> bool:
        among = self.platform.workloads
        return all(fits_on_any_node(workload, among) for workload in self.workloads)

    def begin(self, phase: RunPhase) -> None:
        """Tells the run's timeline what its time goes into from now on."""
        self.platform.stopwatch.begin(phase, self.recorder.part)


@dataclass(frozen=True, slots=True)
class Hit:
    """What a drill has done to one workload.

    ``is_over``: whether the pods that were hit have been replaced or restarted. ``refusal``: why none was hit.
    ``stranded``: why a successor could not be scheduled for as long as the fault lasted. ``left_out``: the refusal
    says that this host or server cannot have the fault, so it is not checked rather than UNKNOWN. ``gave_up``: the
    drill has waited itself, and this is why the workload does not come back.
    """

    began_s: float
    evidence: str
    is_over: Callable[[], bool]
    refusal: str = ""
    by_budget: bool = False
    stranded: str = ""
    left_out: bool = False
    gave_up: NotReadyCause | None = None

    @classmethod
    def refused(cls, began_s: float, why: str, *, left_out: bool = False) -> Hit:
        """A fault that has not taken effect, so that there is no end to wait for."""
        return cls(began_s, evidence="", is_over=lambda: True, refusal=why, left_out=left_out)


Hits = Mapping[ObjectId, Hit]


def first_pods(survey: Survey, workloads: Sequence[Workload], _replaced: Collection[ObjectId]) -> list[DrillTarget]:
    """Selects each workload's first ready pod, or the primary of a replicated server."""

    def target(workload: Workload) -> DrillTarget:
        pods = survey.ready_pod_names(workload)
        server = survey.server_of(workload)
        if len(pods) > 1 and server and server.store.ledger and server.store.ledger.access.is_replica:
            return DrillTarget(workload, pods, only_primary=True)
        return DrillTarget(workload, pods[:1])

    return [target(workload) for workload in workloads]


def all_pods(survey: Survey, workloads: Sequence[Workload], _replaced: Collection[ObjectId]) -> list[DrillTarget]:
    """Selects every ready pod of each workload."""
    return [DrillTarget(workload, survey.ready_pod_names(workload)) for workload in workloads]


def usual_node_use(attempt: Attempt) -> NodeUse:
    """Returns the node use of a drill which leaves the nodes as they are."""
    return NodeUse.ANY if attempt.fits_on_any_node else NodeUse.UNCHANGED


@dataclass(frozen=True, slots=True, kw_only=True)
class Drill:
    """One kind of fault: whom it hits, and how it is injected and undone.

    ``name`` is the aspect of its results, and ``option`` its name for ``--drills``.
    Without ``permissions`` it runs only on what sim has deployed. ``does`` and ``undo`` are its wording in a dry run.
    ``suits``: whether it applies to a workload. ``skip_reason``: a reason of its own to leave one out; those of all
    drills are in :mod:`.exemptions`. ``select_targets`` chooses among the rest, and is told whose every pod an earlier
    drill replaces.
    ``restore`` runs on every way out of an attempt, and is told which workloads have recovered.
    ``in_two_turns``: applications with several pods go apart from the servers, whose downtime would look like theirs.
    """

    name: str
    option: str
    permissions: Disruption | None = None
    effect: Effect = Effect.CHANGES_USER_DATA
    facts: DrillFacts
    does: str
    undo: str = ""
    suits: Callable[[Survey, Workload], bool] = lambda _survey, _workload: True
    skip_reason: Callable[[Survey, Workload], Reason | None] = lambda _survey, _workload: None
    select_targets: Callable[[Survey, Sequence[Workload], Collection[ObjectId]], Sequence[DrillTarget]] = first_pods
    narrow: Callable[[Learned, Sequence[ServicePath], Sequence[DrillTarget]], list[DrillTarget]] | None = None
    """Keeps those of a turn's targets on which it can show something, unless the user has named the drill."""
    prepare: Callable[[Attempt], None] | None = None
    """Runs before the ledger begins."""
    inject: Callable[[Attempt], Hits]
    restore: Callable[[Attempt, Collection[ObjectId]], None] = lambda _attempt, _recovered: None
    node_use: Callable[[Attempt], NodeUse] = usual_node_use
    usual_turn_s: int = 20
    """An estimate, by which sim sizes its copies and its shards."""
    restarts_targets: bool = True
    """Whether it restarts them. Otherwise it only waits, and needs no share of the cores."""
    fills_gaps: bool = False
    """Whether it leaves its targets as they were, so that a copy may take it early, while another needs the cores."""
    in_two_turns: bool = False
    tests_clients: bool = False
    """Whether it also shows how the applications cope, so that no other workload stands for one that they use."""
    restores_delays: bool = False
    """Whether its new pods have the readiness delay of the manifests."""
    writes_per_s: float = 5.0
    """The rate of test writes. With 0 it has no ledger."""
    hits_supplied_servers: bool = False
    """Whether a provider does this to its managed servers."""
    needs_own_nodes: bool = False
    without_own_nodes: Drill | None = None
    """Runs in its place with ``--deploy``."""

    @property
    def is_rescheduling(self) -> bool:
        return self.facts.replaces_pod and self.facts.is_routine


def hit_each(attempt: Attempt, hit: Callable[[Workload, Object], Hit]) -> Hits:
    """Calls ``hit`` for all workloads at the same time, each with its primary or else its first ready pod."""
    platform, workloads = attempt.platform, attempt.workloads

    def try_to_hit(workload: Workload) -> Hit:
        began_s = platform.recorder.clock.now_s()
        pods = platform.view.ready_pods(workload)
        if attempt.only_pods is not None:
            pods = [pod for pod in pods if uid_of(pod) in attempt.only_pods]
        primaries = primary_pods(platform, workload)
        pods.sort(key=lambda pod: name_of(pod) not in primaries)
        if not pods:
            return Hit.refused(began_s, "it had no ready pod")
        try:
            return hit(workload, pods[0])
        except SimError as error:
            return Hit.refused(began_s, f"{error.what} {error.evidence}")

    with ThreadPoolExecutor(_MAX_PARALLEL_TARGETS) as pool:
        return dict(zip((workload.id for workload in workloads), pool.map(try_to_hit, workloads), strict=True))


def primary_pods(platform: Deployed, workload: Workload) -> set[str]:
    """The pods that its servers name as their primary. Empty if ledgers are left out, since asking takes a login."""
    if Activity.LEDGERS in platform.cluster.left_out:
        return set()
    servers = [server for server in platform.servers_in(workload) if not server.obstacle]
    return {primary.pod for server in servers for primary in platform.replication.primary(server) or ()}


def first_servers(platform: Deployed) -> dict[ObjectId, Server]:
    """Maps each workload that has real servers → the first of them."""
    return {server.workload.id: server for server in reversed(platform.real_servers())}


def are_gone(platform: Deployed, workload: Workload, pods: Sequence[Object]) -> Callable[[], bool]:
    """Returns a check of whether the workload has none of these pods any more."""
    uids = set(map(uid_of, pods))
    return lambda: uids.isdisjoint(map(uid_of, platform.view.pods(workload)))
