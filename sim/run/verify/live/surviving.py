"""Step 5: disrupts the workloads in four ways, while ledgers are written and Services are sampled."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import asdict, dataclass, field
from functools import partial
from typing import TypeVar

from sim.actions.load.pacing import Progress
from sim.actions.load.writing import Entries, writing
from sim.actions.machine_load import OutsideShare
from sim.backends.kubernetes.drilled import Activity, apply_undo
from sim.checks import operations as ledger_ops
from sim.checks.outages import HEAL, INJECT
from sim.checks.verify.live import operations as ops
from sim.checks.verify.live.drill_facts import DrillFacts
from sim.checks.verify.live.left_out import left_out
from sim.checks.verify.live.subjects import counted
from sim.checks.verify.live.survives import judge_survives, lost_with_its_pod
from sim.checks.verify.result import Result, Step
from sim.errors import RigError
from sim.history import Outcome
from sim.manifests.discover.model import Server, Workload
from sim.manifests.read.objects import ObjectId
from sim.run.verify.context import Verification
from sim.run.verify.live import caution, disruptions
from sim.run.verify.live.causes import Cause
from sim.run.verify.live.deployed import Deployed
from sim.run.verify.live.disruptions import Hit, Hits
from sim.run.verify.live.ledgers import open_ledger, take_inventory, try_ledger
from sim.run.verify.live.recording import Recorder, outcome_of
from sim.run.verify.live.sampling import answering_port, sampling
from sim.run.verify.live.starting import deployed
from sim.support.waiting import poll

_WRITES_PER_S = 5.0
_BEFORE, _AFTER = 15, 3
"""How many answers each workload gives before a disruption, and after it has recovered."""
_BASELINE_S = 60.0
_AT_ONCE = 16
_ACTIVITIES = {
    ops.KILL: Activity.KILL,
    ops.DRAIN: Activity.DRAIN,
    ops.DELETE: Activity.DELETE,
    ops.ROLLOUT: Activity.ROLL_OUT,
}
_FACTS = {
    ops.KILL: DrillFacts("its process was killed", replaces_pod=False),
    ops.DRAIN: DrillFacts(
        "a drain deleted its pod",
        all_at_once_fix="Add a PodDisruptionBudget with maxUnavailable: 1, or keep its pods apart by anti-affinity.",
    ),
    ops.DELETE: DrillFacts("its pod was deleted"),
    ops.ROLLOUT: DrillFacts(
        "a rollout replaced its pod",
        not_back="Its rollout does not finish",
        all_at_once_fix="Use the strategy RollingUpdate with maxUnavailable: 0.",
    ),
}
_T = TypeVar("_T")
_Disruption = Callable[[Deployed, Sequence[Workload]], Hits]


def survives(context: Verification) -> Iterator[Result]:
    platform = context.once(deployed)
    remit = context.options.shared
    drills = _Drills(platform, remit.limits.error_percent if remit else 100.0)
    for activity in (Activity.LEDGERS, *_ACTIVITIES.values()):
        if why := platform.cluster.left_out.get(activity):
            yield left_out(Step.SURVIVES, f"to {activity}", why)
    try:
        drills.run()
    finally:  # also after Ctrl-C or a fault of the rig: the drills that were finished count
        platform.recorder.history.flush()
        yield from judge_survives(platform.recorder.observations(*ops.OF_SURVIVES), platform.inventory)


@dataclass(slots=True)
class _Drills:
    platform: Deployed
    most_error_percent: float
    running: list[Workload] = field(default_factory=list)
    ledgers: dict[ObjectId, Server] = field(default_factory=dict)

    def run(self) -> None:
        """A start can take a minute, so no workload is disrupted in a way that would show nothing new."""
        platform = self.platform
        if platform.cluster.shared:
            caution.require_health(platform)
        self._prepare()
        servers = {each.workload.id for each in platform.real_servers()}
        self._drill(ops.KILL, [each for each in self._settled() if each.id in servers], disruptions.kill)

        evictable = [each for each in self._settled() if each.id.kind != "DaemonSet"]
        node, on_node = disruptions.busiest_node(platform.view, evictable, platform.cluster.may_drain)
        drained = self._drill(ops.DRAIN, on_node, partial(disruptions.drain, node=node))

        # The eviction of a workload's only pod was its deletion.
        deleted = {
            each.id for each in on_node if each.replicas == 1 and each.id in drained and not drained[each.id].refusal
        }
        self._in_two_turns(ops.DELETE, lambda each: each.id not in deleted, disruptions.delete)

        lost = lost_with_its_pod(platform.recorder.observations(*ops.OF_SURVIVES), platform.inventory)
        self._in_two_turns(
            ops.ROLLOUT,
            lambda each: str(each.id) not in lost and disruptions.can_roll_out(platform.view, each),
            disruptions.roll_out,
        )
        self._settled()

    def _settled(self) -> list[Workload]:
        """Those that run, once the clients of a server that was disrupted are ready again."""
        causes = self.platform.wait_for(self.running, self.platform.view.is_complete, "settling")
        for workload in (each for each in self.running if each.id in causes):
            detail = self.platform.described(workload, causes[workload.id])
            self.platform.recorder.of(ops.SURVIVES).record(ops.DROPPED_OUT, str(workload.id), Outcome.FAILED, **detail)
        self.running = [each for each in self.running if each.id not in causes]
        return self.running

    def _in_two_turns(self, name: str, is_hit: Callable[[Workload], bool], disrupt: _Disruption) -> None:
        """A real program with several pods goes apart from the servers, or their outage would look like its own."""
        platform, servers = self.platform, {each.workload.id for each in self.platform.real_servers()}
        programs = (each for each in self.running if each.id not in servers and not platform.has_stand_in(each))
        apart = {each.id for each in programs if each.replicas > 1}
        for first in (True, False):
            self._drill(name, [w for w in self._settled() if is_hit(w) and (w.id in apart) == first], disrupt)

    def _prepare(self) -> None:
        platform, recorder = self.platform, self.platform.recorder.of(ops.SURVIVES)
        platform.say("trying the ledgers")
        spared = [
            each for each in platform.workloads if platform.cluster.shared and caution.is_spared(platform.view, each)
        ]
        self.running = [each for each in platform.running() if each not in spared]
        running = {each.id for each in self.running}
        for workload in (each for each in platform.workloads if not each.runs_to_completion and each not in spared):
            port = answering_port(platform, workload)
            recorder.record(
                ops.SUBJECT,
                str(workload.id),
                outcome_of(workload.id in running),
                wanted=platform.view.wanted(workload),
                fidelity=platform.fidelity(workload).value,
                service=port[0].id.name if port else "",
                real_server=any(each.workload.id == workload.id for each in platform.real_servers()),
            )
        first = {each.workload.id: each for each in reversed(platform.real_servers()) if each.workload.id in running}
        first = {} if Activity.LEDGERS in platform.cluster.left_out else first
        usable = _at_once(partial(try_ledger, platform, recorder), list(first.values()))
        self.ledgers = {known: server for (known, server), works in zip(first.items(), usable, strict=True) if works}

    def _drill(self, name: str, workloads: Sequence[Workload], disrupt: _Disruption) -> Hits:
        platform, hits = self.platform, dict[ObjectId, Hit]()
        if not workloads or _ACTIVITIES[name] in platform.cluster.left_out:
            return {}
        if not platform.cluster.shared:
            return self._hit(name, workloads, disrupt, lambda: None)
        for batch in caution.in_batches(workloads, len(platform.workloads)):
            caution.require_health(platform)
            bystanders = [each for each in platform.workloads if each not in batch]
            with caution.watching_bystanders(platform, bystanders, self.most_error_percent) as check:
                hits |= self._hit(name, batch, disrupt, check)
        return hits

    def _hit(self, name: str, workloads: Sequence[Workload], disrupt: _Disruption, check: Callable[[], None]) -> Hits:
        platform, recorder = self.platform, self.platform.recorder.of(name)
        platform.say(f"{name}: {counted(len(workloads), 'workload')}")
        with ExitStack() as load:
            answers = {each.id: self._load(load, recorder, each) for each in workloads}
            load.callback(_stop_all, answers)
            poll(
                lambda: all(len(one.confirmed_sent_s) >= _BEFORE for each in answers.values() for one in each),
                recorder.clock,
                deadline_s=_BASELINE_S,
            )
            others = {each.id: platform.measure_outside_load([each]) for each in workloads if each.replicas > 1}
            platform.cluster.require_leave()
            hits = disrupt(platform, workloads)
            recovery = _Recovery(platform, hits, answers, others)
            causes = platform.wait_for(workloads, recovery.is_done, name, check)
            if blind := next((one.failure for each in answers.values() for one in each[:1] if one.failure), ""):
                raise RigError(f"Stopped: sim's own measurements have failed. {blind}")
        for workload in workloads:
            recovery.record(recorder, workload, causes.get(workload.id))
            if undo := hits[workload.id].undo:
                if workload.id in causes:
                    apply_undo(platform.cluster.api, undo)
                platform.cluster.forget(undo)
        self.running = [each for each in self.running if each.id not in causes and not _stays_gone(platform, each)]
        serving = [each.id for each in workloads if platform.view.ready_pods(each)]
        _at_once(partial(self._inventory, recorder), [self.ledgers[each] for each in serving if each in self.ledgers])
        return hits

    def _load(self, load: ExitStack, recorder: Recorder, workload: Workload) -> list[Progress]:
        """A ledger's own connection shows whether its server answers; bare connections would only fill its log."""
        platform, server = self.platform, self.ledgers.get(workload.id)
        port = None if server else answering_port(platform, workload)
        running = [load.enter_context(sampling(platform, recorder, workload, port))]
        if server is not None:
            name = _ledger_name(recorder.part)
            entries = Entries(ledger_ops.WRITE, str(workload.id), name, _WRITES_PER_S)
            running.append(load.enter_context(writing(recorder, entries, lambda: open_ledger(platform, server, name))))
        return running

    def _inventory(self, recorder: Recorder, server: Server) -> None:
        with closing(open_ledger(self.platform, server, _ledger_name(recorder.part))) as store:
            take_inventory(recorder, server, store)


