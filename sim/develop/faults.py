"""The faults of a stack of manifests: those of any stack, and those of the drills of ``sim verify``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import ExitStack
from dataclasses import dataclass, field, replace

from sim.cluster.inspection.pod_status import is_ready
from sim.cluster.resources import uid_of
from sim.develop.attaching import attached, looked_at, require_recovery
from sim.develop.stack import ManifestStack
from sim.errors import BadInput
from sim.faults import netfilter
from sim.faults.drain import Drain
from sim.faults.fault import ActiveFaultHandle, EffectCheck, Fault, FaultStep, fault_handle
from sim.faults.table import DRILL_FAULTS, FAULTS, FaultKind, FaultRequest, Ready
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep
from sim.topology.cluster import DisruptionBudget
from sim.topology.model import Topology
from sim.topology.plan.model import Plan
from sim.topology.plan.zones import zones
from sim.verify.cluster.deployed import Deployed
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits, all_pods
from sim.verify.drills.faults.dependency import REFUSING_TABLE, begin_refusing
from sim.verify.drills.plan import plan as plan_drills
from sim.verify.drills.survey import read_pdbs
from sim.verify.drills.table import chosen_drills
from sim.verify.steps.drill_site import survey_for_drills, with_connections

_DOCUMENTED_ONLY = {"image-change": "rollout", "disk-full": "hang"}
"""Each with the nearest that there is."""


def fault_kinds(stack: ManifestStack) -> Mapping[str, FaultKind]:
    def of_drill(ask: FaultRequest, *_: object) -> Fault:
        return DrillFault(stack, ask.fault, ask.targets)

    def drain(ask: FaultRequest, plan: Plan, topology: Topology, ready: Ready) -> Fault:
        return Drain(ask.targets[0], zones(plan, topology.spread)[ask.targets[0]], _budgets(stack), ready)

    def refuse(ask: FaultRequest, *_: object) -> Fault:
        raise BadInput(f"{ask.fault} needs the documented platform.", next_step=_DOCUMENTED_ONLY[ask.fault])

    stack.follow_pods()
    return {
        **FAULTS,
        **{name: replace(kind, make=of_drill) for name, kind in DRILL_FAULTS.items()},
        **{name: replace(FAULTS[name], make=refuse) for name in _DOCUMENTED_ONLY},
        "drain": replace(FAULTS["drain"], make=drain),
    }


def targets_of_own_faults(stack: ManifestStack) -> dict[str, list[str]]:
    """The workloads that each drill's fault applies to, or for ``delete`` the pods. It only reads."""
    stack.follow_pods()
    targets: dict[str, list[str]] = {name: [] for name in _DOCUMENTED_ONLY}
    with looked_at(stack.running, stack.deployment) as platform:
        workloads = [workload for workload in platform.workloads if not workload.runs_to_completion]
        survey = survey_for_drills(platform, None, (), ())
        # Which of the applications keeps a connection open shows only in its pods.
        survey = replace(survey, lasting_peers={program: () for program, needed in survey.needs.items() if needed})
        for name in DRILL_FAULTS:
            drill = _drill_called(name)
            targets[name] = [stack.workloads.names[each.id] for each in workloads if drill.suits(survey, each)]
    targets["delete"] = [server.name for server in stack.plan.servers if server.app in targets["delete"]]
    return targets


def _drill_called(name: str) -> Drill:
    (drill,) = chosen_drills([name])
    if name in {"outage", "rollout"}:  # a verification skips those from which it would learn nothing
        return replace(drill, suits=lambda _survey, _workload: True, select_targets=all_pods)
    return drill


def _budgets(stack: ManifestStack) -> dict[str, DisruptionBudget]:
    budgets = {}
    pods = stack.engine.pods.all()
    for pdb in read_pdbs(stack.running.api, [""]):
        for name, workload in stack.workloads.by_name.items():
            if pdb.namespace == workload.namespace and pdb.selects.matches(workload.labels):
                healthy = sum(pod in pods and is_ready(pods[pod]) for pod in stack.workloads.pod_names(workload))
                budgets[name] = DisruptionBudget(service=name, min_available=max(0, healthy - pdb.disruptions_allowed))
    return budgets


