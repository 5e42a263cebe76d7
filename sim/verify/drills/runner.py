"""Runs a turn of a drill while ledgers are written and Services get requests."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace

from sim.cluster.shared.consent import Consent
from sim.errors import RigError
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.stacks.effects import Effect
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.support.wording import counted, listed
from sim.verify.checks.survives.attempts import drill_observations
from sim.verify.checks.survives.data.durability import lost_with_its_pod
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.recorder import FAULT_BEGINS, Recorder
from sim.verify.drills.drill import Attempt, Drill, DrillTarget
from sim.verify.drills.exemptions import effect_on, needs_evidence, reason_to_skip
from sim.verify.drills.learned import Learned
from sim.verify.drills.ledgers import Ledgers
from sim.verify.drills.loads import under_load
from sim.verify.drills.recovery import DrillRecovery, stays_gone
from sim.verify.drills.restart_limit import RestartLimit
from sim.verify.drills.restoration import Restoration
from sim.verify.drills.survey import Survey, read_pdbs
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import Reason
from sim.verify.events.drills import DroppedOut, Spared, TurnLeftOut
from sim.verify.observers import safeguards
from sim.verify.observers.clients import Clients, Watch
from sim.verify.observers.journeys.observer import Journeys
from sim.verify.observers.servers.persistence import ask_servers
from sim.verify.options import LiveOptions
from sim.verify.report.time_spent import RunPhase

_ROLLBACK_TIMEOUT_S = 45.0
_PDB_STATUS_TIMEOUT_S = 15.0
"""A PDB's status follows its pods with a delay."""


def take_survey(platform: Deployed, consent: Consent | None, workloads: Sequence[Workload]) -> Survey:
    """The cluster as it is now, with the PDBs of these workloads once their status has caught up."""

    def read() -> Survey:
        pdbs = read_pdbs(platform.cluster.api, {workload.namespace for workload in workloads})
        return Survey(
            view=platform.view,
            inventory=platform.inventory,
            servers=platform.real_servers(),
            pdbs=pdbs,
            consent=consent,
        )

    def has_caught_up(survey: Survey) -> bool:
        pdbs = (pdb for workload in workloads for pdb in survey.pdbs_of(workload))
        behind = [pdb.name for pdb in pdbs if not (pdb.disruptions_allowed or pdb.never_allows)]
        if behind:
            platform.say(f"waiting for the status of the PDB {listed(behind)}")
        return not behind

    return poll(read, platform.recorder.clock, deadline_s=_PDB_STATUS_TIMEOUT_S, satisfied=has_caught_up, poll_s=1.0)


def with_answers(platform: Deployed, survey: Survey, workloads: Sequence[Workload]) -> Survey:
    """The survey with what the servers among these workloads now say about their data."""
    to_ask = [workload for workload in workloads if needs_evidence(survey, workload)]
    if to_ask:
        platform.say(f"asking {counted(len(to_ask), 'server')} whether the data would survive")
    return replace(survey, answers=ask_servers(platform, to_ask))


def record_skipped(platform: Deployed, drill: Drill, workload: Workload, reason: Reason) -> None:
    platform.recorder.of(ops.SURVIVES).record(
        Spared(
            target=str(workload.id),
            outcome=Outcome.OK,
            reason=replace(reason, evidence=""),
            evidence=reason.evidence,
            drill=drill.name,
            facts=drill.facts,
            wanted=platform.view.wanted(workload),
        )
    )


def record_left_out(
    platform: Deployed, drill: Drill, targets: Sequence[DrillTarget], *, is_for_time: bool = False
) -> None:
    for target in targets:
        left = TurnLeftOut(
            target=str(target.workload.id), outcome=Outcome.OK, option=drill.option, is_for_time=is_for_time
        )
        platform.recorder.of(ops.SURVIVES).record(left)


class UnsteadyError(RigError):
    """An attempt has ended before its fault, since its copy had no steady state."""


