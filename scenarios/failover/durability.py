"""The common procedure of all storage drills: write entries while the server is killed, then check which survived."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.checks.recovery import RECOVERY_DEADLINE_S
from sim.documented.repeating import repeat
from sim.errors import RigError, SimError, Unreachable
from sim.faults.kill import Kill
from sim.history import Outcome
from sim.load.pacing import Progress
from sim.load.writing import Entries, writing
from sim.scenario import ScenarioContext
from sim.servers.ledger_store import LedgerStore
from sim.topology.model import Database

from .broker.broker_drills import wait, wait_for_confirms, wait_under_load

STEADY_S = 2.0
OUTAGE_S = 2.0
_READS = 3
_CONFIRMS_BEFORE = _CONFIRMS_AFTER = 10


@dataclass(frozen=True, slots=True)
class StorageServer:
    """A server that stores entries: ``ledger_store`` opens a new connection, ``ready`` tells if the server works."""

    server: str
    ledger_store: Callable[[], LedgerStore]
    ready: Callable[[], bool]


def running_databases(context: ScenarioContext) -> list[Database]:
    running = {server.name for server in context.plan.of_kind("mysql")}
    return [database for database in context.topology.databases.values() if database.deployment in running]


def database_and_control(context: ScenarioContext) -> tuple[Database, Database]:
    """The one to strike, and another. Raises RigError unless two run."""
    databases = running_databases(context)
    if len(databases) < 2:
        raise RigError("The drill needs two databases, the second for its control.", next_step="start two services")
    drawn = context.rng.sample(databases, 2)
    struck = next((one for one in databases if one.deployment == context.chosen_server), drawn[0])
    return struck, drawn[0] if drawn[1] == struck else drawn[1]


def mysql_storage(context: ScenarioContext, database: Database, table: str) -> StorageServer:
    sql = context.servers.sql(database.deployment)
    return StorageServer(
        database.deployment, lambda: sql.ledger_store(database.schema_name, table), lambda: bool(sql.version())
    )


def redis_storage(context: ScenarioContext, prefix: str) -> StorageServer:
    cache = context.servers.cache()
    return StorageServer(cache.name, lambda: cache.ledger_store(prefix), lambda: bool(cache.version()))


def bucket_storage(context: ScenarioContext, prefix: str) -> StorageServer:
    store, bucket = context.servers.object_store(), context.topology.object_store.buckets[0].name
    return StorageServer(store.name, lambda: store.ledger_store(bucket, prefix), lambda: bool(store.buckets()))


@dataclass(frozen=True, slots=True)
class DrillLoad:
    """``steady_s``: how long it runs before the kill; ``unfinished``: entries begun just before it, never completed."""

    prefix: str
    rate_per_s: float
    writers: int
    unfinished: int = 0
    steady_s: float = STEADY_S


def kill_under_load(context: ScenarioContext, storage: StorageServer, load: DrillLoad) -> None:
    """Write entries before, during and after a kill, then list what the server has. Unfinished writes stay open."""
    entries = Entries(ops.WRITE, storage.server, load.prefix, load.rate_per_s, load.writers)
    with writing(context, entries, storage.ledger_store) as progress:
        wait_under_load(context, progress, load.steady_s)
        wait_for_confirms(context, progress, _CONFIRMS_BEFORE, since_s=progress.began_s)
        unfinished_writes = [_begin(context, storage, f"{load.prefix}-open-{n}") for n in range(load.unfinished)]
        with Kill(storage.server, ready=storage.ready).inject(context) as killed:
            if killed:
                wait_under_load(context, progress, context.parameters.get("outage_s", OUTAGE_S))
        recover(context, progress)
    take_inventory(context, storage, ops.INVENTORY)
    for ledger_store in unfinished_writes:
        ledger_store.close()


def _begin(context: ScenarioContext, storage: StorageServer, entry: str) -> LedgerStore:
    ledger_store = storage.ledger_store()
    begun = ledger_store.begin(entry)
    outcome = Outcome.OK if begun else Outcome.FAILED
    context.record(ops.UNFINISHED, storage.server, outcome, actor="writer", id=entry)
    return ledger_store


def recover(context: ScenarioContext, progress: Progress) -> None:
    """Wait until new writes are acknowledged, and then a little longer."""
    healed_s = context.clock.now_s()
    wait(
        context,
        lambda: bool(progress.failure) or progress.confirmed_since(healed_s) >= _CONFIRMS_AFTER,
        RECOVERY_DEADLINE_S + 2.0,
    )
    wait_under_load(context, progress, STEADY_S / 2)


def take_inventory(
    context: ScenarioContext,
    storage: StorageServer,
    op: str,
    *,
    without: frozenset[str] = frozenset(),
    reads: int = _READS,
) -> bool:
    """Record all stored entries; False if they could not be read. A read without an answer is repeated.

    ``without`` removes some from the result, which is then marked as simulated.
    """
    error = repeat(
        context,
        f"a read of {storage.server}",
        lambda: _read_entries(context, storage, op, without),
        lambda error: error.what if isinstance(error, Unreachable) else "",
        most=reads,
    )
    return error is None


def _read_entries(
    context: ScenarioContext, storage: StorageServer, op: str, without: frozenset[str]
) -> SimError | None:
    began_s, ledger_store = context.clock.now_s(), storage.ledger_store()
    try:
        found = ledger_store.inventory()
    except SimError as error:
        rig_error = isinstance(error, RigError)
        context.record(op, storage.server, Outcome.INDETERMINATE, message=str(error), rig_error=rig_error)
        return error
    finally:
        ledger_store.close()
    context.record(
        op,
        storage.server,
        Outcome.OK,
        whole=sorted(entry for entry, whole in found.items() if whole and entry not in without),
        broken=sorted(entry for entry, whole in found.items() if not whole and entry not in without),
        simulated=bool(without),
        took_s=round(context.clock.now_s() - began_s, 6),
    )
    return None


def clear(storage: StorageServer) -> None:
    """Delete all test entries, if the server allows it."""
    ledger_store = storage.ledger_store()
    with suppress(SimError):
        ledger_store.clear()
    ledger_store.close()
