"""A scenario as data: a documented claim, what it needs, how it is tested, and how the result is judged.

Scenarios never assert: ``run`` writes history. Judges never contact servers: ``judge`` is a pure function of
:class:`Evidence`, so a finished run can be judged again from its files.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Collection, Container, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Literal

from sim.clock import Clock
from sim.engine.container.state import Limits, OneOffResult, ServerState, Usage
from sim.engine.host_facts import HostLoad
from sim.errors import RigError, Unreachable
from sim.history import TIME_DECIMALS, History, Observation, Outcome
from sim.rate_results import RateResult
from sim.servers.protocol import Servers
from sim.stacks.capabilities import Capability
from sim.stacks.control import Control
from sim.stacks.effects import Effect, Safeguard
from sim.support.contention import Contention, Meter, NoMeter
from sim.support.settings.objectives import Objective
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerKind
from sim.topology.requirements import Requirement
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Subject, Verdict

if TYPE_CHECKING:
    from sim.cluster.protocol import ClusterUnderTest

# A scenario's author imports from this module alone, so it offers the types of ``context.control`` as well.
__all__ = [
    "Capability",
    "Control",
    "Effect",
    "Evidence",
    "HostLoad",
    "Limits",
    "LongForm",
    "OneOffResult",
    "Scenario",
    "ScenarioContext",
    "ServerState",
    "Usage",
]


@dataclass(frozen=True, slots=True)
class EarlierRun:
    """The run that ``--against`` names: the ``rates`` of each scenario, measured on a machine with ``cpus`` cores."""

    run_id: str
    cpus: int
    rates: Mapping[str, tuple[RateResult, ...]]
    undecided: tuple[str, ...] = ()
    """The scenarios that were UNKNOWN there, so that their figures are no measure."""


@dataclass(frozen=True, slots=True)
class LoadTargets:
    """What the load tests are held to. They copy it to their history, so a judge needs no other file."""

    objectives: Mapping[str, Objective] = field(default_factory=dict)
    earlier: EarlierRun | None = None


@dataclass(frozen=True, slots=True)
class ScenarioContext:
    """What a scenario works with: the running stack, a clock, seeded randomness, and the history to write.

    ``parameters`` are the scenario's own, with this run's values. ``reset`` restores the stack's state just after
    startup and returns why that failed, else nothing; it is None where the stack belongs to the user. ``meter``
    measures what the run loses to other work on this machine. ``attempt`` is 2 or 3 when that work has left the
    one before undecided. ``chosen_server``: the one that ``sim drill`` names, if any.
    """

    scenario: str
    topology: Topology
    plan: Plan
    servers: Servers
    control: Control
    clock: Clock
    rng: random.Random
    history: History
    origin_s: float
    parameters: Mapping[str, float] = field(default_factory=dict)
    given_cluster: ClusterUnderTest | None = None
    reset: Callable[[], str] | None = None
    safeguard: Safeguard = field(default_factory=Safeguard)
    meter: Meter = field(default_factory=NoMeter)
    attempt: int = 1
    targets: LoadTargets = field(default_factory=LoadTargets)
    chosen_server: str = ""

    @property
    def cluster(self) -> ClusterUnderTest:
        """Raises RigError unless the run is on Kubernetes."""
        if self.given_cluster is None:
            raise RigError("This stack is not on a Kubernetes cluster.", next_step="sim run --on kubernetes")
        return self.given_cluster

    def record(self, op: str, target: str, outcome: Outcome, *, actor: str = "rig", **detail: Any) -> None:
        """Append one observation with the current time."""
        self.record_at(self.clock.now_s(), op, target, outcome, actor=actor, **detail)

    def record_at(
        self, now_s: float, op: str, target: str, outcome: Outcome, *, actor: str = "rig", **detail: Any
    ) -> None:
        """Append one observation with the time ``now_s`` on this clock.

        Raises Stopped once a run on the user's cluster has to stop: what is seen after that is no evidence.
        """
        self.safeguard.raise_if_stopped()
        t_s = round(now_s - self.origin_s, TIME_DECIMALS)  # as in the file, so that sim judge gives the same figures
        self.history.append(Observation(t_s, self.scenario, actor, op, target, outcome, detail))

    def undoing(self, what: str, undo: Callable[[], object]) -> AbstractContextManager[None]:
        """Make a change inside this block; ``undo`` is called at its end, however the block ends.

        On the user's cluster no limit and no Ctrl-C stops the undo, and it may be called again. ``what`` says what
        it does ("the queue x is deleted"), for the user to read if it fails or sim is killed.
        """
        return self.safeguard.undoing(what, undo)

    def administrator(self) -> tuple[str, str]:
        """E-mail address and password of the platform's administrator. Raises Unreachable without such an account."""
        for server in self.plan.of_kind("service"):
            if "admin_email" in server.facts:
                return server.facts["admin_email"], self.servers.secret(server.facts["admin_password_secret"])
        raise Unreachable(
            "This stack has no service with an administrator's account.", next_step="start auth-service as well"
        )


