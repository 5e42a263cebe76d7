"""The course of the drill. It writes to the new side's history: its findings are the change's."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass, field, replace
from functools import partial
from typing import TypeVar

from sim.actions.load.writing import Entries, writing
from sim.backends.kubernetes.health import holds_updates_back
from sim.backends.kubernetes.resources import Object, uid_of
from sim.checks import operations as ledger_ops
from sim.errors import SimError
from sim.history import History, Outcome, only
from sim.manifests.discover.dependencies import reachable
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.successors import Succession, successions
from sim.support.waiting import poll
from sim.topology.object_id import ObjectId
from sim.verdict import Fidelity
from sim.verify.checks.predicted.upgrade import data_move
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.existing_workloads import secrets_of
from sim.verify.cluster.not_ready import Cause
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.context import Verification
from sim.verify.deployment.adaptations import adapt
from sim.verify.deployment.deploy import deployed
from sim.verify.deployment.image_supply import supply_for
from sim.verify.drills.upgrade import DRILL
from sim.verify.events import operations as ops
from sim.verify.events.servers import Write
from sim.verify.observers.clients import needs_of
from sim.verify.observers.http_requests import Routes, find_routes, requesting
from sim.verify.observers.journeys.observer import Journeys, tried_journeys
from sim.verify.observers.ledgers import try_ledger, why_not_written
from sim.verify.observers.turn_observer import Disturbance
from sim.verify.upgrade import data, files, services
from sim.verify.upgrade.logins import accounts_in_use, accounts_of, try_accounts
from sim.verify.upgrade.missing_keys import find_missing_key
from sim.verify.upgrade.release import images_of, mark_hidden_changes
from sim.verify.upgrade.update import Update

_MAX_PARALLEL_TASKS = 16
_WRITES_PER_S = 5.0
_MIN_BASELINE_WRITES = 15
_BASELINE_TIMEOUT_S = 60.0
_ENDPOINTS_TIMEOUT_S = 15.0
_T = TypeVar("_T")


def try_logins_on_empty_volumes(old: Verification, new: Verification) -> None:
    """Tries the accounts of the changed servers on the new side's own cluster.

    An account that does not work there, either, is not the upgrade's fault.
    """
    platform = new.once(deployed)
    recorder = _recorder(new)
    touched = _touched_servers(old.inventory, new.inventory)

    def log_in(server: Server) -> None:
        _try_all_accounts(platform, recorder, server, subject=server.workload.id, phase=ops.ON_EMPTY_VOLUMES)

    _run_in_parallel(log_in, [server for server in _writable_servers(platform) if server.workload.id in touched])


def upgrade_over_old_data(old: Verification, new: Verification, released: Inventory, *, is_proof: bool) -> None:
    """Applies the new side on the old side's cluster, after its steps, and records what happens.

    ``released``: the new side, see :func:`.release.as_released`. ``is_proof``: see :class:`.sides.Upgrade`.
    """
    fresh = new.once(deployed)
    # A copy forgets the roles and queue types that the other drills have read, which the new side need not share.
    before = replace(old.once(deployed))
    new.state.secrets |= old.state.secrets
    recorder = _recorder(new)
    adapted = adapt(released, supply_for(new, before.cluster, released))
    mark_hidden_changes(old.inventory, released, adapted.objects, always_reload=is_proof)
    inventory = released.with_objects(_operators_secrets(before, (old.inventory, released)))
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
    drill = _UpgradeDrill(
        old=old,
        new=new,
        before=before,
        after=after,
        update=update,
        recorder=recorder,
        never_start=not_started | rejected,
        writes_to_every_server=is_proof,
    )
    drill.run(_touched_servers(old.inventory, released))


def _operators_secrets(platform: Deployed, sides: Sequence[Inventory]) -> list[Object]:
    """The Secrets that neither side's manifests have. Operators have made them, and they stay as they are."""
    written = {(secret_id.created_in, secret_id.name) for side in sides for secret_id, _ in side.of("Secret")}
    return [
        dict(secret)
        for secret_id, secret in platform.inventory.of("Secret")
        if (secret_id.created_in, secret_id.name) not in written
    ]