@dataclass(slots=True)
class _Recovery:
    """``whole_s``: when a workload had all its pods again; ``outside_share``: how busy the machine was until then."""

    platform: Deployed
    hits: Hits
    answers: Mapping[ObjectId, Sequence[Progress]]
    measuring: Mapping[ObjectId, OutsideShare]
    outside_share: dict[ObjectId, float | None] = field(default_factory=dict)
    whole_s: dict[ObjectId, float] = field(default_factory=dict)

    def is_done(self, workload: Workload) -> bool:
        if not self.hits[workload.id].is_over():
            return False
        if not self.platform.view.is_complete(workload):
            return _stays_gone(self.platform, workload)
        if workload.id in self.measuring and workload.id not in self.outside_share:
            self.outside_share[workload.id] = self.measuring[workload.id]()
        since_s = self.whole_s.setdefault(workload.id, self.platform.recorder.clock.now_s())
        if not all(each.confirmed_since(since_s) >= _AFTER for each in self.answers[workload.id]):
            return False
        _stop_all({workload.id: self.answers[workload.id]})  # the others need the cores
        return True

    def record(self, recorder: Recorder, workload: Workload, cause: Cause | None) -> None:
        """In the form of every fault's history: its injection, and its healing."""
        hit: Hit = self.hits[workload.id]
        record = partial(recorder.record_at, op=ledger_ops.FAULT, target=str(workload.id), actor="fault")
        record(
            hit.began_s,
            outcome=outcome_of(not hit.refusal),
            name=recorder.part,
            phase=INJECT,
            evidence=hit.refusal or hit.evidence,
            by_budget=hit.by_budget,
            facts=asdict(_FACTS[recorder.part]),
        )
        if _stays_gone(self.platform, workload):
            cause = Cause("NoController", "nothing replaces a pod that has no controller", float("inf"))
        elif cause is not None and workload.id in self.whole_s and self.platform.view.is_complete(workload):
            cause = Cause("NotAnswering", "its pods are Ready, but do not answer")
        if cause is None:
            share = self.outside_share.get(workload.id)
            record(self.whole_s[workload.id], outcome=Outcome.OK, name=recorder.part, phase=HEAL, outside_share=share)
        else:
            detail = {"evidence": cause.message, **self.platform.described(workload, cause)}
            record(recorder.clock.now_s(), outcome=Outcome.FAILED, name=recorder.part, phase=HEAL, **detail)


def _stays_gone(platform: Deployed, workload: Workload) -> bool:
    return workload.id.kind == "Pod" and not platform.view.pods(workload)


def _ledger_name(drill: str) -> str:
    return drill.rpartition(" ")[2]


def _stop_all(answers: Mapping[ObjectId, Sequence[Progress]]) -> None:
    """Each may be in a write that has to time out, so all are told before the first is waited for."""
    for each in answers.values():
        for progress in each:
            progress.stop.set()


def _at_once(work: Callable[[Server], _T], servers: Sequence[Server]) -> list[_T]:
    pool = ThreadPoolExecutor(_AT_ONCE, thread_name_prefix="ledger")
    try:
        return list(pool.map(work, servers))
    finally:
        pool.shutdown(wait=False, cancel_futures=True)  # Ctrl-C does not wait for a server's time-out
