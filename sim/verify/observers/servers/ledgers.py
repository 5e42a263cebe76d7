"""Tries each server's ledger before any fault, and takes its inventory after one."""

from __future__ import annotations

import secrets
from collections.abc import Sequence
from contextlib import closing, suppress

from sim.checks import operations as ledger_ops
from sim.errors import Refused, RigError, SimError, Unreachable
from sim.history import Outcome
from sim.load.writing import Entries, put
from sim.manifests.discover.clusters import is_used_pod_by_pod
from sim.manifests.discover.model import Server
from sim.servers.discovered.login import Login
from sim.servers.ledger_store import LedgerAccess, LedgerStore
from sim.stacks.effects import Effect
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.cluster.server_access import backends_of, login_to
from sim.verify.events.servers import ControlRead, LedgerOpened, LedgerRead, WriteShared
from sim.verify.observers.safeguards import why_skipped

_FIRST_WRITE_TIMEOUT_S = 30.0
_REPLICATION_TIMEOUT_S = 10.0
_INVENTORY_TIMEOUT_S = 30.0
_RETRY_INTERVAL_S = 1.0
_CONTROL = "control"


def open_ledger(platform: Deployed, server: Server, name: str, pod: str = "", *, direct: bool = False) -> LedgerStore:
    return access_to(server).open(login_to(platform, server, pod, direct=direct), name)


def access_to(server: Server) -> LedgerAccess:
    if server.store.ledger is None:
        raise RigError(f"sim has no client for {server.store.title}.")
    return server.store.ledger.access


def why_no_login(server: Server) -> str:
    """Why sim cannot log in to the server; empty if it can try."""
    account = server.credentials
    passwords = [password for password in (account.password, account.root_password) if password]
    if server.store.ledger is None:
        return f"sim has no client for {server.store.title}"
    if server.obstacle:
        return server.obstacle
    if passwords and all(password.text is None for password in passwords):
        return "its password is in no Secret that sim could read"
    return ""


def tells_persistence(server: Server) -> bool:
    return server.store.ledger is not None and server.store.ledger.access.persistence is not None


def why_not_written(platform: Deployed, server: Server) -> str:
    """Why no write is even tried; empty if one is."""
    if why := why_no_login(server):
        return why
    if not (tells_persistence(server) or platform.cluster.allows(Effect.CHANGES_USER_DATA, server.workload.namespace)):
        return f"sim writes to {server.store.title} in your cluster only with --disposable"
    alike = [peer for peer in platform.real_servers() if peer.software == server.software]
    if len(alike) > 1 and platform.replication.has_only_replicas(server):
        return "its pods are read-only replicas"
    return ""


def first_write(platform: Deployed, store: LedgerStore) -> str:
    """Tries a write, and returns why the server rejects it; empty if it accepts it.

    A server that has just started may refuse for a while, so the write is repeated.
    """
    numbers = iter(range(1000))
    written = poll(
        lambda: store.write(f"first-{next(numbers)}"),
        platform.recorder.clock,
        deadline_s=_FIRST_WRITE_TIMEOUT_S,
        satisfied=lambda result: result.outcome is Outcome.OK,
        poll_s=_RETRY_INTERVAL_S,
    )
    if written.outcome is Outcome.OK:
        return ""
    return written.message or "no answer"


def try_ledger(platform: Deployed, recorder: Recorder, server: Server, name: str = _CONTROL) -> bool:
    """Whether drills can use the server's ledger: it accepts writes, and all its pods have them.

    This also runs the control, which shows that a loss would be seen.
    """
    subject = str(server.workload.id)
    if why := why_not_written(platform, server):
        recorder.record(LedgerOpened(target=subject, outcome=Outcome.INDETERMINATE, kind=server.kind, message=why))
        return False
    pods = [backend.pod for backend in backends_of(platform, server)]
    with closing(open_ledger(platform, server, name, pods[0] if pods else "")) as store:
        refusal = first_write(platform, store)
        recorder.record(
            LedgerOpened(target=subject, outcome=outcome_of(not refusal), kind=server.kind, message=refusal)
        )
        if refusal:
            return False
        entries = Entries(ledger_ops.CONTROL_WRITE, subject, _CONTROL, 1.0)
        put(recorder, entries, store, _CONTROL, recorder.clock.now_s())
        is_shared = all(_has_control(recorder, server, name, login) for login in _others(platform, server, pods))
        platform.replication.add_replicas(server, _replicas_of(platform, server, store, _CONTROL))
        with suppress(SimError):  # the inventory then shows no loss, and the drills are not trusted
            store.clear()
        take_inventory(recorder, server, store, ControlRead)
    return is_shared


