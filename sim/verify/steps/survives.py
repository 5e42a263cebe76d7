"""Step 5: follows the plan of drills, while ledgers are written and Services get requests."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import asdict, dataclass, replace
from functools import partial

from sim.actions.load.pacing import Progress
from sim.actions.load.writing import Entries, writing
from sim.backends.effects import Effect
from sim.backends.kubernetes.drilled import Activity, Work
from sim.backends.kubernetes.resources import Object
from sim.backends.kubernetes.shared.consent import Consent
from sim.checks import operations as ledger_ops
from sim.errors import RigError
from sim.history import Outcome, only
from sim.manifests.discover.model import Workload
from sim.manifests.discover.volumes import node_bound_volume
from sim.result import Step
from sim.support.waiting import poll
from sim.support.wording import counted, listed
from sim.topology.object_id import ObjectId
from sim.verify.checks.survives.availability import lost_with_its_pod, of_drills
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import Cause
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.drills.drill import Attempt, Drill, Target
from sim.verify.drills.exemptions import effect_on, reason_to_spare
from sim.verify.drills.ledgers import Ledgers, keeping_ledgers
from sim.verify.drills.plan import Planned, allowed_drills, once_per_shape, plan, servers_hit, turns_of
from sim.verify.drills.recovery import Recovery, stays_gone, stop_all
from sim.verify.drills.shapes import representatives
from sim.verify.drills.survey import Survey, read_pdbs
from sim.verify.drills.table import chosen_drills, permissions_of
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import Reason
from sim.verify.observers import safeguards
from sim.verify.observers.attempts import DrillAttempts
from sim.verify.observers.availability import answering_port, sampling
from sim.verify.observers.clients import Clients, Watch, needs_of, observing
from sim.verify.observers.ledgers import open_ledger
from sim.verify.steps.results import judged_so_far, tell_so_far

_BEFORE = 15
"""How many answers each workload gives before a disruption."""
_BASELINE_S, _ANSWERED_S = 60.0, 15.0
_ROLLED_BACK_S = 45.0
_PDB_FOLLOWS_S = 15.0
"""A PDB's status follows its pods with a delay."""


def survives(context: Verification) -> None:
    platform, remit = context.once(deployed), context.options.shared
    consent, recorder = remit.consent if remit else None, platform.recorder.of(ops.SURVIVES)
    if context.options.drills == (ops.UPGRADE,):  # it runs on the old side's cluster
        return
    needed: Sequence[Work] = (Activity.LEDGERS, *permissions_of(context.options.drills))
    for work in needed:
        if why := platform.cluster.left_out.get(work):
            recorder.leave_out(f"to {work}", why)
    if remit:
        safeguards.require_health(platform)
    running, own_nodes = still_running(platform), platform.cluster.own_nodes
    drills = allowed_drills(chosen_drills(context.options.drills), consent, own_nodes=own_nodes)
    survey = replace(
        _survey(platform, consent, running if drills else ()), needs=needs_of(platform), own_nodes=own_nodes
    )
    planned, alike = _plan(context, platform, survey, drills, running)
    _record_plan(platform, planned, alike, {each.id for each in running})
    servers = [] if Activity.LEDGERS in platform.cluster.left_out else servers_hit(planned, survey)
    with keeping_ledgers(platform, consent, servers, reused=context.options.reuse) as ledgers:
        platform.say("testing write access")
        ledgers.try_all(recorder, servers)
        if any(each.targets for each in planned):
            with observing(platform, recorder, context.options, survey.needs) as clients:
                most_percent = remit.limits.error_percent if remit else 100.0
                attempts = DrillAttempts(platform, partial(judged_so_far, Step.SURVIVES, context))
                _Run(platform, survey, ledgers, clients, running, most_percent).follow(
                    planned, attempts, lambda: tell_so_far(Step.SURVIVES, context)
                )


