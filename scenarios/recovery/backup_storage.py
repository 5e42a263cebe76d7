"""Checks how backups and binary logs are stored, and that a restore from a damaged backup is refused."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from sim.checks import operations as ops
from sim.documented.backup.catalogue import read_catalogue
from sim.documented.backup.keys import BackupKey, new_key
from sim.documented.backup.manifest import read_manifest
from sim.documented.backup.restoring import restore, verify
from sim.documented.checks import tables
from sim.documented.checks.facts import Fact, ask, equals, every, refused, setting
from sim.errors import BadInput
from sim.history import Outcome
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.protocols.dump_protocol import DumpClient

from ..conformance.mysql import each_database
from .backups import Backups, choose_tables, own_backups
from .checks.damaged_backups import judge_damages

_SECTION = "5"
_NEEDS = ("mysql", "object-store")
_ACCESS_DENIED = ("AccessDenied",)
_LOG = ("log_bin", "sync_binlog", "binlog_expire_logs_seconds")

_DAMAGES: Mapping[str, Callable[[bytes], bytes]] = {
    "altered": lambda intact: intact[:-1] + bytes([intact[-1] ^ 1]),
    "cut short": lambda intact: intact[: len(intact) // 2],
    "lost": lambda _: b"",
}


def _restore_damaged(context: ScenarioContext) -> None:
    """Damage one part at a time, try to restore, and repair the part before the next."""
    (table,) = choose_tables(context, 1)
    with own_backups(context) as backups, context.control.spare_database(table.server) as spare:
        backup = backups.take(table.server)
        folder = f"{backup.id}/{table.server}/"
        log = next((key for key in backups.place.keys(folder) if not key.startswith(f"{folder}dump")), "")
        for part in (f"{folder}dump/00000", log, f"{backup.id}/manifest.json"):
            intact = backups.place.read(part) or b""
            for damage, apply_damage in _DAMAGES.items():
                if intact:
                    backups.place.remove(part)
                    if damaged := apply_damage(intact):
                        backups.place.write(part, damaged)
                    _attempt(backups, backup.id, spare, backups.key, damage=damage, part=part)
                    backups.place.write(part, intact)
        other = new_key()
        _attempt(backups, backup.id, spare, other, damage="under another key", part=other.name)
        _attempt(backups, backup.id, spare, backups.key, damage="", part="")


def _attempt(backups: Backups, backup_id: str, spare: DumpClient, key: BackupKey, *, damage: str, part: str) -> None:
    """Restore, and record whether that was refused. Without ``damage`` it is the control, which must succeed."""
    message = ""
    try:
        backup = read_manifest(backups.place, key, backup_id)
        recoveries = read_catalogue(backups.place, key).recoveries(backup, backup.servers)
        servers = {one.server: spare for one in recoveries}
        verify(recoveries, servers, backups.place, key)
        restore(recoveries, servers, backups.place, key)
    except BadInput as error:
        message = str(error)
    outcome = Outcome.FAILED if message else Outcome.OK
    found = list(spare.databases())
    backups.context.record(
        ops.DAMAGE, spare.name, outcome, damage=damage, part=part, message=message, overwritten=found
    )


def _observe_bucket(context: ScenarioContext) -> None:
    (table,) = choose_tables(context, 1)
    store = context.servers.object_store()
    with own_backups(context) as backups:
        backup = backups.take(table.server)
        bucket, key = backups.bucket, f"{backups.prefix}{backup.id}/manifest.json"
        ask(context, ops.LIFECYCLE, bucket, lambda: store.lifecycle(bucket))
        ask(context, ops.ROUND_TRIP, bucket, lambda: store.get(bucket, key).accepted)
        ask(context, ops.anonymous("get"), bucket, lambda: _answer(store.anonymous_get(bucket, key)))
        ask(context, ops.anonymous("list"), bucket, lambda: _answer(store.anonymous_list(bucket)))


def _answer(found: Any) -> Mapping[str, Any]:
    return {"accepted": found.accepted, "code": found.code, "message": f"HTTP {found.status}"}


def _on_bucket(value: Callable[[Evidence], Any]) -> Callable[[Evidence], Mapping[str, Any]]:
    return lambda e: {e.topology.backups.bucket: value(e)} if e.topology.backups else {}


def _retention_days(evidence: Evidence) -> int:
    return evidence.topology.backups.retention_days if evidence.topology.backups else 0


def _expiry_problem(observed: Any, documented: Any) -> str:
    return (
        "" if list(observed.values()) == [documented] else f"backups expire by {observed}, not after {documented} days"
    )


def _variable(name: str, value: str, holds: str) -> Fact:
    return Fact(ops.VARIABLES, _SECTION, lambda e: tables.on_databases(e, value), setting(name), holds)


def _log_retention_problem(observed: Any, interval_s: Any) -> str:
    kept_s = float(observed.get(_LOG[2], 0))
    return "" if kept_s >= interval_s else f"binary logs are deleted after {kept_s:g} s, before the next backup"


def _interval_s(evidence: Evidence) -> Mapping[str, float]:
    return tables.on_databases(evidence, evidence.topology.backups.interval_s) if evidence.topology.backups else {}


SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="recovery/binary-log",
        claim="Each database writes a binary log, syncs it to disk at every commit, and keeps it until the "
        "next backup.",
        section=_SECTION,
        needs=("mysql",),
        run=each_database(lambda c, spec, sql: ask(c, ops.VARIABLES, spec.name, lambda: sql.variables(*_LOG)) and None),
        judge=every(
            _variable(_LOG[0], "ON", "the binary log is on"),
            _variable(_LOG[1], "1", "it is synced at every commit"),
            Fact(ops.VARIABLES, _SECTION, _interval_s, _log_retention_problem, "it is kept until the next backup"),
        ),
        essential=False,
        source="MySQL 8.0 manual, sync_binlog and binlog_expire_logs_seconds",
    ),
    Scenario(
        name="recovery/private-backups",
        claim="Backups are in a bucket that anonymous clients cannot read, and expire after the documented time.",
        section=_SECTION,
        needs=_NEEDS,
        run=_observe_bucket,
        judge=every(
            Fact(ops.LIFECYCLE, _SECTION, _on_bucket(_retention_days), _expiry_problem, "backups expire by rule"),
            Fact(
                ops.ROUND_TRIP, _SECTION, _on_bucket(lambda _: True), equals("reading with the key"), "the key can read"
            ),
            Fact(
                ops.anonymous("get"),
                _SECTION,
                _on_bucket(lambda _: _ACCESS_DENIED),
                refused,
                "anonymous reads are refused",
            ),
            Fact(
                ops.anonymous("list"),
                _SECTION,
                _on_bucket(lambda _: _ACCESS_DENIED),
                refused,
                "anonymous listing is refused",
            ),
        ),
        essential=False,
        source="the document, sections 5 and 7",
    ),
    Scenario(
        name="recovery/damaged-backups",
        claim="A backup that is altered, truncated, partly missing or made with another key is refused with "
        "the part named, and nothing is overwritten.",
        section=_SECTION,
        needs=_NEEDS,
        run=_restore_damaged,
        judge=judge_damages,
        essential=False,
        source="MySQL 8.0 manual, 9.5 Point-in-Time (Incremental) Recovery: replaying needs every log in sequence",
    ),
)
