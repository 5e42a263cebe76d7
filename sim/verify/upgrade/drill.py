"""The course of an upgrade or a rollback: the other version is applied under load, and then tried."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial

from sim.checks import operations as ledger_ops
from sim.cluster.inspection.health import holds_updates_back
from sim.history import Outcome
from sim.load.writing import Entries, writing
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.successors import Succession
from sim.result import Step
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.support.wording import Milestone, labelled
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.recorder import outcome_of
from sim.verify.events import operations as ops
from sim.verify.events.clients import RouteTried
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.events.upgrade import UpgradeBegan, Upgraded
from sim.verify.observers.http.http_requests import Routes, requesting
from sim.verify.observers.journeys.observer import Journeys
from sim.verify.observers.last_look import take_last_look
from sim.verify.observers.turn_logs import TurnLogs
from sim.verify.observers.turn_observer import Disturbance, record_disturbance
from sim.verify.upgrade import data, files, services
from sim.verify.upgrade.downtime import Downtime
from sim.verify.upgrade.missing_keys import find_missing_key
from sim.verify.upgrade.release import runs_own_build_of_a_new_image
from sim.verify.upgrade.servers import UpgradedServers
from sim.verify.upgrade.side_effects import lasting_uids, record_side_effects, recreated_since
from sim.verify.upgrade.transition import Transition

_WRITES_PER_S = 5.0
_MIN_BASELINE_WRITES = 15
_BASELINE_TIMEOUT_S = 60.0
_ENDPOINTS_TIMEOUT_S = 15.0


@dataclass(slots=True)
class TransitionDrill:
    """``routes`` and ``journeys`` have worked on the old version. ``never_start``: what fails when fresh, too.

    ``written``: the new version as an installation would apply it.
    """

    transition: Transition
    facts: DrillFacts
    servers: UpgradedServers
    _: KW_ONLY
    journeys: Journeys
    routes: Routes
    written: Inventory
    never_start: Collection[str]
    when_fresh: Sequence[RouteTried] = ()

    def run(self, touched: Collection[ObjectId], *, compares: bool = False) -> None:
        """Writes to the version that runs, replaces it under load, and then tries the other's logins, data and answers.

        ``touched``: the servers that the change reaches. ``compares``: also records its side effects.
        """
        transition = self.transition
        transition.note_old_pods()
        servers = self.servers.prepare(touched)
        old_files = files.note_files(transition.before, transition.after)
        logs = TurnLogs(transition.after)
        logs.start()
        with ExitStack() as stack:
            stack.enter_context(logs.recording(transition.recorder, transition.after.workloads))
            awaited, ready = self._apply_under_load(servers, logs)
            stack.enter_context(self._watching_symptoms(ready))
            self._say("logging in, and reading the data")
            self.servers.check(servers, {workload.id for workload in ready})
            long_running = [workload for workload in ready if not workload.runs_to_completion]
            services.await_answers(
                transition.after, transition.recorder, self.routes.all, long_running, self.when_fresh
            )
            files.record_files(transition.after, transition.recorder, old_files, ready)
            if compares:
                record_side_effects(transition, ready, self.routes.all)
            self._count_journeys({workload.id for workload in awaited if workload not in ready})

    def _say(self, text: str) -> None:
        self.transition.after.say(labelled(self.transition.recorder.part, text))

    @contextmanager
    def _watching_symptoms(self, ready: Sequence[Workload]) -> Iterator[None]:
        """Watches the new version from the end of its rollout: it may be Ready before it has met the old data."""
        after = self.transition.after
        recorder = self.transition.recorder
        after.started_s = recorder.clock.now_s()
        record_disturbance(
            after, after.started_s, [workload.id for workload in after.workloads], is_routine=True, part=recorder.part
        )
        with after.symptoms.in_background():
            yield
            down = [str(workload.id) for workload in after.workloads if workload not in ready]
            has_new_pods = any(map(self.transition.is_replaced, ready))
            take_last_look(after, recorder, Routes(), Step.SURVIVES, given_up=down, is_brief=not has_new_pods)

    def _count_journeys(self, down: Collection[ObjectId]) -> None:
        """Counts their writes in the new version. A Job that has run again may have changed data too."""
        transition = self.transition
        hit = [
            workload
            for workload in transition.after.workloads
            if transition.is_replaced(workload) or transition.update.changes(workload.id)
        ]
        self.journeys.move_to(transition.after)
        self.journeys.after_fault(Disturbance(transition.recorder, self.facts, hit), down)

    def _apply_under_load(self, servers: Sequence[Succession], logs: TurnLogs) -> tuple[list[Workload], list[Workload]]:
        """Applies the version amid writes and requests, and records the rollouts.

        Returns the workloads that were expected to become Ready, and those of them that have.
        """
        transition, journeys = self.transition, self.journeys
        clock = transition.recorder.clock
        turn = Disturbance(transition.recorder, self.facts, self._awaited())
        uids = lasting_uids(transition.before)
        with journeys.during(turn), self._load(servers) as gaps:
            journeys.before_fault(turn)
            began_s = clock.now_s()
            logs.fault_begins()
            transition.recorder.record(UpgradeBegan(target="", outcome=Outcome.OK))
            self._say(Milestone("applying the other version"))
            transition.update.apply()
            awaited = self._awaited()  # Helm may have rendered other Jobs
            causes = self._await_rollouts(awaited)
            poll(lambda: all(gap.since_s is None for gap in gaps), clock, deadline_s=_ENDPOINTS_TIMEOUT_S)
        transition.recreated = recreated_since(transition, uids)
        self._record_broken()
        self.transition.read_secrets()
        applied = [workload for workload in awaited if workload.id not in self.transition.update.stuck]
        ready = [workload for workload in applied if workload.id not in causes]
        for workload in applied:
            self._record_rollout(workload, causes.get(workload.id))
        Downtime(self.transition).record(gaps, {workload.id for workload in ready}, began_s)
        return awaited, ready

    @contextmanager
    def _load(self, servers: Sequence[Succession]) -> Iterator[Sequence[services.Gap]]:
        """Writes, requests and watches the endpoints in the background. Yields the gaps once there is a baseline."""
        transition = self.transition
        routes = replace(self.routes, all=services.kept_routes(self.routes.all, transition.before.inventory))
        with ExitStack() as stack:
            writers = []
            for succession in servers:
                if succession.new.workload.id in self.servers.with_test_writes:
                    open_store = partial(data.open_across_upgrade, transition.before, transition.after, succession)
                    entries = _entries(succession, ledger=transition.recorder.part)
                    writers.append(stack.enter_context(writing(transition.recorder, entries, open_store)))
            requests = stack.enter_context(requesting(transition.before, transition.recorder, routes))
            gaps = stack.enter_context(services.watching_endpoints(transition.before, transition.after.inventory))
            for writer in writers:  # all are told before the first is waited for
                stack.callback(writer.stop.set)

            def has_baseline() -> bool:
                have_written = (len(writer.confirmed_sent_s) >= _MIN_BASELINE_WRITES for writer in writers)
                return requests.has_baseline() and all(have_written)

            poll(has_baseline, transition.recorder.clock, deadline_s=_BASELINE_TIMEOUT_S)
            yield gaps

    def _awaited(self) -> list[Workload]:
        """The workloads that should become Ready."""
        starting = (
            workload for workload in self.transition.after.workloads if str(workload.id) not in self.never_start
        )
        return [workload for workload in starting if not self._was_broken(workload)]

    def _was_broken(self, workload: Workload) -> bool:
        transition = self.transition
        runs_again = workload.runs_to_completion and transition.update.changes(workload.id)
        existed = any(earlier.id == workload.id for earlier in transition.before.workloads)
        # A rollback is for what the upgrade has broken.
        is_upgrade = transition.recorder.part == ops.UPGRADE
        return is_upgrade and existed and workload.id not in transition.ran and not runs_again

    def _record_broken(self) -> None:
        """Records each changed workload whose old version was not running."""
        transition = self.transition
        for workload in filter(self._was_broken, transition.after.workloads):
            if transition.update.changes(workload.id):
                transition.recorder.record(
                    Upgraded(
                        target=str(workload.id),
                        outcome=Outcome.INDETERMINATE,
                        fidelity=transition.after.fidelity(workload),
                        not_shown="its old version was not running",
                    )
                )

    def _await_rollouts(self, awaited: Sequence[Workload]) -> dict[ObjectId, NotReadyCause]:
        """Returns why each workload that is not rolled out is not.

        It waits twice: a client may be Ready with its new pods before its server has stopped.
        """
        after, update, doing = self.transition.after, self.transition.update, self.transition.recorder.part
        applied = [workload for workload in awaited if workload.id not in update.stuck]
        causes = after.wait_for(applied, update.is_done, doing, goal="to be rolled out")
        update.prune()
        return causes | after.wait_for(
            # A Job that has completed may have deleted itself by now.
            [workload for workload in applied if workload.id not in causes and not workload.runs_to_completion],
            update.is_done,
            doing,
            goal="to be rolled out",
        )

    def _record_rollout(self, workload: Workload, cause: NotReadyCause | None) -> None:
        after = self.transition.after
        replaced = self.transition.is_replaced(workload)
        if cause is None and not replaced and not self.transition.update.changes(workload.created_for or workload.id):
            return
        if cause is not None and after.view.is_complete(workload) and cause.reason == "NoPod":
            cause = NotReadyCause(
                "NotListening", "its pods are Ready, but it does not listen, or its rollout does not end"
            )
        self.transition.recorder.record(
            Upgraded(
                target=str(workload.id),
                outcome=outcome_of(cause is None),
                replaced=replaced,
                cause=after.describe_failure(workload, cause) if cause else None,
                missing=find_missing_key(after.cluster.api, workload, self.written) if cause else None,
                fidelity=after.fidelity(workload),
                not_shown=self._why_not_shown(workload),
            )
        )

    def _why_not_shown(self, workload: Workload) -> str:
        """Why it proves nothing that this workload runs."""
        if workload.created_for:
            return "sim does not follow an operator's rollout, or read its data back"
        live = self.transition.after.view.controller(workload)
        if live and holds_updates_back(live):
            return "its update strategy does not replace the old pods"
        earlier = next((old for old in self.transition.before.workloads if old.id == workload.id), workload)
        if runs_own_build_of_a_new_image(earlier, workload, self.transition.after.provided[workload.id]):
            return "its image changes, and sim ran a build of its own in place of the new one"
        return ""


def _entries(succession: Succession, ledger: str) -> Entries:
    return Entries(ledger_ops.WRITE, str(succession.new.workload.id), ledger, _WRITES_PER_S)