def still_running(platform: Deployed) -> list[Workload]:
    """One that has started is waited for: a probe that timed out a moment ago must not cost it all its drills."""
    starts = only(platform.recorder.observations(ops.STARTS), ops.START)
    ready = {each.target for each in starts if each.outcome is Outcome.OK}
    started = [each for each in platform.workloads if str(each.id) in ready and not each.runs_to_completion]
    lost = platform.wait_for(started, platform.view.is_complete, "settling")
    running = {each.id for each in (*started, *platform.running())} - lost.keys()
    return [each for each in platform.workloads if each.id in running]


def _plan(
    context: Verification, platform: Deployed, survey: Survey, drills: Sequence[Drill], running: Sequence[Workload]
) -> tuple[list[Planned], dict[ObjectId, ObjectId]]:
    """With the workloads that another stands for. In the user's cluster two of one shape differ in their data."""
    options, scope = context.options, context.scope
    planned = plan(drills, survey, running, options.workloads, scope)
    if options.shared or options.complete:
        return planned, {}
    in_full = [each for each in _hit(planned) if not scope or each.id in scope.drilled]
    return once_per_shape(planned, survey, representatives(survey, in_full, platform.provided))


def _hit(planned: Sequence[Planned]) -> list[Workload]:
    return list({target.workload.id: target.workload for each in planned for target in each.targets}.values())


def _survey(platform: Deployed, consent: Consent | None, workloads: Sequence[Workload]) -> Survey:
    """With the PDBs of these workloads, once their status has settled."""

    def read() -> Survey:
        pdbs = read_pdbs(platform.cluster.api, {each.namespace for each in workloads})
        return Survey(platform.view, platform.inventory, platform.real_servers(), pdbs, consent)

    def has_settled(survey: Survey) -> bool:
        return all(pdb.disruptions_allowed or pdb.never_allows for each in workloads for pdb in survey.pdbs_of(each))

    return poll(read, platform.recorder.clock, deadline_s=_PDB_FOLLOWS_S, satisfied=has_settled, poll_s=1.0)


def _record_plan(
    platform: Deployed, planned: Sequence[Planned], alike: Mapping[ObjectId, ObjectId], running: Collection[ObjectId]
) -> None:
    """A workload that every drill spares is no subject."""
    recorder = platform.recorder.of(ops.SURVIVES)
    left_alone = set()
    for each in planned:
        for workload, reason in each.spared:
            _record_spared(platform, each.drill, workload, reason)
            left_alone.add(workload.id)
    aimed_at = {each.id for each in _hit(planned)} | alike.keys()
    left_alone -= aimed_at
    for drilled in dict.fromkeys(alike.values()):
        others = listed(known.name for known, same in alike.items() if same == drilled)
        platform.note(f"{drilled.name} was drilled for {others}, of the same shape; --complete drills each")
    for workload in (each for each in platform.workloads if not each.runs_to_completion and each.id not in left_alone):
        port = answering_port(platform, workload)
        own = [each.drill.name for each in planned if any(one.workload.id == workload.id for one in each.targets)]
        stood_for: Object = {"same_as": str(alike[workload.id]), "own_drills": own} if workload.id in alike else {}
        recorder.record(
            ops.SUBJECT,
            str(workload.id),
            outcome_of(workload.id in running),
            wanted=platform.view.wanted(workload),
            no_drill=workload.id not in aimed_at,
            fidelity=platform.fidelity(workload).value,
            service=port[0].id.name if port else "",
            real_server=any(each.workload.id == workload.id for each in platform.real_servers()),
            mesh=platform.mesh(workload),
            node_bound=node_bound_volume(platform.inventory, workload),
            **stood_for,
        )


def _record_spared(platform: Deployed, drill: Drill, workload: Workload, reason: Reason) -> None:
    detail: Object = {"drill": drill.name, "facts": asdict(drill.facts), "wanted": platform.view.wanted(workload)}
    platform.recorder.of(ops.SURVIVES).record(ops.SPARED, str(workload.id), Outcome.OK, reason=asdict(reason), **detail)


