"""Kills the cache and the object store while data is written to them."""

from __future__ import annotations

from contextlib import ExitStack

from sim.checks import operations as ops
from sim.checks.durability import CONTROL_MARK, EVERYSEC_LOSS_S, DurabilityPromise, judge_durability
from sim.faults.kill import Kill
from sim.load.writing import Entries, put
from sim.scenario import Scenario, ScenarioContext

from .durability import (
    OUTAGE_S,
    DrillLoad,
    StorageServer,
    bucket_storage,
    clear,
    kill_under_load,
    redis_storage,
    take_inventory,
)

# Entries older than the bound must be there, or a loss of everything would look like a loss within it.
_CACHE = DrillLoad("entry", 100.0, 2, steady_s=EVERYSEC_LOSS_S + 1.0)
_OBJECTS = DrillLoad("object", 50.0, 4, unfinished=1)
_CONTROL_ENTRIES = 30
_SAFE_SETTING = "appendonly"


def _run_cache(context: ScenarioContext) -> None:
    cache = context.servers.cache()
    prefix = f"sim.ledger.{context.rng.getrandbits(48):012x}."
    storage, unsynced = redis_storage(context, prefix), redis_storage(context, f"{prefix}control.")
    with ExitStack() as cleanup:
        for one in (unsynced, storage):
            cleanup.callback(clear, one)
        kill_under_load(context, storage, _CACHE)
        cache.configure(_SAFE_SETTING, "no")
        _fill_control(context, unsynced)
        with Kill(cache.name, ready=storage.ready, name=f"kill -9 {CONTROL_MARK}").inject(context):
            pass  # after the restart it uses its configured settings again
        take_inventory(context, unsynced, ops.CONTROL_INVENTORY)


def _run_objects(context: ScenarioContext) -> None:
    storage, emptied = (bucket_storage(context, f"sim.ledger/{context.rng.getrandbits(48):012x}/") for _ in range(2))
    with ExitStack() as cleanup:
        for one in (emptied, storage):
            cleanup.callback(clear, one)
        _fill_control(context, emptied)
        clear(emptied)
        kill_under_load(context, storage, _OBJECTS)
        take_inventory(context, emptied, ops.CONTROL_INVENTORY)


def _fill_control(context: ScenarioContext, storage: StorageServer) -> None:
    entries = Entries(ops.CONTROL_WRITE, storage.server, "control", 1.0)
    ledger_store = storage.ledger_store()
    for number in range(_CONTROL_ENTRIES):
        put(context, entries, ledger_store, entries.id(0, number), context.clock.now_s())
    ledger_store.close()


SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="failover/cache-entries",
        claim="When Redis is killed, it loses at most the writes that it acknowledged in its last two seconds.",
        section="8",
        needs=("redis",),
        run=_run_cache,
        judge=judge_durability(
            DurabilityPromise(
                "cache entries", control="without its append-only file, kill -9 of the cache", within_s=EVERYSEC_LOSS_S
            )
        ),
        source="Redis, src/aof.c, flushAppendOnlyFile; Redis documentation, Persistence",
        parameters={"rate_per_s": _CACHE.rate_per_s, "bound_s": EVERYSEC_LOSS_S, "outage_s": OUTAGE_S},
    ),
    Scenario(
        name="failover/object-store-puts",
        claim="When the object store is killed during uploads, every acknowledged object is complete and no "
        "partial upload is visible.",
        section="7",
        needs=("object-store",),
        run=_run_objects,
        judge=judge_durability(
            DurabilityPromise("objects", control="sim deleted acknowledged objects on purpose", unfinished=True)
        ),
        product_claim=True,
        source="Amazon S3 User Guide, strong read-after-write consistency, multipart upload; minio/warp",
        parameters={"rate_per_s": _OBJECTS.rate_per_s, "outage_s": OUTAGE_S},
    ),
)
