"""Tries each server's ledger before any fault, and takes its inventory after one."""

from __future__ import annotations

from contextlib import closing, suppress

from sim.actions.load.writing import Entries, put
from sim.checks import operations as ledger_ops
from sim.checks.verify.live import operations as ops
from sim.errors import Refused, SimError, Unreachable
from sim.history import Outcome
from sim.manifests.discover.model import Server
from sim.run.verify.live.deployed import Deployed
from sim.run.verify.live.recording import Recorder, outcome_of
from sim.run.verify.live.stores import backends_of, ledger_store, route_to
from sim.servers.ledger_store import LedgerStore
from sim.support.waiting import poll

_FIRST_WRITE_S = 30.0
_SHARED_S = 10.0
_INVENTORY_S = 30.0
_RETRY_S = 1.0
_CONTROL = "control"


def open_ledger(platform: Deployed, server: Server, name: str, pod: str = "", *, direct: bool = False) -> LedgerStore:
    return ledger_store(server, route_to(platform, server, pod, direct=direct), name, platform.recorder.clock)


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
    subject, pods = str(server.workload.id), [each.pod for each in backends_of(platform, server)]
    with closing(open_ledger(platform, server, name, pods[0] if pods else "")) as store:
        refusal = first_write(platform, store)
        recorder.record(ops.LEDGER, subject, outcome_of(not refusal), kind=server.kind.value, message=refusal)
        if refusal:
            return False
        entries = Entries(ledger_ops.CONTROL_WRITE, subject, _CONTROL, 1.0)
        put(recorder, entries, store, _CONTROL, recorder.clock.now_s())
        shared = all(_has_control(platform, recorder, server, name, pod) for pod in pods[1:])
        with suppress(SimError):  # the inventory then shows no loss, and the drills are not trusted
            store.clear()
        take_inventory(recorder, subject, store, ledger_ops.CONTROL_INVENTORY)
    return shared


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


def take_inventory(recorder: Recorder, subject: str, store: LedgerStore, op: str = ledger_ops.INVENTORY) -> None:
    """Records what the store has, and then empties it."""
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
        recorder.record(op, subject, Outcome.FAILED, message=message, rig_error=not isinstance(error, Refused))
        return
    whole, broken = ([entry for entry, is_whole in found.items() if is_whole is wanted] for wanted in (True, False))
    recorder.record(op, subject, Outcome.OK, whole=whole, broken=broken)
    with suppress(SimError):
        store.clear()