@dataclass(slots=True)
class _Run:
    """It hits only what the plan names, and less where a workload has failed or changed since."""

    platform: Deployed
    survey: Survey
    ledgers: Ledgers
    clients: Clients
    running: list[Workload]
    most_error_percent: float

    def follow(self, planned: Sequence[Planned], attempts: DrillAttempts, after_drill: Callable[[], None]) -> None:
        platform = self.platform
        programs = (each for each in self.running if not (self.survey.server_of(each) or platform.has_stand_in(each)))
        apart = {each.id for each in programs if each.replicas > 1}
        turns = turns_of(planned, apart, set(platform.delays))
        for number, (drill, targets) in enumerate(turns, 1):
            if targets := self._still_wanted(drill, targets):
                platform.say(f"drill {number} of {len(turns)}")
                is_as_before = partial(self._are_all_wanted, drill, targets)
                attempts.until_decided(drill.name, number, partial(self._drill, drill, targets), is_as_before)
                after_drill()
        self._settle()

    def _still_wanted(self, drill: Drill, targets: Sequence[Target]) -> list[Target]:
        """Replacing a pod that has lost its data would show nothing new. In the user's cluster it might lose more."""
        self._settle()
        lost = set[str]()
        if drill.facts.replaces_pod or self.platform.cluster.shared:
            lost = lost_with_its_pod(of_drills(self.platform.recorder.history), self.platform.inventory)
        running = {each.id for each in self.running if str(each.id) not in lost or self._is_disposable(each)}
        return [each for each in targets if each.workload.id in running]

    def _are_all_wanted(self, drill: Drill, targets: Sequence[Target]) -> bool:
        return len(self._still_wanted(drill, targets)) == len(targets)

    def _is_disposable(self, workload: Workload) -> bool:
        return self.platform.cluster.shared and self.survey.allows(Effect.CHANGES_USER_DATA, workload)

    def _settle(self) -> None:
        """Waits until the clients of a server that was disrupted are ready again."""
        causes = self.platform.wait_for(self.running, self.platform.view.is_complete, "settling")
        for workload in (each for each in self.running if each.id in causes):
            detail = self.platform.described(workload, causes[workload.id])
            self.platform.recorder.of(ops.SURVIVES).record(ops.DROPPED_OUT, str(workload.id), Outcome.FAILED, **detail)
        self.running = [each for each in self.running if each.id not in causes]

    def _drill(self, drill: Drill, targets: Sequence[Target], part: str) -> None:
        platform, recorder = self.platform, self.platform.recorder.of(part)
        if not platform.cluster.shared:
            self._attempt(drill, Attempt(platform, recorder, targets, lambda: None))
            return
        for batch in safeguards.in_batches(
            targets, len(platform.workloads), lambda one: self.survey.pdbs_of(one.workload)
        ):
            safeguards.require_health(platform)
            allowed = self._still_allowed(drill, batch)
            bystanders = [each for each in platform.workloads if all(each.id != one.workload.id for one in allowed)]
            with safeguards.watching_bystanders(platform, bystanders, self.most_error_percent) as check:
                self._attempt(drill, Attempt(platform, recorder, allowed, check))

    def _still_allowed(self, drill: Drill, targets: Sequence[Target]) -> list[Target]:
        """Labels, volumes and PDBs may have changed since the plan was made."""
        survey = _survey(self.platform, self.survey.consent, [each.workload for each in targets])
        allowed = []
        for target in targets:
            if reason := reason_to_spare(drill, survey, target.workload):
                _record_spared(self.platform, drill, target.workload, reason)
            else:
                allowed.append(target)
        return allowed

    def _attempt(self, drill: Drill, attempt: Attempt) -> None:
        if workloads := attempt.workloads:
            self.platform.say(f"{attempt.recorder.part}: {counted(len(workloads), 'workload')}")
            with self.clients.watching(attempt.recorder, drill.option, drill.facts, workloads) as watch:
                recovered = self._disturb_and_restore(drill, attempt, watch)
                watch.await_programs(self.running, {each.id for each in workloads} - recovered)
            if not self.platform.cluster.shared:
                self._take_back([each for each in workloads if each.id in attempt.undos.keys() - recovered])

    def _take_back(self, rolled_back: Sequence[Workload]) -> None:
        """A rollout that was stuck has left its old pods running, so the later drills can still try them."""
        view = self.platform.view

        def is_as_before(workload: Workload) -> bool:
            return view.is_complete(workload) and len(view.pods(workload)) == view.wanted(workload)

        serving = list(filter(view.is_complete, rolled_back))
        poll(lambda: all(map(is_as_before, serving)), self.platform.recorder.clock, deadline_s=_ROLLED_BACK_S)
        self.running += filter(is_as_before, serving)

    def _disturb_and_restore(self, drill: Drill, attempt: Attempt, watch: Watch) -> set[ObjectId]:
        """Returns the workloads that have recovered."""
        platform, recorder, workloads, recovered = self.platform, attempt.recorder, attempt.workloads, set[ObjectId]()
        try:
            if drill.prepare:  # for the programs, that is where the fault begins
                poll(watch.requests.has_baseline, recorder.clock, deadline_s=_ANSWERED_S)
                watch.fault_begins()
                drill.prepare(attempt)
            recovery, causes = self._disturb(drill, attempt, watch)
            for workload in workloads:
                recovery.record(recorder, drill, workload, causes.get(workload.id))
            recovered = {each.id for each in workloads if each.id not in causes}
            self.running = [each for each in self.running if each.id not in causes and not stays_gone(platform, each)]
            with platform.cluster.cleaning_up():  # a stop would make the servers look unreadable
                self.ledgers.take_inventories(
                    recorder, [each.id for each in workloads if drill.writes_per_s and platform.view.ready_pods(each)]
                )
        finally:
            with platform.cluster.cleaning_up():
                drill.restore(attempt, recovered)
        return recovered

    def _disturb(self, drill: Drill, attempt: Attempt, watch: Watch) -> tuple[Recovery, dict[ObjectId, Cause]]:
        platform, recorder, workloads = self.platform, attempt.recorder, attempt.workloads
        with ExitStack() as load:
            answers = {each.id: self._load(load, drill, recorder, each) for each in workloads}
            load.callback(stop_all, answers)

            def has_baseline() -> bool:
                platform.cluster.require_leave()
                return all(len(one.confirmed_sent_s) >= _BEFORE for each in answers.values() for one in each)

            poll(has_baseline, recorder.clock, deadline_s=_BASELINE_S)
            poll(watch.requests.has_baseline, recorder.clock, deadline_s=_ANSWERED_S)
            attempt.check()
            for workload in workloads:
                platform.cluster.permit(effect_on(drill, self.survey, workload), workload.namespace)
            if watch.fault_s is None:
                watch.fault_begins()
            recovery = Recovery(platform, drill.inject(attempt), answers)
            watch.hit = [known for known, hit in recovery.hits.items() if not hit.refusal]
            causes = {known: hit.gave_up for known, hit in recovery.hits.items() if hit.gave_up}
            awaited = [each for each in workloads if each.id not in causes]
            causes |= platform.wait_for(awaited, recovery.is_done, drill.name, attempt.check)
            platform.cluster.require_leave()
            if blind := next((one.failure for each in answers.values() for one in each[:1] if one.failure), ""):
                raise RigError(f"Stopped: sim's own measurements have failed. {blind}")
        return recovery, causes

    def _load(self, load: ExitStack, drill: Drill, recorder: Recorder, workload: Workload) -> list[Progress]:
        """A ledger's own connection shows whether its server answers; bare connections would only fill its log."""
        platform, server = self.platform, self.ledgers.usable.get(workload.id)
        port = None if server else answering_port(platform, workload)
        running = [load.enter_context(sampling(platform, recorder, workload, port))]
        if server is not None and drill.writes_per_s:
            name = self.ledgers.name(server, recorder.part)
            entries = Entries(ledger_ops.WRITE, str(workload.id), name, drill.writes_per_s)
            running.append(load.enter_context(writing(recorder, entries, lambda: open_ledger(platform, server, name))))
        return running
