"""The run of a CronJob is judged as a Job's, and a loss of data is found at the CronJob that has caused it."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from sim.clock import SystemClock
from sim.history import History, Outcome
from sim.manifests.discover.connections.dependencies import names_outside_host
from sim.result import Result
from sim.servers.discovered.usage import DataPlace, Location, LocationRole
from sim.verdict import Fidelity, Status
from sim.verify.checks.survives.cron_jobs import judge_cron_jobs
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.common import NotReady
from sim.verify.events.cron_jobs import ContentsCompared, CronJobRun, CronJobSkipped, WritesReadBack
from sim.verify.events.event import Event
from tests.unit.samples.verifications.verify_live_sample import (
    cron_job,
    deployment,
    env,
    inventory_of,
    outcomes,
    service,
    subject,
)

_DB, _REDIS = deployment("db", "mysql:8.0"), deployment("redis", "redis:7")
_BACKUP, _CLEAN_UP = (cron_job(name, env=env(DB_HOST="db")) for name in ("backup", "clean-up"))
_INVENTORY = inventory_of(_DB, _REDIS, service("db", 3306), _BACKUP, _CLEAN_UP)
_ORDERS, _ARCHIVE = (
    DataPlace(subject(_DB), Location("table", name, LocationRole.STORED)) for name in ("orders", "archive")
)
_DUMP = DataPlace("StatefulSet shop/s3", Location("bucket", "backups", LocationRole.STORED))
_DENIED = "mysqldump: Got error: 1045: Access denied for user"
_COMPLETED = CronJobRun(
    target=subject(_BACKUP),
    outcome=Outcome.OK,
    wanted=1,
    after_s=3.0,
    restarts=0,
    fidelity=Fidelity.DOCUMENTED,
    own_program=True,
    stand_ins=(),
    versions={},
    needs=(subject(_DB),),
)
_KEPT = WritesReadBack(target=subject(_BACKUP), outcome=Outcome.OK, journey="order", written=3)
_GONE = replace(_KEPT, missing=3, before=(_ORDERS,))
_SAME = ContentsCompared(target=subject(_BACKUP), outcome=Outcome.OK, holder=subject(_DB))
_EMPTIED = replace(_SAME, emptied=("table orders",))
_FLUSHED = replace(_SAME, holder=subject(_REDIS), is_flushed=True, is_wiped=True)


def _failed(log: str, reason: str = "BackoffLimitExceeded", *, definite: bool = True, **more: Any) -> CronJobRun:
    cause = NotReady(
        reason=reason, message="", container="main", definite=definite, doubt="", uncreated=0, log=log, evidence=""
    )
    return replace(_COMPLETED, outcome=Outcome.FAILED, cause=cause, **more)


_RUNNING = _failed("", "NotReady", definite=False)


def _judged(*events: Event) -> list[Result]:
    recorder = Recorder(History(), SystemClock(), 0.0, ops.CRON_JOBS)
    for event in events:
        recorder.record(event)
    return list(judge_cron_jobs(tuple(recorder.history), _INVENTORY))


def _in_a_word(results: list[Result], rule: str) -> str:
    (result,) = (result for result in results if result.rule.name == rule)
    return "not checked" if result.not_checked else outcomes(results, rule)[0][0]


@pytest.mark.parametrize(
    ("run", "expected"),
    [
        (_COMPLETED, "PASS"),
        (replace(_COMPLETED, log="saved 3 tables, 0 errors"), "PASS"),
        (replace(_COMPLETED, log=_DENIED), "warning"),
        (_failed(_DENIED), "error"),
        (_failed(_DENIED, names_outside_host=True), "error"),
        (_failed("sh: pg_dump: not found", names_outside_host=True, down=(subject(_DB),)), "error"),
        (_failed("", "OOMKilled", names_outside_host=True), "error"),
        (_failed("", "FailedAttachVolume"), "error"),
        (_failed("", "DeadlineExceeded"), "warning"),
        (_failed("curl: (6) Could not resolve host"), "error"),
        (_failed("curl: (6) Could not resolve host", names_outside_host=True), "UNKNOWN"),
        (_failed("fatal error: Unable to locate credentials"), "UNKNOWN"),
        (_failed(_DENIED, down=(subject(_DB),)), "UNKNOWN"),
        (_failed(_DENIED, needs=("StatefulSet sim-supplied/db",)), "UNKNOWN"),
        (_RUNNING, "not checked"),
        (replace(_RUNNING, dropped_to=(subject(_DB),)), "error"),
        (CronJobSkipped(target=subject(_BACKUP), outcome=Outcome.OK, message="it has no image"), "not checked"),
    ],
)
def test_a_run_fails_only_for_what_would_fail_in_production(run: Event, expected: str) -> None:
    assert _in_a_word(_judged(run), "cronjob-fails") == expected


@pytest.mark.parametrize(
    ("seen", "expected"),
    [
        ((_KEPT, _SAME), "PASS"),
        ((_GONE, _EMPTIED), "critical"),
        ((replace(_GONE, after=(_ARCHIVE,)), _EMPTIED), "PASS"),
        ((replace(_GONE, after=(_DUMP,)), _EMPTIED), "warning"),
        ((replace(_GONE, after=(_ORDERS,)),), "warning"),
        ((replace(_GONE, before=(_ORDERS, _ARCHIVE), after=(_ARCHIVE,)),), "critical"),
        ((replace(_GONE, after=(_ARCHIVE,), message="GET /orders answered 500"),), "warning"),
        ((_KEPT, _EMPTIED), "warning"),
        ((replace(_EMPTIED, is_wiped=True),), "critical"),
        ((replace(_SAME, is_wiped=True),), "PASS"),
        ((_FLUSHED,), "warning"),
        ((replace(_FLUSHED, holds_jobs=True),), "critical"),
        ((replace(_KEPT, outcome=Outcome.FAILED), _SAME), "UNKNOWN"),
        ((_KEPT, replace(_SAME, outcome=Outcome.FAILED)), "UNKNOWN"),
        ((replace(_KEPT, outcome=Outcome.FAILED, written=0),), "not checked"),
        ((), "not checked"),
    ],
)
def test_only_the_loss_of_new_data_is_an_error(seen: tuple[Event, ...], expected: str) -> None:
    assert _in_a_word(_judged(_COMPLETED, *seen), "cronjob-deletes-data") == expected


def test_no_history_passes_nothing() -> None:
    assert not _judged()


def test_a_run_that_did_not_complete_does_not_show_that_it_keeps_the_data() -> None:
    assert not outcomes(_judged(_failed(_DENIED), _KEPT), "cronjob-deletes-data")
    assert _in_a_word(_judged(_failed(_DENIED), _GONE), "cronjob-deletes-data") == "critical"
    assert _in_a_word(_judged(_RUNNING, _GONE), "cronjob-deletes-data") == "warning"


@pytest.mark.parametrize(
    ("log", "expected"), [("ERROR 1146: Table 'shop.orders' doesn't exist", Status.UNKNOWN), (_DENIED, Status.FAIL)]
)
def test_a_backup_is_not_blamed_for_what_an_earlier_clean_up_has_dropped(log: str, expected: Status) -> None:
    clean_up = (replace(event, target=subject(_CLEAN_UP)) for event in (_COMPLETED, _GONE))
    (of_backup,) = (result for result in _judged(*clean_up, _failed(log)) if result.subject == subject(_BACKUP))
    assert of_backup.status is expected


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("aws s3 cp dump s3://backups/", True),
        ("curl https://ping.example.org/1", True),
        ("curl http://db.shop:3306/", False),
        ("curl http://misspelt.shop.svc/", False),
    ],
)
def test_a_url_in_a_command_may_be_outside_the_cluster(command: str, *, expected: bool) -> None:
    inventory = inventory_of(_DB, service("db", 3306), cron_job("backup", command=["sh", "-c", command]))
    assert names_outside_host(inventory.scheduled[0], inventory) is expected
