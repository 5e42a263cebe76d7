"""The course of the drill. It writes to the new side's history: its findings are the change's."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from functools import partial

from sim.checks import operations as ledger_ops
from sim.cluster.inspection.health import holds_updates_back
from sim.cluster.resources import Object
from sim.history import Outcome, only
from sim.load.writing import Entries, writing
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.successors import Succession
from sim.result import Step
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.recorder import outcome_of
from sim.verify.context import Verification
from sim.verify.deployment.adaptations import adapt
from sim.verify.deployment.deploy import deployed
from sim.verify.deployment.image_supply import supply_for
from sim.verify.deployment.operators.adapting import adapt_to_operators
from sim.verify.deployment.operators.preparation import install_operators
from sim.verify.drills.faults.upgrade import DRILL
from sim.verify.events import operations as ops
from sim.verify.events.clients import RouteTried
from sim.verify.events.upgrade import UpgradeBegan, Upgraded
from sim.verify.observers.http.http_requests import Routes, find_routes, requesting
from sim.verify.observers.journeys.observer import Journeys, tried_journeys
from sim.verify.observers.last_look import take_last_look
from sim.verify.observers.turn_observer import Disturbance, record_disturbance
from sim.verify.upgrade import data, files, services
from sim.verify.upgrade.downtime import Downtime
from sim.verify.upgrade.missing_keys import find_missing_key
from sim.verify.upgrade.release import mark_hidden_changes, runs_own_build_of_a_new_image
from sim.verify.upgrade.servers import UpgradedServers, touched_servers
from sim.verify.upgrade.transition import Transition
from sim.verify.upgrade.update import Update

_WRITES_PER_S = 5.0
_MIN_BASELINE_WRITES = 15
_BASELINE_TIMEOUT_S = 60.0
_ENDPOINTS_TIMEOUT_S = 15.0


def upgrade_over_old_data(
    old: Verification, new: Verification, released: Inventory, *, is_proof: bool, when_fresh: Sequence[RouteTried] = ()
) -> None:
    """Applies the new side on the old side's cluster, after its steps, and records what happens.

    ``released``: the new side, see :func:`.release.as_released`. ``is_proof``: see :class:`.sides.Upgrade`.
    ``when_fresh``: how the new side has answered on an empty cluster.
    """
    fresh = new.once(deployed)
    # A copy forgets the roles and queue types that the other drills have read, which the new side need not share.
    before = replace(old.once(deployed))
    recorder = fresh.recorder.of(ops.UPGRADE)
    adapted = adapt(released, supply_for(new, before.cluster, released))
    if before.cluster.capabilities.controls_nodes:
        installed = install_operators(new, before.cluster.api)
        adapt_to_operators(adapted, released, installed.running, new.options.images)
    mark_hidden_changes(old.inventory, released, adapted.objects, always_reload=is_proof)
    inventory = released.with_objects(_operators_secrets(before, (old.inventory, released)))
    inventory = inventory.with_created(fresh.inventory.created).with_observed(fresh.inventory.observed)
    adapted.provided |= {each.id: dict(fresh.provided[each.id]) for each in fresh.workloads if each.created_for}
    after = replace(before, inventory=inventory, provided=adapted.provided, say=new.say, recorder=recorder)
    fresh_start = fresh.recorder.observations(ops.STARTS)
    rejected = {rejection.target for rejection in only(fresh_start, ops.APPLY)}
    not_started = {start.target for start in only(fresh_start, ops.START) if start.outcome is not Outcome.OK}
    update = Update(
        old=before,
        new=after,
        old_objects=before.applied,
        new_objects=adapted.objects,
        left_out=rejected,
        tries_server_side_apply=is_proof,
        recorder=recorder,
    )
    transition = Transition(before, after, update, recorder)
    servers = UpgradedServers(transition, writes_to_every_server=is_proof)
    drill = _UpgradeDrill(old, new, transition, servers, never_start=not_started | rejected, when_fresh=when_fresh)
    drill.run(touched_servers(old.inventory, released))


def _operators_secrets(platform: Deployed, sides: Sequence[Inventory]) -> list[Object]:
    """The Secrets that neither side's manifests have. Operators have made them, and they stay as they are."""
    written = {(secret_id.created_in, secret_id.name) for side in sides for secret_id, _ in side.of("Secret")}
    return [
        dict(secret)
        for secret_id, secret in platform.inventory.of("Secret")
        if (secret_id.created_in, secret_id.name) not in written
    ]


