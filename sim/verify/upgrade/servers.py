"""The logins and the data of each server that the upgrade reaches, before it and after."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from typing import TypeVar

from sim.errors import SimError
from sim.history import History, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.successors import Succession, successions
from sim.servers.discovered.container import text_of
from sim.support.object_id import ObjectId
from sim.support.plain import at, entries
from sim.verify.checks.predicted.upgrade import data_move
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.events import operations as ops
from sim.verify.events.servers import Write
from sim.verify.events.upgrade import DataRead, KeptData, StartChange
from sim.verify.observers.servers.ledgers import try_ledger, why_not_written
from sim.verify.upgrade import data
from sim.verify.upgrade.logins import accounts_in_use, accounts_of, try_accounts, untried_login
from sim.verify.upgrade.transition import Transition

_DELETES = re.compile(
    r"^[^#\n]*?(\brm\s+-\w*[rR].*|\brm\s.*\*.*|\s-delete\b|\bmkfs\b.*"
    r"|(?i:\bdrop\s+(?:database|schema|table)\b.*|\bflush(?:all|db)\b)|\brabbitmqctl\s+(?:force_)?reset)",
    re.MULTILINE,
)
_MAX_PARALLEL_TASKS = 16
_T = TypeVar("_T")


def try_logins_on_empty_volumes(old: Verification, new: Verification, recorder: Recorder) -> None:
    """Tries the accounts of the changed servers on the new side's own cluster.

    An account that does not work there, either, is not the upgrade's fault.
    """
    platform = new.once(deployed)
    touched = touched_servers(old.inventory, new.inventory)

    def log_in(server: Server) -> None:
        _try_all_accounts(platform, recorder, server, subject=server.workload.id, phase=ops.ON_EMPTY_VOLUMES)

    _run_in_parallel(log_in, [server for server in _writable_servers(platform) if server.workload.id in touched])


def touched_servers(old: Inventory, new: Inventory) -> set[ObjectId]:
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
class UpgradedServers:
    """``with_test_writes``: the servers whose ledger has passed its control."""

    transition: Transition
    writes_to_every_server: bool
    """Also to one that loses its data with any pod."""
    with_test_writes: list[ObjectId] = field(default_factory=list)

    def prepare(self, touched: Collection[ObjectId]) -> list[Succession]:
        """Prepares and returns the servers that the change reaches and sim can log in to."""
        transition = self.transition
        usable = {server.workload.id for server in _writable_servers(transition.before)}
        real = {server.workload.id for server in transition.after.real_servers()}
        servers = []
        for succession in successions(transition.before.inventory, transition.after.inventory):
            if succession.new.workload.id not in touched:
                continue
            if succession.old.workload.id in usable and succession.new.workload.id in real:
                servers.append(succession)
            elif self._reads_data_of(succession):
                why = (
                    why_not_written(transition.before, succession.old) or "its real image did not run in both versions"
                )
                self._record_not_read(succession, why)
        _run_in_parallel(self._prepare_server, servers)
        return servers

    def _prepare_server(self, succession: Succession) -> None:
        """Tries the old version's accounts, and its ledger. One that passes the control gets test writes."""
        transition = self.transition
        subject = succession.new.workload.id
        _try_all_accounts(transition.before, transition.recorder, succession.old, subject=subject, phase=ops.BEFORE)
        if succession.gets_filled_volume:
            self._record_not_read(
                succession, "its new PVC is filled from a volume or a snapshot that sim does not have"
            )
        elif self._reads_data_of(succession):
            if try_ledger(transition.before, replace(transition.recorder, history=History()), succession.old):
                self.with_test_writes.append(subject)
            else:
                self._record_not_read(succession, "the old version accepted no write that reached all its pods")

    def _reads_data_of(self, succession: Succession) -> bool:
        return self.writes_to_every_server or succession.had_lasting_data

    def _record_not_read(self, succession: Succession, why: str) -> None:
        self.transition.recorder.record(
            DataRead(target=str(succession.new.workload.id), outcome=Outcome.INDETERMINATE, message=why)
        )

    def check(self, servers: Sequence[Succession], ready: Collection[ObjectId]) -> None:
        _run_in_parallel(self._check_server, self._as_they_run(servers, ready))

    def _as_they_run(self, servers: Sequence[Succession], ready: Collection[ObjectId]) -> list[Succession]:
        """The ready servers, with the Secrets that the cluster has now."""
        current = {(server.workload.id, server.kind): server for server in self.transition.after.inventory.servers}
        return [
            replace(succession, new=current.get((succession.new.workload.id, succession.new.kind), succession.new))
            for succession in servers
            if succession.new.workload.id in ready
        ]

    def _check_server(self, succession: Succession) -> None:
        """Tries the new version's accounts, and reads the test writes back if its pods are new."""
        subject = succession.new.workload.id
        replaced = {
            workload.id for workload in self.transition.after.workloads if self.transition.is_replaced(workload)
        }
        self._try_accounts_in_force(succession, replaced)
        if subject in self.with_test_writes and subject in replaced:
            self._read_back(succession)

    def _try_accounts_in_force(self, succession: Succession, replaced: Collection[ObjectId]) -> None:
        transition = self.transition
        subject = succession.new.workload.id
        old_accounts = accounts_of(succession.old, transition.before.inventory)
        new_accounts = accounts_of(succession.new, transition.after.inventory)
        tries = []
        for name, account in accounts_in_use(old_accounts, new_accounts, replaced):
            has_changed = name not in old_accounts or old_accounts[name].texts != account.texts
            login = replace(
                untried_login(subject, ops.AFTER, name),
                replaced=subject in replaced,
                in_use=account.client in replaced,
                is_stale=account.is_stale,
                is_new=account.client is None and has_changed,
            )
            tries.append((account, login))
        try_accounts(transition.after, transition.recorder, succession.new, tries)

    def _read_back(self, succession: Succession) -> None:
        """Records which test writes the new version has."""
        transition = self.transition
        workload = succession.new.workload
        writes = Write.all_in(transition.recorder.observations(transition.recorder.part))
        acknowledged = {write.id for write in writes if write.target == str(workload.id) and write.is_ok}
        try:
            whole = data.read_back(transition.after, succession, acknowledged)
        except SimError as error:
            message = f"{error.what} {error.evidence}"
            transition.recorder.record(DataRead(target=str(workload.id), outcome=Outcome.FAILED, message=message))
            return
        kept = KeptData(
            whole=tuple(whole),
            moved=data_move(succession),
            fidelity=transition.after.fidelity(workload),
            recreated=workload.id in transition.update.recreated,
            start_changes=start_changes(succession.old.workload, workload),
        )
        transition.recorder.record(DataRead(target=str(workload.id), outcome=Outcome.OK, data=kept))


