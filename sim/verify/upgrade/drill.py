"""The course of the drill. It writes to the new side's history: its findings are the change's."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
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
from sim.verify.events import operations as ops
from sim.verify.observers.clients import needs_of
from sim.verify.observers.http_requests import find_routes, requesting
from sim.verify.observers.ledgers import try_ledger, why_not_written
from sim.verify.upgrade import data, services
from sim.verify.upgrade.logins import accounts_of, in_force, try_accounts
from sim.verify.upgrade.release import mark_hidden_changes
from sim.verify.upgrade.update import Update

_AT_ONCE = 16
_WRITES_PER_S, _WRITTEN_BEFORE = 5.0, 15
_BASELINE_S, _ENDPOINTS_S = 60.0, 15.0
_T = TypeVar("_T")


def on_empty_volumes(old: Verification, new: Verification) -> None:
    """On the new side's own cluster. An account that does not work there, either, is not the upgrade's fault."""
    platform, recorder = new.once(deployed), _recorder(new)
    touched = _touched(old.inventory, new.inventory)

    def log_in(server: Server) -> None:
        tries = [(*each, dict[str, object]()) for each in accounts_of(server, platform.inventory).items()]
        try_accounts(platform, recorder, server, tries, subject=server.workload.id, phase=ops.ON_EMPTY_VOLUMES)

    _for_each(log_in, [each for each in _reachable(platform) if each.workload.id in touched])


def over_data(old: Verification, new: Verification, released: Inventory) -> None:
    """On the old side's cluster, after its steps. ``released``: the new side, see :func:`.release.as_released`."""
    # A copy forgets the roles and queue types that the other drills have read, which the new side need not share.
    fresh, before = new.once(deployed), replace(old.once(deployed))
    new.state.secrets |= old.state.secrets
    recorder = _recorder(new)
    now = adapt(released, supply_for(new, before.cluster, released))
    mark_hidden_changes(old.inventory, released, now.objects)
    # The Secrets that operators have made stay as they are.
    written = {(known.created_in, known.name) for side in (old.inventory, released) for known, _ in side.of("Secret")}
    made = [
        dict(each) for known, each in before.inventory.of("Secret") if (known.created_in, known.name) not in written
    ]
    after = replace(
        before, inventory=released.with_objects(made), provided=now.provided, say=new.say, recorder=recorder
    )
    started = fresh.recorder.observations(ops.STARTS)
    refused = {each.target for each in only(started, ops.APPLY)}
    starts = {each.target for each in only(started, ops.START) if each.outcome is not Outcome.OK} | refused
    update = Update(before, after, before.applied, now.objects, refused, recorder)
    _Upgrade(old, new, before, after, update, recorder, starts).run(_touched(old.inventory, released))


def _recorder(new: Verification) -> Recorder:
    return new.once(deployed).recorder.of(ops.UPGRADE)


def _for_each(work: Callable[[_T], object], items: Sequence[_T]) -> None:
    pool = ThreadPoolExecutor(_AT_ONCE, thread_name_prefix="upgrade")
    try:
        list(pool.map(work, items))
    finally:
        pool.shutdown(wait=False, cancel_futures=True)  # Ctrl-C waits for no server


def _reachable(platform: Deployed) -> list[Server]:
    running = {each.id for each in platform.running()}
    servers = (each for each in platform.real_servers() if each.workload.id in running)
    return [each for each in servers if not why_not_written(platform, each)]


def _touched(old: Inventory, new: Inventory) -> set[ObjectId]:
    """The servers that the change reaches, by their manifests or by a client's account."""

    def described(server: Server, inventory: Inventory) -> object:
        accounts = {name: each.texts for name, each in accounts_of(server, inventory).items()}
        return inventory.objects[server.workload.id], server.workload.containers, accounts

    changed = (each for each in successions(old, new) if described(each.old, old) != described(each.new, new))
    return {each.new.workload.id for each in changed}


