"""Every recovery scenario on the modelled platform, as in production, whose databases keep a binary log."""

from __future__ import annotations

import functools
from dataclasses import replace
from types import SimpleNamespace
from typing import Any, NoReturn

import pytest
from sim.scenarios.failover.durability import StorageServer, take_inventory
from sim.scenarios.recovery import cluster_drill
from sim.scenarios.recovery.table import SCENARIOS

from sim.checks.operations import BACKUP, INTENT, MIGRATION, SURVIVORS_INVENTORY
from sim.errors import Unreachable
from sim.history import only
from sim.load import writing
from sim.scenario import ScenarioContext
from sim.verdict import Status
from tests.fake.drill_rehearsal import Drill, Sabotage, judged, run
from tests.fake.sabotages.recovery_sabotages import RECOVERY_SABOTAGES

_BY_NAME = {scenario.name: scenario for scenario in SCENARIOS}
_every_scenario = pytest.mark.parametrize("name", tuple(_BY_NAME))


@functools.cache
def _drill(name: str) -> Drill:
    return run(_BY_NAME[name], environment="production")


def test_every_scenario_has_a_sabotage_a_source_and_a_claim() -> None:
    assert set(RECOVERY_SABOTAGES) == set(_BY_NAME)
    assert all(s.source and s.claim.endswith(".") for s in SCENARIOS)


@_every_scenario
def test_scenario_passes_on_a_conformant_platform(name: str) -> None:
    result = _drill(name).result
    assert result.verdict is Status.PASS, (result.reason, result.evidence)
    if "lost" in result.numbers:
        assert result.numbers["lost"] == 0
        assert result.numbers["control_lost" if name != "recovery/one-instant" else "acknowledged"] > 0
        assert (
            result.numbers["rto_ms"] > 0 or "no write failed" in result.reason or name == "recovery/store-node-cut-off"
        )


@pytest.mark.parametrize(
    ("name", "sabotage"), [(name, sabotage) for name, sabotages in RECOVERY_SABOTAGES.items() for sabotage in sabotages]
)
def test_scenario_fails_on_each_of_its_sabotages(name: str, sabotage: Sabotage) -> None:
    result = run(_BY_NAME[name], sabotage, environment="production").result
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)


@_every_scenario
def test_history_without_one_kind_of_observation_does_not_pass(name: str) -> None:
    drill = _drill(name)
    assert judged(drill.scenario, (), "production").verdict is Status.UNKNOWN
    # This scenario tries to read the backup, which shows that one was made.
    implied = {INTENT, BACKUP} if name == "recovery/private-backups" else {INTENT}
    for kind in {o.op for o in drill.observations} - implied:
        rest = [o for o in drill.observations if o.op != kind]
        assert judged(drill.scenario, rest, "production").verdict is not Status.PASS, kind


@pytest.mark.parametrize(("stalls", "status"), [(2, Status.PASS), (3, Status.FAIL)])
def test_read_after_a_failover_is_repeated_twice_and_the_result_says_so(
    stalls: int, status: Status, monkeypatch: pytest.MonkeyPatch
) -> None:
    left = iter(range(stalls))

    def stalling(context: ScenarioContext, storage: StorageServer, op: str, **options: Any) -> bool:
        def time_out() -> NoReturn:
            raise Unreachable("timed out")

        def connect() -> Any:
            stalls = op == SURVIVORS_INVENTORY and next(left, None) is not None
            return SimpleNamespace(inventory=time_out, close=lambda: None) if stalls else storage.ledger_store()

        return take_inventory(context, replace(storage, ledger_store=connect), op, **options)

    monkeypatch.setattr(cluster_drill, "take_inventory", stalling)
    result = run(_BY_NAME["recovery/mysql-primary-killed"], environment="production").result
    assert result.verdict is status
    assert result.reason.endswith("(after 2 repeats)")
    assert result.evidence[-1].endswith("(timed out)")


def test_migration_that_damaged_nothing_proves_nothing() -> None:
    drill = _drill("recovery/bad-migration")
    harmless = [replace(o, detail={"damaged": 0}) if o.op == MIGRATION else o for o in drill.observations]
    assert judged(drill.scenario, harmless, "production").verdict is Status.UNKNOWN


@pytest.mark.parametrize("name", ["recovery/backup-in-use", "recovery/damaged-backups", "recovery/private-backups"])
def test_scenario_that_needs_no_binary_log_passes_in_development(name: str) -> None:
    """Development's databases keep no binary log."""
    result = run(_BY_NAME[name]).result
    assert result.verdict is Status.PASS, (result.reason, result.evidence)


@_every_scenario
def test_scenario_deletes_its_backups_and_rows_and_leaves_all_servers_running(name: str) -> None:
    platform = _drill(name).platform
    assert "backups" not in platform.objects["minio"].buckets if platform.objects else True
    assert not any(any(database.entries.ledgers.values()) for database in platform.databases.values())
    assert {platform.control.state(spec.name).state for spec in platform.plan.servers} == {"running"}


def test_scenario_waits_for_writers_that_stall_after_the_dump(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without a row between the dump and the recovery point, the control would show nothing."""
    put = writing.put

    def put_after_a_stall(context: ScenarioContext, *arguments: Any) -> bool:
        for dump in only(context.history, BACKUP)[:1]:
            context.clock.sleep_s(max(0.0, context.origin_s + dump.t_s + 5.0 - context.clock.now_s()))
        return put(context, *arguments)

    monkeypatch.setattr(writing, "put", put_after_a_stall)
    result = run(_BY_NAME["recovery/dropped-table"], environment="production").result
    assert result.verdict is Status.PASS, (result.reason, result.evidence)