def _try_all_accounts(platform: Deployed, recorder: Recorder, server: Server, *, subject: ObjectId, phase: str) -> None:
    accounts = accounts_of(server, platform.inventory)
    tries = [(name, account, dict[str, object]()) for name, account in accounts.items()]
    try_accounts(platform, recorder, server, tries, subject=subject, phase=phase)


def _recorder(new: Verification) -> Recorder:
    return new.once(deployed).recorder.of(ops.UPGRADE)


def _run_in_parallel(work: Callable[[_T], object], items: Sequence[_T]) -> None:
    pool = ThreadPoolExecutor(_MAX_PARALLEL_TASKS, thread_name_prefix="upgrade")
    try:
        list(pool.map(work, items))
    finally:
        pool.shutdown(wait=False, cancel_futures=True)  # Ctrl-C waits for no server


def _writable_servers(platform: Deployed) -> list[Server]:
    """The running servers that sim can log in to and write to."""
    running = {workload.id for workload in platform.running()}
    servers = (server for server in platform.real_servers() if server.workload.id in running)
    return [server for server in servers if not why_not_written(platform, server)]


def _touched_servers(old: Inventory, new: Inventory) -> set[ObjectId]:
    """The servers that the change reaches, by their manifests or by a client's account."""

    def definition(server: Server, inventory: Inventory) -> object:
        accounts = {name: account.texts for name, account in accounts_of(server, inventory).items()}
        return inventory.objects[server.workload.id], server.workload.containers, accounts

    return {
        succession.new.workload.id
        for succession in successions(old, new)
        if definition(succession.old, old) != definition(succession.new, new)
    }