@dataclass(slots=True)
class DrillFault:
    """What the drill of that name does to the workloads of these pods, without its test writes and its verdict."""

    stack: ManifestStack
    name: str
    pods: tuple[str, ...]
    _hits: Hits = field(default_factory=dict)

    @property
    def target(self) -> str:
        return ",".join(self.pods)

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        drill = _drill_called(self.name)
        with ExitStack() as opening:
            platform = opening.enter_context(attached(self.stack.running, self.stack.deployment))
            attempt = self._plan_attempt(drill, platform)
            opened = opening.pop_all()

        def strike(_control: Control) -> None:
            if drill.prepare:
                drill.prepare(attempt)
            self._hits = self._refuse_clients(attempt) if self.name == "outage" else drill.inject(attempt)
            handle.add_undo_steps(self._silence_endings(attempt))

        def heal(_control: Control) -> None:
            with opened:
                attempt.until_judged.close()
                try:
                    require_recovery(attempt.platform, attempt.workloads, self._is_over)
                finally:
                    drill.restore(attempt, self._hits.keys())
            self.stack.follow_pods()
            for pod in self._pods_of(attempt):
                self.stack.wait_ready(pod)

        handle = fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(strike, self._effect, deadline_s=0.0),
            FaultStep(heal, lambda _control: EffectCheck(seen=True, evidence="its pods are ready")),
            [netfilter.undo_step(pod, REFUSING_TABLE) for pod in self._pods_of(attempt) if self.name == "outage"],
        )
        return handle

    def _plan_attempt(self, drill: Drill, platform: Deployed) -> Attempt:
        named = {self.stack.workload_called(pod).id for pod in self.pods}
        running = [workload for workload in platform.running() if workload.id in named]
        survey = survey_for_drills(platform, None, running, ())
        if drill.facts.cuts_connections:
            survey = with_connections(survey, platform)
        (planned,) = plan_drills([drill], survey, running)
        if unsuited := named - {target.workload.id for target in planned.targets}:
            raise BadInput(
                f"{self.name} does not apply to {', '.join(sorted(map(str, unsuited)))}, or that is not ready.",
                evidence="; ".join(reason.why for _, reason in planned.skipped),
                next_step="sim status; sim docs drill-method says which workloads each applies to",
            )
        live = self.stack.engine.pods.all()
        only_pods = {uid_of(live[pod]) for pod in self.pods if pod in live} if self.name == "delete" else None
        recorder = platform.recorder.of(drill.name)
        return Attempt(platform, recorder, planned.targets, check=lambda: None, only_pods=only_pods)

    def _pods_of(self, attempt: Attempt) -> list[str]:
        return [pod for workload in attempt.workloads for pod in self.stack.workloads.pod_names(workload)]

    def _refuse_clients(self, attempt: Attempt) -> Hits:
        """The drill itself would end the outage once the clients' probes have acted."""
        return {
            workload.id: Hit(0.0, begin_refusing(attempt.platform, workload, attempt.until_judged), lambda: True)
            for workload in attempt.workloads
        }

    def _silence_endings(self, attempt: Attempt) -> Iterator[UndoStep]:
        names = {uid_of(pod): name for name, pod in self.stack.engine.pods.all().items()}
        for silences in attempt.held.values():
            for silence in silences if isinstance(silences, list) else ():
                if name := names.get(uid_of(silence.pod)):
                    yield from (UndoStep("network", name, *command) for command in silence.ending_commands())

    def _effect(self, _control: Control) -> EffectCheck:
        hits = self._hits.values()
        has_struck = bool(hits) and not any(hit.refusal for hit in hits)
        return EffectCheck(has_struck, "; ".join(dict.fromkeys(hit.refusal or hit.evidence for hit in hits)))

    def _is_over(self) -> bool:
        return all(hit.is_over() for hit in self._hits.values())