@dataclass(slots=True, kw_only=True)
class DrillRunner:
    """Hits only what the plan names, and less where a workload has failed or changed since."""

    platform: Deployed
    survey: Survey
    ledgers: Ledgers
    clients: Clients
    running: list[Workload]
    """Those that are still drilled. One that does not recover drops out."""
    restarts: RestartLimit
    options: LiveOptions
    journeys: Journeys
    learned: Learned = field(default_factory=Learned)
    restoration: Restoration | None = None
    """None where the workloads cannot be installed anew, or that has been in vain."""
    _has_drilled: bool = False
    _may_start_over: bool = True
    """False from a restoration until a steady state has been seen: another would help no more."""

    @property
    def _needs_safeguards(self) -> bool:
        return not self.platform.cluster.capabilities.may_change_workloads

    def damage(self) -> str:
        """Says what a restoration would fix; empty if nothing is broken, or none is possible."""
        if self.restoration is None:
            return ""
        lasting = (workload for workload in self.restoration.platform.workloads if not workload.runs_to_completion)
        gone = [workload for workload in lasting if workload not in self.running]
        down = [workload.name for workload in gone if not self.platform.view.is_complete(workload)]
        return f"{listed(down)} stayed down" if down else self.clients.why_unsteady()

    def restore(self, why: str) -> None:
        """Installs the workloads anew, if that is possible. Raises SimError, and is then never tried again."""
        restoration, self.restoration = self.restoration, None
        if restoration is None:
            return
        self.settle_writes()
        self.platform.stopwatch.begin(RunPhase.STARTING, "the workloads anew")
        self.platform.say(f"installing the workloads anew: {why}")
        self.ledgers.restorations.update(restoration.platform.provided.keys())
        self.running = [workload for workload in restoration.platform.workloads if not workload.runs_to_completion]
        with self.clients.restoring():
            restoration.reinstall()
        self.restoration, self._has_drilled, self._may_start_over = restoration, False, False

    def settle_writes(self, before: Sequence[Workload] | None = None) -> None:
        """Gives the writes that a count has not waited for the rest of their time.

        ``before``: only those that a fault of these workloads could remove from their store.
        """
        self.journeys.settle(self.platform.recorder.of(ops.SURVIVES), before)

    def worth_drilling(self, drill: Drill, targets: Sequence[DrillTarget]) -> list[DrillTarget]:
        """The targets without those on which, by what is known now, the drill would show nothing."""
        if drill.narrow is None or self.options.drills or self.options.turns is not None:
            return list(targets)
        kept = drill.narrow(self.learned, self.clients.routes.all, targets)
        kept_ids = {target.workload.id for target in kept}
        record_left_out(self.platform, drill, [each for each in targets if each.workload.id not in kept_ids])
        return kept

    def running_targets(self, targets: Sequence[DrillTarget]) -> list[DrillTarget]:
        """Returns the targets that still run, with this copy's workloads: each copy generates its own passwords."""
        own = {workload.id: workload for workload in self.running}
        return [replace(target, workload=own[target.workload.id]) for target in targets if target.workload.id in own]

    def still_wanted(
        self, drill: Drill, targets: Sequence[DrillTarget], *, lost_elsewhere: Collection[str]
    ) -> list[DrillTarget]:
        """The targets that still run and have not lost their data, here or on another copy.

        Replacing a pod that has lost its data would show nothing new. In the user's cluster it might lose more.
        """
        lost: set[str] = set()
        if drill.facts.replaces_pod or self._needs_safeguards:
            lost = self.lost_with_its_pod().union(lost_elsewhere)
        return [
            target
            for target in self.running_targets(targets)
            if str(target.workload.id) not in lost or self._is_disposable(target.workload)
        ]

    def lost_with_its_pod(self) -> set[str]:
        return lost_with_its_pod(drill_observations(self.platform.recorder.history), self.platform.inventory)

    def forget_failures_of(self, subject: str) -> None:
        """Gives that application its full time to reconnect again."""
        self.clients.reconnecting.stuck -= {workload.id for workload in self.running if str(workload.id) == subject}

    def _is_disposable(self, workload: Workload) -> bool:
        """Whether ``--disposable`` names its namespace."""
        return self._needs_safeguards and self.survey.allows(Effect.CHANGES_USER_DATA, workload)

    def wait_until_ready(self, when: str) -> None:
        """Waits until the clients of a server that was disrupted are ready again. Those that are not drop out."""
        platform = self.platform
        platform.stopwatch.begin(RunPhase.RECOVERY, when)
        causes = platform.wait_for(self.running, platform.view.is_complete, when, goal="to be ready again")
        for workload in self.running:
            if workload.id in causes:
                cause = platform.describe_failure(workload, causes[workload.id])
                platform.recorder.of(ops.SURVIVES).record(
                    DroppedOut(target=str(workload.id), outcome=Outcome.FAILED, cause=cause)
                )
        self.running = [workload for workload in self.running if workload.id not in causes]

    def drill(self, drill: Drill, targets: Sequence[DrillTarget], part: str) -> None:
        """Makes one attempt of the drill, which writes to that part of the history. Raises UnsteadyError."""
        recorder = self.platform.recorder.of(part)
        if not drill.fills_gaps:
            self.settle_writes(before=[target.workload for target in targets])
        if self._needs_safeguards:
            self._drill_in_batches(drill, targets, recorder)
        else:
            attempt = Attempt(
                self.platform,
                recorder,
                targets,
                check=lambda: None,
                routes=self.clients.routes.all,
                takes_shortcuts=self.survey.own_nodes and not self.options.complete,
                journeys=self.journeys.working,
                objectives=self.options.objectives,
                learned=self.learned,
                fault_duration_s=self.options.fault_duration_s,
            )
            self._attempt(drill, attempt)

    def _drill_in_batches(self, drill: Drill, targets: Sequence[DrillTarget], recorder: Recorder) -> None:
        """Hits a few targets at a time, only while all is healthy, and stops if the other workloads suffer."""
        platform = self.platform
        batches = safeguards.split_into_batches(
            targets, len(platform.workloads), lambda target: self.survey.pdbs_of(target.workload)
        )
        for batch in batches:
            safeguards.require_health(platform)
            allowed = self._still_allowed(drill, batch)
            hit = {target.workload.id for target in allowed}
            bystanders = [workload for workload in platform.workloads if workload.id not in hit]
            with safeguards.watching_bystanders(platform, bystanders, self.options.most_error_percent) as check:
                self._attempt(drill, Attempt(platform, recorder, allowed, check))

    def _still_allowed(self, drill: Drill, targets: Sequence[DrillTarget]) -> list[DrillTarget]:
        """The targets that the drill need not skip: labels, settings and PDBs may have changed since the plan."""
        workloads = [target.workload for target in targets]
        survey = with_answers(self.platform, take_survey(self.platform, self.survey.consent, workloads), workloads)
        allowed = []
        for target in targets:
            if reason := reason_to_skip(drill, survey, target.workload):
                record_skipped(self.platform, drill, target.workload, reason)
            else:
                allowed.append(target)
        return allowed

    def _attempt(self, drill: Drill, attempt: Attempt) -> None:
        workloads = attempt.workloads
        if not workloads:
            return
        self.platform.say(f"{attempt.recorder.part}: {counted(len(workloads), 'workload')}")
        with ExitStack() as nodes:
            attempt.begin(RunPhase.QUEUED)
            nodes.enter_context(self.platform.nodes.used(drill.node_use(attempt), attempt.recorder.clock))
            attempt.begin(RunPhase.BASELINE)
            with (
                self.clients.watching(attempt.recorder, drill.option, drill.facts, workloads) as watch,
                attempt.until_judged,
            ):
                with watch.disturbing():
                    recovered = self._disturb_and_restore(drill, attempt, watch)
                nodes.close()  # an application that does not reconnect must not keep other groups waiting
                attempt.begin(RunPhase.RECOVERY)
                watch.await_programs(self.running, {workload.id for workload in workloads} - recovered)
        self._has_drilled = True
        if not self._needs_safeguards:
            rolled_back = attempt.undos.keys() - recovered
            self._readmit([workload for workload in workloads if workload.id in rolled_back])

    def _readmit(self, rolled_back: Sequence[Workload]) -> None:
        """Lets the later drills try these again: a rollout that was stuck has left its old pods running."""
        view = self.platform.view

        def is_as_before(workload: Workload) -> bool:
            return view.is_complete(workload) and len(view.pods(workload)) == view.wanted(workload)

        serving = list(filter(view.is_complete, rolled_back))
        poll(lambda: all(map(is_as_before, serving)), self.platform.recorder.clock, deadline_s=_ROLLBACK_TIMEOUT_S)
        self.running += filter(is_as_before, serving)

    def _disturb_and_restore(self, drill: Drill, attempt: Attempt, watch: Watch) -> set[ObjectId]:
        """Injects the fault, records its effect, and undoes it on every way out. Returns those that have recovered."""
        platform, recorder = self.platform, attempt.recorder
        recovered: set[ObjectId] = set()
        try:
            with ExitStack() as cores:
                if drill.prepare:  # for the applications, that is where the fault begins
                    watch.await_baseline()
                    self._begin_fault(drill, attempt, watch, cores)
                    attempt.begin(RunPhase.STARTING)
                    drill.prepare(attempt)
                    attempt.begin(RunPhase.BASELINE)
                recovery, causes = self._disturb(drill, attempt, watch, cores)
            for workload in attempt.workloads:
                recovery.record(recorder, drill, workload, causes.get(workload.id))
            recovered = {workload.id for workload in attempt.workloads if workload.id not in causes}
            self.running = [
                workload
                for workload in self.running
                if workload.id not in causes and not stays_gone(platform, workload)
            ]
            self._read_ledgers(drill, attempt)
        finally:
            with platform.cluster.cleaning_up():
                drill.restore(attempt, recovered)
        return recovered

    def _read_ledgers(self, drill: Drill, attempt: Attempt) -> None:
        platform = self.platform
        attempt.begin(RunPhase.CHECKING)
        written = attempt.workloads if drill.writes_per_s else []
        with platform.cluster.cleaning_up():  # a stop would make the servers look unreadable
            readable = [workload.id for workload in written if platform.view.ready_pods(workload)]
            self.ledgers.take_inventories(attempt.recorder, readable)

    def _disturb(
        self, drill: Drill, attempt: Attempt, watch: Watch, cores: ExitStack
    ) -> tuple[DrillRecovery, dict[ObjectId, NotReadyCause]]:
        """Injects the fault under load, and waits. Returns the recovery, and why some workloads have not recovered."""
        platform, workloads = self.platform, attempt.workloads
        with under_load(drill, attempt, self.ledgers) as loads:
            loads.await_baseline(follows_a_recovery=self._has_drilled and attempt.takes_shortcuts)
            watch.await_baseline()
            attempt.check()
            for workload in workloads:
                platform.cluster.permit(effect_on(drill, self.survey, workload), workload.namespace)
            if watch.fault_s is None:
                self._begin_fault(drill, attempt, watch, cores)
                attempt.check()  # a journey's backlog takes seconds to build
            self._require_steady_state(loads.why_unsteady() or self.clients.why_unsteady())
            attempt.begin(RunPhase.FAULT)
            recovery = DrillRecovery(platform, drill.inject(replace(attempt, watch=watch)), loads.by_workload)
            watch.hit = [workload_id for workload_id, hit in recovery.hits.items() if not hit.refusal]
            attempt.begin(RunPhase.RECOVERY)
            causes = self._wait_for_recovery(drill, attempt, recovery)
            platform.cluster.raise_if_stopped()
            loads.require_measurements()
        return recovery, causes

    def _require_steady_state(self, why_unsteady: str) -> None:
        if not why_unsteady:
            self._may_start_over = True
        elif self.restoration and self._may_start_over:
            raise UnsteadyError(why_unsteady)

    def _begin_fault(self, drill: Drill, attempt: Attempt, watch: Watch, cores: ExitStack) -> None:
        """Takes the turn's share of the cores, which lasts until its recovery.

        A power loss must not queue again after its preparation: its test writes would keep the cores busy meanwhile.
        """
        if drill.restarts_targets:
            attempt.begin(RunPhase.QUEUED)
            cores.enter_context(self.restarts.admitted())
        attempt.begin(RunPhase.FAULT)
        watch.fault_begins()
        for workload in attempt.workloads:
            attempt.recorder.announce(FAULT_BEGINS, str(workload.id))

    def _wait_for_recovery(
        self, drill: Drill, attempt: Attempt, recovery: DrillRecovery
    ) -> dict[ObjectId, NotReadyCause]:
        """Returns the causes of the workloads that do not recover."""
        causes = {workload_id: hit.gave_up for workload_id, hit in recovery.hits.items() if hit.gave_up}
        awaited = [workload for workload in attempt.workloads if workload.id not in causes]
        return causes | self.platform.wait_for(awaited, recovery.is_done, drill.name, attempt.check, goal="to recover")
