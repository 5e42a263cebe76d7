"""Point-in-time recovery: to before a mistake, after a lost volume, and of two databases to the same second."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from contextlib import closing, suppress
from functools import partial

from sim.checks import operations as ops
from sim.documented.checks.facts import Judge
from sim.errors import SimError
from sim.faults.kill import Kill
from sim.history import Outcome
from sim.load.pacing import Progress
from sim.load.writing import Entries, writing
from sim.scenario import Scenario, ScenarioContext
from sim.servers.ledger_store import LedgerStore
from sim.servers.protocols.messaging_protocol import OperationResult

from ..failover.broker.broker_drills import wait_for_confirms, wait_under_load
from .backups import LedgerTable, choose_tables, own_backups, record_server_time
from .checks.point_in_time import (
    judge_backup_in_use,
    judge_bad_migration,
    judge_dropped_table,
    judge_lost_volume,
    judge_one_instant,
)

_RATE_PER_S = 50.0
_WRITERS = 2
_STEADY_S = 2.0
_SOURCE = "MySQL 8.0 manual, 9.5 Point-in-Time (Incremental) Recovery; NIST SP 800-34 rev. 1, 3.2.1"


def _keep_writing(context: ScenarioContext, progress: Progress) -> None:
    """Wait for a new row, then for more than a second: recovery points are whole seconds, and need rows before them."""
    wait_for_confirms(context, progress, 1, since_s=context.clock.now_s())
    wait_under_load(context, progress, _STEADY_S)


def _back_up_under_load(context: ScenarioContext) -> None:
    (table,) = choose_tables(context, 1)
    try:
        with own_backups(context) as backups:
            with writing(context, _entries(table), lambda: table.ledger_store(context)) as progress:
                _keep_writing(context, progress)
                backup = backups.take(table.server)
                _keep_writing(context, progress)
            backups.restore(backup, table)
    finally:
        _clear(context, table)


def _drop(context: ScenarioContext, table: LedgerTable) -> None:
    _clear(context, table)
    context.record(ops.DROP, table.server, Outcome.OK)


def _migrate(context: ScenarioContext, table: LedgerTable) -> None:
    context.servers.sql(table.server).damage_ledger(table.schema, table.name)
    with closing(table.ledger_store(context)) as store:
        damaged = sum(not whole for whole in store.inventory().values())
    context.record(ops.MIGRATION, table.server, Outcome.OK, damaged=damaged)


def _restore_to_before(mistake: Callable[[ScenarioContext, LedgerTable], None], context: ScenarioContext) -> None:
    (table,) = choose_tables(context, 1)
    sql = context.servers.sql(table.server)
    try:
        with own_backups(context) as backups:
            with writing(context, _entries(table), lambda: table.ledger_store(context)) as progress:
                _keep_writing(context, progress)
                backup = backups.take(table.server)
                _keep_writing(context, progress)
                record_server_time(context, table.server)
                mistake_s = sql.now_s()
                mistake(context, table)
                _keep_writing(context, progress)
            backups.save_logs(table.server)
            backups.restore(backup, table, math.floor(mistake_s))
    finally:
        _clear(context, table)


def _lose_a_volume(context: ScenarioContext) -> None:
    (table,) = choose_tables(context, 1)
    sql = context.servers.sql(table.server)
    try:
        with (
            own_backups(context) as backups,
            writing(context, _entries(table), lambda: table.ledger_store(context)) as progress,
        ):
            _keep_writing(context, progress)
            backup = backups.take(table.server)
            _keep_writing(context, progress)
            backups.save_logs(table.server)
            record_server_time(context, table.server)
            _keep_writing(context, progress)
            # Nothing is read from this server's volume from here on, which simulates its loss.
            with Kill(table.server, ready=lambda: bool(sql.version())).inject(context):
                progress.stop.set()
                backups.restore(backup, table, backups.latest_s(backup))
    finally:
        _clear(context, table)


def _restore_two(context: ScenarioContext) -> None:
    first, second = choose_tables(context, 2)
    try:
        with own_backups(context) as backups:
            entries = Entries(ops.WRITE, first.server, "pair", _RATE_PER_S, _WRITERS)
            with writing(context, entries, lambda: _Pairs(context, first, second)) as progress:
                _keep_writing(context, progress)
                backup = backups.take(first.server, second.server)
                _keep_writing(context, progress)
                record_server_time(context, first.server)
                before_s = math.floor(context.servers.sql(first.server).now_s())
                _keep_writing(context, progress)
            backups.save_logs(first.server, second.server)
            for table in (first, second):
                backups.restore(backup, table, before_s)
    finally:
        for table in (first, second):
            _clear(context, table)


class _Pairs:
    """Writes each entry to one database and then to another, as an order and then its delivery."""

    def __init__(self, context: ScenarioContext, first: LedgerTable, second: LedgerTable) -> None:
        self._stores = (first.ledger_store(context), second.ledger_store(context))

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        for store in self._stores:
            result = store.write(id)
            if result.outcome is not Outcome.OK:
                # The first database may have the entry already.
                return OperationResult(id, Outcome.INDETERMINATE, result.message)
        return result

    def begin(self, id: str) -> bool:  # noqa: A002 - the entry's name
        return self._stores[0].begin(id)

    def inventory(self) -> Mapping[str, bool]:
        return self._stores[0].inventory()

    def clear(self) -> None:
        for store in self._stores:
            store.clear()

    def close(self) -> None:
        for store in self._stores:
            store.close()


def _entries(table: LedgerTable) -> Entries:
    return Entries(ops.WRITE, table.server, "row", _RATE_PER_S, _WRITERS)


def _clear(context: ScenarioContext, table: LedgerTable) -> None:
    store: LedgerStore = table.ledger_store(context)
    with suppress(SimError):
        store.clear()
    store.close()


def _scenario(
    name: str, claim: str, run: Callable[[ScenarioContext], None], judge: Judge, source: str = _SOURCE
) -> Scenario:
    return Scenario(
        name=f"recovery/{name}",
        claim=claim,
        section="5",
        needs=("mysql", "object-store"),
        run=run,
        judge=judge,
        essential=False,
        source=source,
        parameters={"rate_per_s": _RATE_PER_S, "writers": float(_WRITERS)},
    )


SCENARIOS: tuple[Scenario, ...] = (
    _scenario(
        "backup-in-use",
        "A backup of a database under load is consistent: it has everything committed before it began, "
        "and no partial transaction.",
        _back_up_under_load,
        judge_backup_in_use,
        "MySQL 8.0 manual, mysqldump --single-transaction",
    ),
    _scenario(
        "dropped-table",
        "A table that is dropped under load is restored to the second before the drop, with every row.",
        partial(_restore_to_before, _drop),
        judge_dropped_table,
    ),
    _scenario(
        "bad-migration",
        "A table that a migration damages under load is restored to the second before it, with every row complete.",
        partial(_restore_to_before, _migrate),
        judge_bad_migration,
    ),
    _scenario(
        "lost-volume",
        "When a database's volume is lost, another server recovers everything committed before the last "
        "binary log was saved.",
        _lose_a_volume,
        judge_lost_volume,
    ),
    _scenario(
        "one-instant",
        "Two databases restored to the same second are consistent: writes finished before it are in "
        "both, later ones in neither.",
        _restore_two,
        judge_one_instant,
    ),
)