def _others(platform: Deployed, server: Server, pods: Sequence[str]) -> list[Login]:
    """The pods that must have what the first of ``pods`` has acknowledged. Replicas are looked at after a fault."""
    replication = platform.replication
    if not server.store.clustering.has_own_sharding or replication.roles(server):
        return [login_to(platform, server, pod) for pod in pods[1:]]
    ready = [] if is_used_pod_by_pod(server, platform.inventory) else replication.ready(server)
    return [replication.login(server, backend) for backend in ready if backend.pod not in pods[:1]]


def _replicas_of(platform: Deployed, server: Server, store: LedgerStore, name: str) -> list[Server]:
    """The other workloads on which a write to the server's ledger ``name`` arrives."""
    replication = platform.replication
    mark = f"mark-{secrets.token_hex(8)}"
    candidates = [peer for peer in platform.real_servers() if _may_be_replica(platform, peer, server)]

    def has_mark(replica: Server) -> bool:
        backends = replication.ready(replica)
        if not backends:
            return False
        with (
            suppress(SimError),
            closing(access_to(replica).open(replication.login(replica, backends[0]), name)) as copy,
        ):
            return mark in copy.inventory()
        return False

    if not candidates or store.write(mark).outcome is not Outcome.OK:
        return []
    poll(
        lambda: all(map(has_mark, candidates)),
        platform.recorder.clock,
        deadline_s=_REPLICATION_TIMEOUT_S,
        poll_s=_RETRY_INTERVAL_S,
    )
    return list(filter(has_mark, candidates))


def _may_be_replica(platform: Deployed, peer: Server, server: Server) -> bool:
    """Whether ``peer`` runs the same software, and only as replicas. A spared one is not asked: that takes a login."""
    if peer.software != server.software or peer is server:
        return False
    if not platform.cluster.capabilities.may_change_workloads and why_skipped(platform.view, peer.workload):
        return False
    return not peer.obstacle and platform.replication.has_only_replicas(peer)


def _has_control(recorder: Recorder, server: Server, name: str, login: Login) -> bool:
    """Whether the control write reaches that pod. Records the answer, too."""
    subject = str(server.workload.id)
    with closing(access_to(server).open(login, name)) as store:
        try:
            has_arrived = poll(
                lambda: _CONTROL in store.inventory(),
                recorder.clock,
                deadline_s=_REPLICATION_TIMEOUT_S,
                retry=Unreachable,
                poll_s=_RETRY_INTERVAL_S,
            )
        except SimError as error:
            recorder.record(
                WriteShared(target=subject, outcome=Outcome.INDETERMINATE, message=f"{error.what} {error.evidence}")
            )
            return False
    recorder.record(WriteShared(target=subject, outcome=outcome_of(has_arrived)))
    return has_arrived


def take_inventory(
    recorder: Recorder, server: Server, store: LedgerStore, event_type: type[LedgerRead] = LedgerRead
) -> None:
    """Records what the store has, and then empties it.

    One of several pods may be Ready before it reaches the peers that have an entry's parts, so it is asked again.
    """
    subject = str(server.workload.id)
    try:
        entries = poll(
            store.inventory,
            recorder.clock,
            deadline_s=_INVENTORY_TIMEOUT_S,
            satisfied=lambda entries: server.workload.replicas == 1 or False not in entries.values(),
            retry=SimError,
            poll_s=_RETRY_INTERVAL_S,
        )
    except SimError as error:
        message = f"{error.what} {error.evidence}"
        damaged = isinstance(error, Refused) and access_to(server).shows_damage(error)
        recorder.record(event_type(target=subject, outcome=Outcome.FAILED, message=message, rig_error=not damaged))
        return
    whole = tuple(entry for entry, is_whole in entries.items() if is_whole is True)
    broken = tuple(entry for entry, is_whole in entries.items() if is_whole is False)
    recorder.record(event_type(target=subject, outcome=Outcome.OK, whole=whole, broken=broken))
    with suppress(SimError):
        store.clear()