@dataclass(frozen=True, slots=True)
class Evidence:
    """Everything a judge receives: one attempt's observations, the topology, and the images that ran.

    ``contention``: what that attempt lost to other work on the machine.
    """

    observations: tuple[Observation, ...]
    topology: Topology
    environment: str
    images: Mapping[str, ResolvedImage]
    contention: Contention = field(default_factory=Contention)


@dataclass(frozen=True, slots=True)
class LongForm:
    """A scenario whose ``minutes`` exceed ``above_minutes`` also uses these ``kinds`` of servers."""

    above_minutes: float
    kinds: tuple[ServerKind, ...]

    def applies(self, parameters: Mapping[str, float]) -> bool:
        return parameters.get("minutes", 0.0) > self.above_minutes


@dataclass(frozen=True, slots=True)
class Scenario:
    """One claim and how it is tested.

    ``needs`` are server kinds; with ``all_services`` every documented service must run, not only some. ``requires``
    lists what else the topology must have; where it is missing, the scenario is left out with that reason.
    ``product_claim`` marks a claim about the product itself, which a stand-in cannot prove; ``essential`` scenarios are
    part of the short verification; ``source`` cites what the claim is based on beside the documentation. An
    ``exclusive`` scenario also measures the machine and must run alone on it. ``expected_duration_s`` is given for
    drills and long scenarios: unless sim has a measured duration, ``--jobs`` and ``--shard`` plan with it.

    ``needs_reset_after``: the scenario leaves data such as orders behind, so a stack that belongs to the run is reset
    before the next one. ``tolerates_load``: it mostly waits and has no tight time limit, so it may begin on one stack
    while the next stack still starts. ``self_contained``: servers beyond its ``needs`` add nothing to its evidence, so
    a parallel run may give it a small stack. ``own_stack``: its servers and the platform's would disturb each other, so
    in a run with other scenarios it gets a separate stack, which is not up while theirs is. ``runs_first``: a
    fault before it would leave traces that no reset removes, such as those in Prometheus, and spoil its evidence.
    ``load_test``: it measures what its servers carry, so in a long run it gets a fresh stack with only those.

    ``cluster``: it needs a Kubernetes cluster, ``bare`` or with the ``platform`` on it. ``stand_ins`` are the parts of
    that cluster, beside the control plane, on which the claim rests; they count for its fidelity.
    ``skips_stand_ins``: it does nothing unless all of them are real, so on a stand-in no evidence is missing.

    ``capabilities``: what it needs of the backend; where one is lacking, it is left out with the reason.

    ``effect``: the worst that it does to the platform, also where permissions are too wide. On a user's cluster, one
    that changes their data, or declares nothing, runs only in a namespace that is named as disposable.

    ``lane``: it may run at the same time as its neighbours in the table that have another lane. Scenarios that could
    see each other's traces, such as a test account, share a lane; without one it has the stack to itself. ``disrupts``
    are the kinds of servers that it stops, or must have to itself: no scenario that uses one of them runs meanwhile.
    A lane such as ``crash/redis`` runs only beside other lanes of ``crash/``. ``keeps_to_one_service``: it stops and
    looks at only the service of its lane, so two such scenarios do not disrupt each other.

    ``long_form``: further kinds of servers that it uses in a long run, where the platform has them.

    ``about``: what its claim is about; ``STAND_IN`` for a claim about the services, whoever's images they run.
    ``any_of_needs``: on a stack that lacks some of its ``needs``, it looks at the others. ``whole_stack``: it is left
    out on a stack that was started with ``--only``. ``absent_servers`` is set for one run on such a stack: the
    documented servers that it would look at, and that are not there.

    ``corrections``: the contradictions of the document, such as ``C3``, without whose correction it would not pass.
    ``promises``: patterns of the topology's keys, such as ``broker.*``, whose documented values it tests.
    ``objective_keys``: of a load test at a rising rate, the keys of ``objectives`` that it measures.
    """

    name: str
    claim: str
    section: str
    needs: tuple[ServerKind, ...]
    run: Callable[[ScenarioContext], None]
    judge: Callable[[Evidence], Verdict]
    product_claim: bool = False
    essential: bool = True
    all_services: bool = False
    needs_reset_after: bool = False
    source: str = ""
    parameters: Mapping[str, float] = field(default_factory=dict)
    exclusive: bool = False
    expected_duration_s: float = 0.0
    requires: tuple[Requirement, ...] = ()
    tolerates_load: bool = False
    self_contained: bool = False
    own_stack: bool = False
    cluster: Literal["", "bare", "platform"] = ""
    stand_ins: tuple[
        Literal[
            "kubelet",
            "pod-network",
            "operators",
            "argocd",
            "gatekeeper",
            "external-secrets",
            "cert-manager",
            "prometheus-operator",
            "traefik-provider",
        ],
        ...,
    ] = ()
    long_form: LongForm | None = None
    about: Subject | None = None
    any_of_needs: bool = False
    whole_stack: bool = False
    absent_servers: tuple[str, ...] = ()
    capabilities: tuple[Capability, ...] = ()
    lane: str = ""
    disrupts: tuple[ServerKind, ...] = ()
    runs_first: bool = False
    effect: Effect = Effect.CHANGES_USER_DATA
    keeps_to_one_service: bool = False
    corrections: tuple[str, ...] = ()
    load_test: bool = False
    promises: tuple[str, ...] = ()
    objective_keys: Callable[[Topology], Collection[str]] | None = None
    skips_stand_ins: bool = False

    @property
    def all_capabilities(self) -> tuple[Capability, ...]:
        """With those that ``cluster`` implies."""
        cluster = {"": (), "platform": (Capability.CLUSTER,), "bare": (Capability.CLUSTER, Capability.EMPTY_CLUSTER)}
        return (*cluster[self.cluster], *self.capabilities)

    @property
    def rests_on(self) -> tuple[str, ...]:
        """The kinds of servers and the parts of a cluster whose fidelity is the result's."""
        return (*self.needs, *(("kubernetes",) if self.cluster else ()), *self.stand_ins)

    @property
    def optional_kinds(self) -> tuple[ServerKind, ...]:
        """The kinds that it uses with these parameters, and can do without."""
        return self.long_form.kinds if self.long_form and self.long_form.applies(self.parameters) else ()

    def on_a_cluster(self, pod_of_sidecar: Mapping[ServerKind, ServerKind]) -> Scenario:
        """A cluster's pods have no sidecars. Those have no address of their own, so their pod stands for them."""
        return replace(self, needs=tuple(dict.fromkeys(pod_of_sidecar.get(kind, kind) for kind in self.needs)))

    def among(self, kinds: Container[str]) -> Scenario:
        """For a stack that has only these kinds of servers."""
        there = tuple(kind for kind in self.needs if kind in kinds)
        return replace(self, needs=there) if self.any_of_needs and there else self

    def without_optional(self, kinds: Container[ServerKind]) -> Scenario:
        if self.long_form is None:
            return self
        left = tuple(kind for kind in self.long_form.kinds if kind not in kinds)
        return replace(self, long_form=replace(self.long_form, kinds=left))

    @property
    def group(self) -> str:
        return self.name.split("/", 1)[0]