@dataclass(slots=True)
class _Upgrade:
    """``never_start``: what fails on an empty cluster, too. ``pods``: the UIDs of those that ran before."""

    old: Verification
    new: Verification
    before: Deployed
    after: Deployed
    update: Update
    recorder: Recorder
    never_start: Collection[str]
    pods: set[str] = field(default_factory=set)
    written: list[ObjectId] = field(default_factory=list)

    def run(self, touched: Collection[ObjectId]) -> None:
        before, after, recorder = self.before, self.after, self.recorder
        ran = {each.id for each in before.workloads if before.view.is_complete(each)}
        self.pods = {uid_of(pod) for each in before.workloads for pod in before.view.pods(each)}
        awaited = [each for each in after.workloads if self._is_awaited(each, ran)]
        after.say("upgrade: writing to the old version")
        servers = self._prepare_servers(touched)
        routes = find_routes(before, recorder, self.old.options)
        with ExitStack() as load:
            writers = [
                load.enter_context(writing(recorder, _entries(each), partial(data.following, before, after, each)))
                for each in servers
                if each.new.workload.id in self.written
            ]
            requests = load.enter_context(requesting(before, recorder, routes))
            gaps = load.enter_context(services.watching_endpoints(before, after.inventory))
            for writer in writers:  # all are told before the first is waited for
                load.callback(writer.stop.set)

            def has_baseline() -> bool:
                return requests.has_baseline() and all(len(e.confirmed_sent_s) >= _WRITTEN_BEFORE for e in writers)

            poll(has_baseline, recorder.clock, deadline_s=_BASELINE_S)
            began_s = recorder.clock.now_s()
            recorder.record(ops.UPGRADE_BEGAN, "", Outcome.OK)
            causes = self._apply(awaited)
            poll(lambda: all(each.since_s is None for each in gaps), recorder.clock, deadline_s=_ENDPOINTS_S)
        ready = [each for each in awaited if each.id not in causes and each.id not in self.update.stuck]
        for workload in (each for each in awaited if each.id not in self.update.stuck):
            self._record_rollout(workload, causes.get(workload.id))
        self._record_gaps(gaps, {each.id for each in ready}, began_s)
        after.say("upgrade: logging in, and reading the data")
        _for_each(self._read_back, self._on_new_secrets(servers, {each.id for each in ready}))
        services.await_answers(after, recorder, routes.all, [each for each in ready if not each.runs_to_completion])

    def _is_awaited(self, workload: Workload, ran: Collection[ObjectId]) -> bool:
        runs_again = workload.runs_to_completion and self.update.changes(workload.id)
        is_broken = any(each.id == workload.id for each in self.before.workloads) and workload.id not in ran
        is_broken &= not runs_again
        if is_broken and self.update.changes(workload.id):
            detail = {"fidelity": self.after.fidelity(workload).value, "not_shown": "its old version was not running"}
            self.recorder.record(ops.UPGRADED, str(workload.id), Outcome.INDETERMINATE, **detail)
        return not is_broken and str(workload.id) not in self.never_start

    def _prepare_servers(self, touched: Collection[ObjectId]) -> list[Succession]:
        """Those that the change reaches and sim can log in to. One whose ledger passes its control is ``written``."""
        before, recorder = self.before, self.recorder
        usable = {each.workload.id for each in _reachable(before)}
        real = {each.workload.id for each in self.after.real_servers()}
        servers = []
        for each in successions(before.inventory, self.after.inventory):
            if each.new.workload.id not in touched:
                continue
            if each.old.workload.id in usable and each.new.workload.id in real:
                servers.append(each)
            elif each.had_lasting_data:
                self._not_read(each, why_not_written(before, each.old) or "its real image did not run in both versions")

        def prepare(each: Succession) -> None:
            tries = [(*one, dict[str, object]()) for one in accounts_of(each.old, before.inventory).items()]
            try_accounts(before, recorder, each.old, tries, subject=each.new.workload.id, phase=ops.BEFORE)
            if each.gets_filled_volume:
                self._not_read(each, "its new PVC is filled from a volume or a snapshot that sim does not have")
            elif each.had_lasting_data and try_ledger(before, replace(recorder, history=History()), each.old):
                self.written.append(each.new.workload.id)
            elif each.had_lasting_data:
                self._not_read(each, "the old version accepted no write that reached all its pods")

        _for_each(prepare, servers)
        return servers

    def _not_read(self, succession: Succession, why: str) -> None:
        self.recorder.record(ops.DATA_READ, str(succession.new.workload.id), Outcome.INDETERMINATE, message=why)

    def _apply(self, awaited: Sequence[Workload]) -> dict[ObjectId, Cause]:
        """Twice it waits: a client may be Ready with its new pods before its server has stopped."""
        after, update = self.after, self.update
        after.say("upgrade: applying the new version")
        update.apply()
        applied = [each for each in awaited if each.id not in update.stuck]
        causes = after.wait_for(applied, update.is_done, "upgrade", goal="to be rolled out")
        update.prune()
        return causes | after.wait_for(
            [each for each in applied if each.id not in causes], update.is_done, "upgrade", goal="to be rolled out"
        )

    def _is_replaced(self, workload: Workload) -> bool:
        return self.pods.isdisjoint(map(uid_of, self.after.view.pods(workload)))

    def _record_rollout(self, workload: Workload, cause: Cause | None) -> None:
        after, replaced = self.after, self._is_replaced(workload)
        if cause is None and not replaced and not self.update.changes(workload.id):
            return
        if cause is not None and after.view.is_complete(workload) and cause.reason == "NoPod":
            cause = Cause("NotListening", "its pods are Ready, but it does not listen, or its rollout does not end")
        detail: Object = after.described(workload, cause) if cause else {}
        detail |= {"fidelity": after.fidelity(workload).value, "not_shown": self._not_shown(workload)}
        self.recorder.record(ops.UPGRADED, str(workload.id), outcome_of(cause is None), replaced=replaced, **detail)

    def _not_shown(self, workload: Workload) -> str:
        """Why it proves nothing that this workload runs."""
        live = self.after.view.controller(workload)
        if live and holds_updates_back(live):
            return "its update strategy does not replace the old pods"
        earlier = next((each for each in self.before.workloads if each.id == workload.id), workload)
        is_other = [each.image for each in earlier.containers] != [each.image for each in workload.containers]
        if is_other and self.after.fidelity(workload) is Fidelity.SAME_SOFTWARE:
            return "its image changes, and sim ran a build of its own in place of the new one"
        return ""

    def _record_gaps(self, gaps: Sequence[services.Gap], ready: Collection[ObjectId], began_s: float) -> None:
        contention = self.after.contention(began_s)
        needs = {str(known): list(map(str, needed)) for known, needed in needs_of(self.after).items()}
        for gap in gaps:
            behind = [each for each in gap.new.workloads if each.replicas and not each.runs_to_completion]
            is_touched = self.update.changes(gap.new.id) or any(map(self._is_replaced, behind))
            if all(each.id in ready for each in behind) and (is_touched or gap.longest_s):
                self.recorder.record(
                    ops.SERVICE_GAP,
                    str(gap.new.id),
                    outcome_of(gap.since_s is None),
                    without_endpoint_s=round(gap.longest_s, 2),
                    ports=[was.number for was, _ in gap.ports],
                    expected=self._why_expected(
                        gap, {one for each in behind for one in reachable(str(each.id), needs)}
                    ),
                    contention=contention,
                )

    def _why_expected(self, gap: services.Gap, needed: Collection[str]) -> str:
        """A gap that every rollout of the old side has too, or that is sim's own doing, is not this change's."""
        after, own = self.after, {gap.new.id, *(each.id for each in gap.new.workloads)}
        if not self.update.recreated.isdisjoint(own):
            return "sim deleted what the API server would not update"
        sides = ((gap.old, self.before.inventory), (gap.new, after.inventory))
        stops = all(services.stops_in_every_rollout(each, side) for one, side in sides for each in one.workloads)
        servers = {each.workload.id for each in after.inventory.servers}
        if gap.since_s is None and (stops or any(e.id in servers and e.replicas == 1 for e in gap.old.workloads)):
            return "it has one pod on the old version too, so each rollout does that"
        if gap.since_s is None and gap.old.selects_one_pod:
            return "it selects one pod on the old version too, so each rollout does that"
        for each in (each for each in after.workloads if str(each.id) in needed and each.id not in own):
            goes_down = each.id in servers or services.stops_in_every_rollout(each, after.inventory)
            if (goes_down or each.id in self.update.recreated) and self._is_replaced(each):
                return f"it needs {each.name}, which the upgrade restarts"
        return ""

    def _on_new_secrets(self, servers: Sequence[Succession], ready: Collection[ObjectId]) -> list[Succession]:
        """The ready ones, with the Secrets and the primaries that the cluster has now."""
        after = self.after
        pods = [pod for each in after.workloads for pod in after.view.pods(each)]
        self.after = after = replace(after, inventory=after.inventory.with_objects(secrets_of(after.cluster.api, pods)))
        self.new.state.secrets |= after.inventory.secrets
        now = {(each.workload.id, each.kind): each for each in after.inventory.servers}
        found = [each for each in servers if each.new.workload.id in ready]
        return [replace(each, new=now.get((each.new.workload.id, each.new.kind), each.new)) for each in found]

    def _read_back(self, succession: Succession) -> None:
        after, server = self.after, succession.new
        subject, replaced = server.workload.id, {each.id for each in after.workloads if self._is_replaced(each)}
        was, now = accounts_of(succession.old, self.before.inventory), accounts_of(server, after.inventory)
        tries = []
        for name, each in in_force(was, now, replaced):
            is_new = each.client is None and (name not in was or was[name].texts != each.texts)
            detail = {"replaced": subject in replaced, "in_use": each.client in replaced, "is_stale": each.is_stale}
            tries.append((name, each, detail | {"is_new": is_new}))
        try_accounts(after, self.recorder, server, tries, subject=subject, phase=ops.AFTER)
        if subject not in self.written or subject not in replaced:
            return
        record = partial(self.recorder.record, ops.DATA_READ, str(subject))
        writes = only(self.recorder.observations(ops.UPGRADE), ledger_ops.WRITE)
        expected = {each.detail["id"] for each in writes if (each.target, each.outcome) == (str(subject), Outcome.OK)}
        try:
            whole = data.read_back(after, succession, expected)
        except SimError as error:
            record(Outcome.FAILED, message=f"{error.what} {error.evidence}")
            return
        moved, fidelity = data_move(succession), after.fidelity(server.workload).value
        record(Outcome.OK, whole=whole, moved=moved, fidelity=fidelity, recreated=subject in self.update.recreated)


def _entries(succession: Succession) -> Entries:
    return Entries(ledger_ops.WRITE, str(succession.new.workload.id), data.LEDGER, _WRITES_PER_S)