@dataclass(slots=True)
class _UpgradeDrill:
    """One run of the drill on the old side's cluster.

    ``never_start``: what fails on an empty cluster, too. ``old_pod_uids``: of the pods that ran before.
    ``with_test_writes``: the servers whose ledger has passed its control.
    """

    old: Verification
    new: Verification
    before: Deployed
    after: Deployed
    update: Update
    recorder: Recorder
    never_start: Collection[str]
    writes_to_every_server: bool
    """Also to one that loses its data with any pod."""
    old_pod_uids: set[str] = field(default_factory=set)
    with_test_writes: list[ObjectId] = field(default_factory=list)

    def run(self, touched: Collection[ObjectId]) -> None:
        """Writes to the old version, upgrades it under load, and then tries the new one's logins, data and answers."""
        awaited = self._note_old_version()
        self.after.say("upgrade: writing to the old version")
        servers = self._prepare_servers(touched)
        with tried_journeys(self.before, self.recorder, self.new.options.journeys, self.new.state.secrets) as journeys:
            routes = find_routes(self.before, self.recorder, self.old.options)
            old_files = files.note_files(self.before, self.after)
            ready = self._upgrade_under_load(awaited, servers, routes, journeys)
            self.after.say("upgrade: logging in, and reading the data")
            _run_in_parallel(self._check_server, self._as_they_run(servers, {workload.id for workload in ready}))
            long_running = [workload for workload in ready if not workload.runs_to_completion]
            services.await_answers(self.after, self.recorder, routes.all, long_running)
            files.record_files(self.after, self.recorder, old_files, ready)
            self._count_journeys(journeys, {workload.id for workload in awaited if workload not in ready})

    def _count_journeys(self, journeys: Journeys, down: Collection[ObjectId]) -> None:
        """Counts their writes in the new version. A Job that has run again may have changed data too."""
        hit = [
            workload
            for workload in self.after.workloads
            if self._is_replaced(workload) or self.update.changes(workload.id)
        ]
        journeys.move_to(self.after)
        journeys.after_fault(Disturbance(self.recorder, DRILL.facts, hit), down)

    def _note_old_version(self) -> list[Workload]:
        """Notes the pods that run now, and returns the new side's workloads that are expected to become Ready."""
        before = self.before
        ran = {workload.id for workload in before.workloads if before.view.is_complete(workload)}
        self.old_pod_uids = {uid_of(pod) for workload in before.workloads for pod in before.view.pods(workload)}
        return [workload for workload in self.after.workloads if self._is_awaited(workload, ran)]

    def _upgrade_under_load(
        self, awaited: Sequence[Workload], servers: Sequence[Succession], routes: Routes, journeys: Journeys
    ) -> list[Workload]:
        """Applies the new version amid writes and requests, and records the rollouts. Returns the Ready workloads."""
        clock = self.recorder.clock
        turn = Disturbance(self.recorder, DRILL.facts, awaited)
        with journeys.during(turn), self._load(servers, routes) as gaps:
            journeys.before_fault(turn)
            began_s = clock.now_s()
            self.recorder.record(ops.UPGRADE_BEGAN, "", Outcome.OK)
            causes = self._apply(awaited)
            poll(lambda: all(gap.since_s is None for gap in gaps), clock, deadline_s=_ENDPOINTS_TIMEOUT_S)
        self._read_secrets()
        applied = [workload for workload in awaited if workload.id not in self.update.stuck]
        ready = [workload for workload in applied if workload.id not in causes]
        for workload in applied:
            self._record_rollout(workload, causes.get(workload.id))
        self._record_gaps(gaps, {workload.id for workload in ready}, began_s)
        return ready

    @contextmanager
    def _load(self, servers: Sequence[Succession], routes: Routes) -> Iterator[Sequence[services.Gap]]:
        """Writes, requests and watches the endpoints in the background. Yields the gaps once there is a baseline."""
        with ExitStack() as stack:
            writers = []
            for succession in servers:
                if succession.new.workload.id in self.with_test_writes:
                    open_store = partial(data.open_across_upgrade, self.before, self.after, succession)
                    writers.append(stack.enter_context(writing(self.recorder, _entries(succession), open_store)))
            requests = stack.enter_context(requesting(self.before, self.recorder, routes))
            gaps = stack.enter_context(services.watching_endpoints(self.before, self.after.inventory))
            for writer in writers:  # all are told before the first is waited for
                stack.callback(writer.stop.set)

            def has_baseline() -> bool:
                have_written = (len(writer.confirmed_sent_s) >= _MIN_BASELINE_WRITES for writer in writers)
                return requests.has_baseline() and all(have_written)

            poll(has_baseline, self.recorder.clock, deadline_s=_BASELINE_TIMEOUT_S)
            yield gaps

    def _is_awaited(self, workload: Workload, ran: Collection[ObjectId]) -> bool:
        """Whether it should become Ready. Records a changed workload whose old version was not running."""
        runs_again = workload.runs_to_completion and self.update.changes(workload.id)
        existed = any(earlier.id == workload.id for earlier in self.before.workloads)
        is_broken = existed and workload.id not in ran and not runs_again
        if is_broken and self.update.changes(workload.id):
            detail = {"fidelity": self.after.fidelity(workload).value, "not_shown": "its old version was not running"}
            self.recorder.record(ops.UPGRADED, str(workload.id), Outcome.INDETERMINATE, **detail)
        return not is_broken and str(workload.id) not in self.never_start

    def _prepare_servers(self, touched: Collection[ObjectId]) -> list[Succession]:
        """Prepares and returns the servers that the change reaches and sim can log in to."""
        usable = {server.workload.id for server in _writable_servers(self.before)}
        real = {server.workload.id for server in self.after.real_servers()}
        servers = []
        for succession in successions(self.before.inventory, self.after.inventory):
            if succession.new.workload.id not in touched:
                continue
            if succession.old.workload.id in usable and succession.new.workload.id in real:
                servers.append(succession)
            elif self._reads_data_of(succession):
                why = why_not_written(self.before, succession.old) or "its real image did not run in both versions"
                self._record_not_read(succession, why)
        _run_in_parallel(self._prepare_server, servers)
        return servers

    def _prepare_server(self, succession: Succession) -> None:
        """Tries the old version's accounts, and its ledger. One that passes the control gets test writes."""
        subject = succession.new.workload.id
        _try_all_accounts(self.before, self.recorder, succession.old, subject=subject, phase=ops.BEFORE)
        if succession.gets_filled_volume:
            self._record_not_read(
                succession, "its new PVC is filled from a volume or a snapshot that sim does not have"
            )
        elif self._reads_data_of(succession):
            if try_ledger(self.before, replace(self.recorder, history=History()), succession.old):
                self.with_test_writes.append(subject)
            else:
                self._record_not_read(succession, "the old version accepted no write that reached all its pods")

    def _reads_data_of(self, succession: Succession) -> bool:
        return self.writes_to_every_server or succession.had_lasting_data

    def _record_not_read(self, succession: Succession, why: str) -> None:
        self.recorder.record(ops.DATA_READ, str(succession.new.workload.id), Outcome.INDETERMINATE, message=why)

    def _apply(self, awaited: Sequence[Workload]) -> dict[ObjectId, Cause]:
        """Applies the new version, and returns why each workload that is not rolled out is not.

        It waits twice: a client may be Ready with its new pods before its server has stopped.
        """
        after = self.after
        update = self.update
        after.say("upgrade: applying the new version")
        update.apply()
        applied = [workload for workload in awaited if workload.id not in update.stuck]
        causes = after.wait_for(applied, update.is_done, "upgrade", goal="to be rolled out")
        update.prune()
        return causes | after.wait_for(
            [workload for workload in applied if workload.id not in causes],
            update.is_done,
            "upgrade",
            goal="to be rolled out",
        )

    def _is_replaced(self, workload: Workload) -> bool:
        return self.old_pod_uids.isdisjoint(map(uid_of, self.after.view.pods(workload)))

    def _record_rollout(self, workload: Workload, cause: Cause | None) -> None:
        after = self.after
        replaced = self._is_replaced(workload)
        if cause is None and not replaced and not self.update.changes(workload.id):
            return
        if cause is not None and after.view.is_complete(workload) and cause.reason == "NoPod":
            cause = Cause("NotListening", "its pods are Ready, but it does not listen, or its rollout does not end")
        detail: Object = after.described(workload, cause) if cause else {}
        if cause and (missing := find_missing_key(after.cluster.api, workload, self.new.inventory)):
            detail["missing"] = asdict(missing)
        detail |= {"fidelity": after.fidelity(workload).value, "not_shown": self._why_not_shown(workload)}
        self.recorder.record(ops.UPGRADED, str(workload.id), outcome_of(cause is None), replaced=replaced, **detail)

    def _why_not_shown(self, workload: Workload) -> str:
        """Why it proves nothing that this workload runs."""
        live = self.after.view.controller(workload)
        if live and holds_updates_back(live):
            return "its update strategy does not replace the old pods"
        earlier = next((old for old in self.before.workloads if old.id == workload.id), workload)
        if images_of(earlier) != images_of(workload) and self.after.fidelity(workload) is Fidelity.SAME_SOFTWARE:
            return "its image changes, and sim ran a build of its own in place of the new one"
        return ""

    def _record_gaps(self, gaps: Sequence[services.Gap], ready: Collection[ObjectId], began_s: float) -> None:
        contention = self.after.contention(began_s)
        graph = {str(program_id): list(map(str, needed)) for program_id, needed in needs_of(self.after).items()}
        for gap in gaps:
            if not self._is_worth_recording(gap, ready):
                continue
            needed = {need for workload in _serving(gap) for need in reachable(str(workload.id), graph)}
            self.recorder.record(
                ops.SERVICE_GAP,
                str(gap.new.id),
                outcome_of(gap.since_s is None),
                without_endpoint_s=round(gap.longest_s, 2),
                ports=[old_port.number for old_port, _ in gap.ports],
                expected=self._why_expected(gap, needed),
                contention=contention,
            )

    def _is_worth_recording(self, gap: services.Gap, ready: Collection[ObjectId]) -> bool:
        """Whether the Service's workloads are all Ready, and the upgrade has touched it or caused downtime."""
        serving = _serving(gap)
        is_touched = self.update.changes(gap.new.id) or any(map(self._is_replaced, serving))
        return all(workload.id in ready for workload in serving) and (is_touched or bool(gap.longest_s))

    def _why_expected(self, gap: services.Gap, needed: Collection[str]) -> str:
        """Why the gap is not this change's fault; empty if it is.

        Every rollout of the old side may have it too, or it may be sim's own doing.
        """
        service_and_workloads = {gap.new.id, *(workload.id for workload in gap.new.workloads)}
        if not self.update.recreated.isdisjoint(service_and_workloads):
            return "sim deleted what the API server would not update"
        has_ended = gap.since_s is None
        if has_ended and self._has_single_pod(gap):
            return "it has one pod on the old version too, so each rollout does that"
        if has_ended and gap.old.selects_one_pod:
            return "it selects one pod on the old version too, so each rollout does that"
        for workload in self.after.workloads:
            is_dependency = str(workload.id) in needed and workload.id not in service_and_workloads
            if is_dependency and self._went_down(workload):
                return f"it needs {workload.name}, which the upgrade restarts"
        return ""

    def _has_single_pod(self, gap: services.Gap) -> bool:
        """Whether the Service's workloads stop in every rollout of both sides, or one was a server with one pod."""
        sides = ((gap.old, self.before.inventory), (gap.new, self.after.inventory))
        always_stop = all(
            services.stops_in_every_rollout(workload, inventory)
            for service, inventory in sides
            for workload in service.workloads
        )
        return always_stop or any(
            self._is_server(workload) and workload.replicas == 1 for workload in gap.old.workloads
        )

    def _went_down(self, workload: Workload) -> bool:
        """Whether its pods were replaced in a way that interrupts its clients."""
        interrupts = (
            self._is_server(workload)
            or services.stops_in_every_rollout(workload, self.after.inventory)
            or workload.id in self.update.recreated
        )
        return interrupts and self._is_replaced(workload)

    def _is_server(self, workload: Workload) -> bool:
        return any(server.workload.id == workload.id for server in self.after.inventory.servers)

    def _read_secrets(self) -> None:
        """Adds the cluster's Secrets to ``after`` and to what is redacted: a hook may have created some."""
        after = self.after
        pods = [pod for workload in after.workloads for pod in after.view.pods(workload)]
        self.after = replace(after, inventory=after.inventory.with_objects(secrets_of(after.cluster.api, pods)))
        self.new.state.secrets |= self.after.inventory.secrets
        self.recorder = self.recorder.of(ops.UPGRADE)  # it forgets what it has redacted without them

    def _as_they_run(self, servers: Sequence[Succession], ready: Collection[ObjectId]) -> list[Succession]:
        """The ready servers, with the Secrets that the cluster has now."""
        current = {(server.workload.id, server.kind): server for server in self.after.inventory.servers}
        return [
            replace(succession, new=current.get((succession.new.workload.id, succession.new.kind), succession.new))
            for succession in servers
            if succession.new.workload.id in ready
        ]

    def _check_server(self, succession: Succession) -> None:
        """Tries the new version's accounts, and reads the test writes back if its pods are new."""
        subject = succession.new.workload.id
        replaced = {workload.id for workload in self.after.workloads if self._is_replaced(workload)}
        self._try_accounts_in_force(succession, replaced)
        if subject in self.with_test_writes and subject in replaced:
            self._read_back(succession)

    def _try_accounts_in_force(self, succession: Succession, replaced: Collection[ObjectId]) -> None:
        subject = succession.new.workload.id
        old_accounts = accounts_of(succession.old, self.before.inventory)
        new_accounts = accounts_of(succession.new, self.after.inventory)
        tries = []
        for name, account in accounts_in_use(old_accounts, new_accounts, replaced):
            has_changed = name not in old_accounts or old_accounts[name].texts != account.texts
            detail = {
                "replaced": subject in replaced,
                "in_use": account.client in replaced,
                "is_stale": account.is_stale,
                "is_new": account.client is None and has_changed,
            }
            tries.append((name, account, detail))
        try_accounts(self.after, self.recorder, succession.new, tries, subject=subject, phase=ops.AFTER)

    def _read_back(self, succession: Succession) -> None:
        """Records which test writes the new version has."""
        workload = succession.new.workload
        record = partial(self.recorder.record, ops.DATA_READ, str(workload.id))
        writes = Write.all_in(self.recorder.observations(ops.UPGRADE))
        acknowledged = {write.id for write in writes if write.target == str(workload.id) and write.is_ok}
        try:
            whole = data.read_back(self.after, succession, acknowledged)
        except SimError as error:
            record(Outcome.FAILED, message=f"{error.what} {error.evidence}")
            return
        record(
            Outcome.OK,
            whole=whole,
            moved=data_move(succession),
            fidelity=self.after.fidelity(workload).value,
            recreated=workload.id in self.update.recreated,
        )


def _serving(gap: services.Gap) -> list[Workload]:
    """The new Service's workloads that are meant to have pods for good."""
    return [workload for workload in gap.new.workloads if workload.replicas and not workload.runs_to_completion]


def _entries(succession: Succession) -> Entries:
    return Entries(ledger_ops.WRITE, str(succession.new.workload.id), data.LEDGER, _WRITES_PER_S)
