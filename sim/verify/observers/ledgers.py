"""Tries each server's ledger before any fault, and takes its inventory after one."""

from __future__ import annotations

import secrets
from contextlib import closing, suppress

from sim.actions.load.writing import Entries, put
from sim.checks import operations as ledger_ops
from sim.errors import Refused, RigError, SimError, Unreachable
from sim.history import Outcome
from sim.manifests.discover.model import Server
from sim.servers.ledger_store import LedgerAccess, LedgerStore
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.cluster.server_access import backends_of, login_to
from sim.verify.events import operations as ops
from sim.verify.observers.safeguards import why_spared

_FIRST_WRITE_S = 30.0
_SHARED_S = 10.0
_INVENTORY_S = 30.0
_RETRY_S = 1.0
_CONTROL = "control"


def open_ledger(platform: Deployed, server: Server, name: str, pod: str = "", *, direct: bool = False) -> LedgerStore:
    return access_to(server).open(login_to(platform, server, pod, direct=direct), name)


def access_to(server: Server) -> LedgerAccess:
    if server.store.ledger is None:
        raise RigError(f"sim has no client for {server.store.title}.")
    return server.store.ledger.access


def why_not_written(platform: Deployed, server: Server) -> str:
    """Why no write is even tried; empty if one is."""
    account = server.credentials
    passwords = [each for each in (account.password, account.root_password) if each]
    if server.store.ledger is None:
        return f"sim has no client for {server.store.title}"
    if server.obstacle:
        return server.obstacle
    if passwords and all(each.text is None for each in passwords):
        return "its password is in no Secret that sim could read"
    alike = [each for each in platform.real_servers() if each.software == server.software]
    if len(alike) > 1 and platform.replication.has_only_replicas(server):
        return "its pods are read-only replicas"
    return ""


def first_write(platform: Deployed, store: LedgerStore) -> str:
    """Why the server takes no write; empty if it does. One that has just started may refuse for a while."""
    numbers = iter(range(1000))
    written = poll(
        lambda: store.write(f"first-{next(numbers)}"),
        platform.recorder.clock,
        deadline_s=_FIRST_WRITE_S,
        satisfied=lambda result: result.outcome is Outcome.OK,
        poll_s=_RETRY_S,
    )
    return "" if written.outcome is Outcome.OK else written.message or "no answer"


def try_ledger(platform: Deployed, recorder: Recorder, server: Server, name: str = _CONTROL) -> bool:
    """Whether drills can use it: it takes writes, and all its pods have them. Also the control: a loss is seen."""
    subject = str(server.workload.id)
    if why := why_not_written(platform, server):
        recorder.record(ops.LEDGER, subject, Outcome.INDETERMINATE, kind=server.kind, message=why)
        return False
    pods = [each.pod for each in backends_of(platform, server)]
    with closing(open_ledger(platform, server, name, pods[0] if pods else "")) as store:
        refusal = first_write(platform, store)
        recorder.record(ops.LEDGER, subject, outcome_of(not refusal), kind=server.kind, message=refusal)
        if refusal:
            return False
        entries = Entries(ledger_ops.CONTROL_WRITE, subject, _CONTROL, 1.0)
        put(recorder, entries, store, _CONTROL, recorder.clock.now_s())
        shared = all(_has_control(platform, recorder, server, name, pod) for pod in pods[1:])
        platform.replication.add_replicas(server, _replicas_of(platform, server, store, _CONTROL))
        with suppress(SimError):  # the inventory then shows no loss, and the drills are not trusted
            store.clear()
        take_inventory(recorder, server, store, ledger_ops.CONTROL_INVENTORY)
    return shared


def _replicas_of(platform: Deployed, server: Server, store: LedgerStore, name: str) -> list[Server]:
    """The other workloads on which a write to its ledger ``name`` arrives. Asking takes a login."""
    replication, mark = platform.replication, f"mark-{secrets.token_hex(8)}"
    others = (each for each in platform.real_servers() if each.software == server.software and each is not server)
    may_change = platform.cluster.capabilities.may_change_workloads
    allowed = (each for each in others if may_change or not why_spared(platform.view, each.workload))
    candidates = [each for each in allowed if not each.obstacle and replication.has_only_replicas(each)]

    def has_mark(replica: Server) -> bool:
        for backend in replication.ready(replica)[:1]:
            with (
                suppress(SimError),
                closing(access_to(replica).open(replication.login(replica, backend), name)) as copy,
            ):
                return mark in copy.inventory()
        return False

    if not candidates or store.write(mark).outcome is not Outcome.OK:
        return []
    poll(lambda: all(map(has_mark, candidates)), platform.recorder.clock, deadline_s=_SHARED_S, poll_s=_RETRY_S)
    return list(filter(has_mark, candidates))


def _has_control(platform: Deployed, recorder: Recorder, server: Server, name: str, pod: str) -> bool:
    subject = str(server.workload.id)
    with closing(open_ledger(platform, server, name, pod)) as store:
        try:
            found = poll(
                lambda: _CONTROL in store.inventory(),
                recorder.clock,
                deadline_s=_SHARED_S,
                retry=Unreachable,
                poll_s=_RETRY_S,
            )
        except SimError as error:
            recorder.record(ops.SHARED, subject, Outcome.INDETERMINATE, message=f"{error.what} {error.evidence}")
            return False
    recorder.record(ops.SHARED, subject, outcome_of(found))
    return found


def take_inventory(recorder: Recorder, server: Server, store: LedgerStore, op: str = ledger_ops.INVENTORY) -> None:
    """Records what the store has, and then empties it."""
    subject = str(server.workload.id)
    try:
        found = poll(
            store.inventory,
            recorder.clock,
            deadline_s=_INVENTORY_S,
            satisfied=lambda _: True,
            retry=SimError,
            poll_s=_RETRY_S,
        )
    except SimError as error:
        message = f"{error.what} {error.evidence}"
        damaged = isinstance(error, Refused) and access_to(server).shows_damage(error)
        recorder.record(op, subject, Outcome.FAILED, message=message, rig_error=not damaged)
        return
    whole, broken = ([entry for entry, is_whole in found.items() if is_whole is wanted] for wanted in (True, False))
    recorder.record(op, subject, Outcome.OK, whole=whole, broken=broken)
    with suppress(SimError):
        store.clear()
