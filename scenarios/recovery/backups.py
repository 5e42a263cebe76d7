"""Shared by the recovery scenarios: backups under a prefix of the documented bucket, restored into a spare server."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.documented.backup.backing_up import back_up
from sim.documented.backup.catalogue import read_catalogue
from sim.documented.backup.keys import BackupKey, new_key
from sim.documented.backup.manifest import Manifest
from sim.documented.backup.places import BucketPlace
from sim.documented.backup.restoring import restore, verify
from sim.errors import BadInput, Refused, RigError
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.ledger_store import LedgerStore
from sim.servers.protocols.dump_protocol import DumpClient

from ..failover.durability import running_databases

_READINGS = 5
_NO_TABLE = "1146"


@dataclass(frozen=True, slots=True)
class LedgerTable:
    """A table that the scenario creates in a documented database, for the rows that it writes."""

    server: str
    schema: str
    name: str

    def ledger_store(self, context: ScenarioContext) -> LedgerStore:
        return context.servers.sql(self.server).ledger_store(self.schema, self.name)


@dataclass(frozen=True, slots=True)
class Backups:
    """The scenario's backups, encrypted with a key that it generates."""

    context: ScenarioContext
    bucket: str
    prefix: str
    place: BucketPlace
    key: BackupKey

    def take(self, *servers: str) -> Manifest:
        return self._take(servers, logs_only=False)

    def save_logs(self, *servers: str) -> None:
        try:
            self._take(servers, logs_only=True)
        except BadInput as error:
            self.context.record(ops.BACKUP, servers[0], Outcome.FAILED, logs_only=True, message=str(error))

    def _take(self, servers: Sequence[str], *, logs_only: bool) -> Manifest:
        context, began_s = self.context, self.context.clock.now_s()
        clients = [context.servers.dump_client(server) for server in servers]
        made = back_up(clients, self.place, self.key, context.clock, stack="scenario", logs_only=logs_only)
        took_s = round(context.clock.now_s() - began_s, 3)
        for server in servers:
            context.record(
                ops.BACKUP, server, Outcome.OK, logs_only=logs_only, took_s=took_s, size_bytes=made.size_bytes
            )
        return made

    def latest_s(self, backup: Manifest) -> int:
        """The last second that the saved binary logs cover."""
        return read_catalogue(self.place, self.key).latest_s(backup, backup.servers)

    def restore(self, backup: Manifest, table: LedgerTable, before_s: int | None = None) -> None:
        """Restore ``table``'s server into a spare one, and record its rows. ``before_s`` None: as of the backup."""
        context, began_s = self.context, self.context.clock.now_s()
        with context.control.spare_database(table.server) as spare:
            catalogue = read_catalogue(self.place, self.key)
            saved = [one for one in backup.servers if one.server == table.server]
            clients: Mapping[str, DumpClient] = {table.server: spare}
            dump_alone: list[str] = []
            try:
                recoveries = catalogue.recoveries(backup, saved, before_s)
                verify(recoveries, clients, self.place, self.key)
            except BadInput as error:
                context.record(ops.RESTORE, table.server, Outcome.FAILED, message=str(error), before_unix_s=before_s)
                return
            restore(
                recoveries,
                clients,
                self.place,
                self.key,
                loaded=lambda _: dump_alone.extend(sorted(_entries(spare, table))),
            )
            found = _entries(spare, table)
            context.record(
                ops.RESTORE,
                table.server,
                Outcome.OK,
                before_unix_s=before_s,
                took_s=round(context.clock.now_s() - began_s, 3),
                whole=sorted(entry for entry, whole in found.items() if whole),
                broken=sorted(entry for entry, whole in found.items() if not whole),
                dump_alone=dump_alone,
            )


def _entries(server: DumpClient, table: LedgerTable) -> Mapping[str, bool]:
    try:
        return server.read_ledger(table.schema, table.name)
    except Refused as refusal:
        if refusal.code == _NO_TABLE:
            return {}
        raise


@contextmanager
def own_backups(context: ScenarioContext) -> Iterator[Backups]:
    """Backups under a new prefix, removed afterwards; the bucket is removed too if it had to be created."""
    documented = context.topology.backups
    if documented is None:
        raise RigError("The topology has no section for backups.")
    store, bucket = context.servers.object_store(), documented.bucket
    is_new = bucket not in store.buckets()
    if is_new:
        store.make_private_bucket(bucket, documented.retention_days)
    prefix = f"sim-recovery-{context.rng.getrandbits(48):012x}/"
    place = BucketPlace(store, bucket, prefix)
    try:
        yield Backups(context, bucket, prefix, place, new_key())
    finally:
        place.remove("")
        if is_new:
            store.remove_bucket(bucket)


def choose_tables(context: ScenarioContext, count: int) -> Sequence[LedgerTable]:
    """Tables in that many databases, chosen by the seed."""
    databases = running_databases(context)
    if len(databases) < count:
        raise RigError(f"The scenario needs {count} databases.", next_step="start more services")
    table = f"sim_ledger_{context.rng.getrandbits(48):012x}"
    return [LedgerTable(d.deployment, d.schema_name, table) for d in context.rng.sample(databases, count)]


def record_server_time(context: ScenarioContext, server: str) -> None:
    """Record the server's clock against the history's, from the fastest of several queries: it is the most exact."""
    sql = context.servers.sql(server)
    readings = []
    for _ in range(_READINGS):
        asked_s = context.clock.now_s()
        unix_s = sql.now_s()
        answered_s = context.clock.now_s()
        readings.append((answered_s - asked_s, (asked_s + answered_s) / 2, unix_s))
    took_s, at_s, unix_s = min(readings)
    context.record_at(at_s, ops.SERVER_TIME, server, Outcome.OK, unix_s=unix_s, error_s=round(took_s / 2, 6))