@dataclass(slots=True)
class _UpgradeDrill:
    """One run of the drill on the old side's cluster. ``never_start``: what fails on an empty cluster, too."""

    old: Verification
    new: Verification
    transition: Transition
    servers: UpgradedServers
    never_start: Collection[str]
    when_fresh: Sequence[RouteTried] = ()

    def run(self, touched: Collection[ObjectId]) -> None:
        """Writes to the old version, upgrades it under load, and then tries the new one's logins, data and answers."""
        transition = self.transition
        awaited = self._note_old_version()
        transition.after.say("upgrade: writing to the old version")
        servers = self.servers.prepare(touched)
        with tried_journeys(
            transition.before,
            transition.recorder,
            self.new.options.journeys,
            self.new.options.consent,
        ) as journeys:
            routes = find_routes(transition.before, transition.recorder, self.old.options)
            old_files = files.note_files(transition.before, transition.after)
            ready = self._upgrade_under_load(awaited, servers, routes, journeys)
            with self._watching_symptoms(ready):
                transition.after.say("upgrade: logging in, and reading the data")
                self.servers.check(servers, {workload.id for workload in ready})
                long_running = [workload for workload in ready if not workload.runs_to_completion]
                services.await_answers(transition.after, transition.recorder, routes.all, long_running, self.when_fresh)
                files.record_files(transition.after, transition.recorder, old_files, ready)
                self._count_journeys(journeys, {workload.id for workload in awaited if workload not in ready})

    @contextmanager
    def _watching_symptoms(self, ready: Sequence[Workload]) -> Iterator[None]:
        """Watches the new version from the end of its rollout: it may be Ready before it has met the old data."""
        after = self.transition.after
        recorder = self.transition.recorder
        after.started_s = recorder.clock.now_s()
        record_disturbance(
            after, after.started_s, [workload.id for workload in after.workloads], is_routine=True, part=ops.UPGRADE
        )
        with after.symptoms.in_background():
            yield
            down = [str(workload.id) for workload in after.workloads if workload not in ready]
            take_last_look(after, recorder, Routes(), Step.SURVIVES, given_up=down)

    def _count_journeys(self, journeys: Journeys, down: Collection[ObjectId]) -> None:
        """Counts their writes in the new version. A Job that has run again may have changed data too."""
        transition = self.transition
        hit = [
            workload
            for workload in transition.after.workloads
            if transition.is_replaced(workload) or transition.update.changes(workload.id)
        ]
        journeys.move_to(transition.after)
        journeys.after_fault(Disturbance(transition.recorder, DRILL.facts, hit), down)

    def _note_old_version(self) -> list[Workload]:
        """Notes the pods that run now, and returns the new side's workloads that are expected to become Ready."""
        before = self.transition.before
        ran = {workload.id for workload in before.workloads if before.view.is_complete(workload)}
        self.transition.note_old_pods()
        return [workload for workload in self.transition.after.workloads if self._is_awaited(workload, ran)]

    def _upgrade_under_load(
        self, awaited: Sequence[Workload], servers: Sequence[Succession], routes: Routes, journeys: Journeys
    ) -> list[Workload]:
        """Applies the new version amid writes and requests, and records the rollouts. Returns the Ready workloads."""
        clock = self.transition.recorder.clock
        turn = Disturbance(self.transition.recorder, DRILL.facts, awaited)
        with journeys.during(turn), self._load(servers, routes) as gaps:
            journeys.before_fault(turn)
            began_s = clock.now_s()
            self.transition.recorder.record(UpgradeBegan(target="", outcome=Outcome.OK))
            causes = self._apply(awaited)
            poll(lambda: all(gap.since_s is None for gap in gaps), clock, deadline_s=_ENDPOINTS_TIMEOUT_S)
        self.transition.read_secrets()
        applied = [workload for workload in awaited if workload.id not in self.transition.update.stuck]
        ready = [workload for workload in applied if workload.id not in causes]
        for workload in applied:
            self._record_rollout(workload, causes.get(workload.id))
        Downtime(self.transition).record(gaps, {workload.id for workload in ready}, began_s)
        return ready

    @contextmanager
    def _load(self, servers: Sequence[Succession], routes: Routes) -> Iterator[Sequence[services.Gap]]:
        """Writes, requests and watches the endpoints in the background. Yields the gaps once there is a baseline."""
        transition = self.transition
        with ExitStack() as stack:
            writers = []
            for succession in servers:
                if succession.new.workload.id in self.servers.with_test_writes:
                    open_store = partial(data.open_across_upgrade, transition.before, transition.after, succession)
                    writers.append(stack.enter_context(writing(transition.recorder, _entries(succession), open_store)))
            requests = stack.enter_context(requesting(transition.before, transition.recorder, routes))
            gaps = stack.enter_context(services.watching_endpoints(transition.before, transition.after.inventory))
            for writer in writers:  # all are told before the first is waited for
                stack.callback(writer.stop.set)

            def has_baseline() -> bool:
                have_written = (len(writer.confirmed_sent_s) >= _MIN_BASELINE_WRITES for writer in writers)
                return requests.has_baseline() and all(have_written)

            poll(has_baseline, transition.recorder.clock, deadline_s=_BASELINE_TIMEOUT_S)
            yield gaps

    def _is_awaited(self, workload: Workload, ran: Collection[ObjectId]) -> bool:
        """Whether it should become Ready. Records a changed workload whose old version was not running."""
        transition = self.transition
        runs_again = workload.runs_to_completion and transition.update.changes(workload.id)
        existed = any(earlier.id == workload.id for earlier in transition.before.workloads)
        is_broken = existed and workload.id not in ran and not runs_again
        if is_broken and transition.update.changes(workload.id):
            transition.recorder.record(
                Upgraded(
                    target=str(workload.id),
                    outcome=Outcome.INDETERMINATE,
                    fidelity=transition.after.fidelity(workload),
                    not_shown="its old version was not running",
                )
            )
        return not is_broken and str(workload.id) not in self.never_start

    def _apply(self, awaited: Sequence[Workload]) -> dict[ObjectId, NotReadyCause]:
        """Applies the new version, and returns why each workload that is not rolled out is not.

        It waits twice: a client may be Ready with its new pods before its server has stopped.
        """
        after = self.transition.after
        update = self.transition.update
        after.say("upgrade: applying the new version")
        update.apply()
        applied = [workload for workload in awaited if workload.id not in update.stuck]
        causes = after.wait_for(applied, update.is_done, "upgrade", goal="to be rolled out")
        update.prune()
        return causes | after.wait_for(
            # A Job that has completed may have deleted itself by now.
            [workload for workload in applied if workload.id not in causes and not workload.runs_to_completion],
            update.is_done,
            "upgrade",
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
                missing=find_missing_key(after.cluster.api, workload, self.new.inventory) if cause else None,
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


def _entries(succession: Succession) -> Entries:
    return Entries(ledger_ops.WRITE, str(succession.new.workload.id), data.LEDGER, _WRITES_PER_S)