def _try_all_accounts(platform: Deployed, recorder: Recorder, server: Server, *, subject: ObjectId, phase: str) -> None:
    accounts = accounts_of(server, platform.inventory)
    tries = [(account, untried_login(subject, phase, name)) for name, account in accounts.items()]
    try_accounts(platform, recorder, server, tries)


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


def start_changes(old: Workload, new: Workload) -> tuple[StartChange, ...]:
    """Names each command and script that is new or differs. It quotes none, since one may hold a password."""
    before = dict(_commands_and_scripts(old))
    old_deletions = set(_DELETES.findall("\n".join(before.values())))
    return tuple(
        StartChange(what=what, deletes=not old_deletions.issuperset(_DELETES.findall(text)))
        for what, text in _commands_and_scripts(new)
        if text != before.get(what, "")
    )


def _commands_and_scripts(workload: Workload) -> Iterator[tuple[str, str]]:
    for container in workload.containers:
        of_container = f"of {'init container' if container.init else 'container'} {container.name}"
        hook = " ".join(map(str, entries(at(container.spec, "lifecycle", "postStart", "exec", "command"))))
        yield f"the command {of_container}", container.command_line
        yield f"the postStart hook {of_container}", hook
        for path, file in container.files.items():
            if path in container.command_line or path in hook:
                source = f" ({file.source.kind} {file.source.name})" if file.source else ""
                yield f"{path}{source}", text_of(file)
