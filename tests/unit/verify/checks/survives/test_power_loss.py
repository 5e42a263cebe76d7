"""Step 5: a power loss and the settings of the running server, from histories."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.checks import operations as ledger
from sim.history import Outcome
from sim.verify.checks.survives.data.power_loss import judge_power_loss
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.drills.faults import kill
from sim.verify.events import operations as ops
from tests.unit.samples.stores_sample import on_pvc
from tests.unit.samples.verifications.verify_live_sample import NOT_READY, inventory_of, seen
from tests.unit.verify.checks.survives.power_loss_helpers import (
    MYSQL,
    ONCE_A_SECOND,
    POSTGRES,
    SAFE,
    history,
    judged,
    outcome,
)

REDIS = on_pvc("redis:7", "/data", args=["--appendonly", "yes"])
MINIO = on_pvc("minio/minio", "/data", args=["server", "/data"])
REPAIRED = on_pvc("mysql:8.0", "/var/lib/mysql")
REPAIRED["spec"]["template"]["spec"]["initContainers"] = [{"name": "repair", "image": "busybox"}]


@pytest.mark.parametrize(
    ("server", "settings", "loss", "expected"),
    [
        (MYSQL, SAFE, {}, {"writes-lost": "PASS", "unsafe-flush": "PASS"}),
        (MYSQL, SAFE, {"lost": 1}, {"writes-lost": "critical"}),
        (MYSQL, ONCE_A_SECOND, {"lost": 7}, {"unsafe-flush": "warning"}),
        (MYSQL, ONCE_A_SECOND, {"lost": 35}, {"unsafe-flush": "warning"}),
        (MYSQL, ONCE_A_SECOND, {}, {"unsafe-flush": "warning"}),
        (MYSQL, ONCE_A_SECOND, {"lost": 7, "broken": ["0.1"]}, {"writes-lost": "critical", "unsafe-flush": "warning"}),
        (POSTGRES, {"fsync": "off"}, {"lost": 40}, {"unsafe-flush": "critical"}),
        (POSTGRES, {"fsync": "off"}, {}, {"unsafe-flush": "warning"}),
        (REDIS, {"appendonly": "yes", "appendfsync": "everysec"}, {"lost": 7}, {"unsafe-flush": "warning"}),
        (REDIS, {"appendonly": "yes", "appendfsync": "everysec"}, {}, {"unsafe-flush": "warning"}),
        (MINIO, {}, {"lost": 1}, {"unsafe-flush": "warning"}),
        (REDIS, {"appendonly": "yes", "appendfsync": "always"}, {"lost": 7}, {"writes-lost": "warning"}),
    ],
)
def test_a_loss_inside_a_configured_window_is_a_warning_and_any_other_is_not(server, settings, loss, expected):
    assert outcome(judged(server, history(server, settings, **loss))) == expected


@pytest.mark.parametrize(
    ("server", "settings", "expected"),
    [
        (REDIS, {"appendonly": "yes", "appendfsync": "everysec"}, {("unsafe-flush", "warning")}),
        (REDIS, {"appendonly": "yes", "appendfsync": "always"}, {("does-not-recover", "error")}),
        (REPAIRED, SAFE, set()),
        (POSTGRES, {"fsync": "off"}, {("unsafe-flush", "critical")}),
        (MYSQL, ONCE_A_SECOND, {("does-not-recover", "error"), ("unsafe-flush", "warning")}),
    ],
)
def test_a_server_that_does_not_start_again_is_an_error_unless_its_unsynced_log_explains_it(server, settings, expected):
    cause = {"reason": "CrashLoopBackOff", "message": "", "definite": True}
    down = [
        replace(each, outcome=Outcome.FAILED, detail={**each.detail, **NOT_READY, **cause})
        if each.detail.get("phase") == "heal"
        else each
        for each in history(server, settings)[:-1]
    ]
    results = [each for check in (judge_survives, judge_power_loss) for each in check(down, inventory_of(server))]
    assert {(each.rule.name, each.severity) for each in results if each.status == "FAIL"} == expected


def test_the_finding_has_the_count_and_the_setting():
    found = judged(MYSQL, history(MYSQL, ONCE_A_SECOND, lost=7))["unsafe-flush"]
    assert (
        found.message == "7 of 60 acknowledged rows were lost in a power loss, with innodb_flush_log_at_trx_commit=2."
    )
    assert (found.numbers["lost"], found.fix) == (7, "Set innodb_flush_log_at_trx_commit to 1.")


def test_without_evidence_nothing_passes():
    def unless(op):
        observations = history(MYSQL, SAFE)
        index = [observation.op for observation in observations].index(op)
        observations[index] = replace(observations[index], outcome=Outcome.INDETERMINATE)
        return outcome(judged(MYSQL, observations))

    assert not list(judge_power_loss((), inventory_of(MYSQL)))
    assert "writes-lost" not in unless(ledger.FAULT)
    assert "unsafe-flush" not in unless(ops.SETTINGS)
    assert outcome(judged(MYSQL, history(MYSQL, SAFE)[:-1]))["writes-lost"] == "UNKNOWN"


def test_a_kill_that_loses_nothing_is_no_proof_and_withdraws_nothing():
    found = judged(MYSQL, history(MYSQL, ONCE_A_SECOND, drill=kill.DRILL))
    assert outcome(found) == {"writes-lost": "PASS", "unsafe-flush": "warning"}
    assert "says nothing about a power loss" in found["writes-lost"].message


@pytest.mark.parametrize(("running", "is_passed"), [("no", False), ("yes", True)])
def test_a_redis_that_runs_without_the_log_of_its_manifest_is_not_said_to_sync(running, is_passed):
    before = history(REDIS, {"appendonly": running, "appendfsync": "always"})[:5]
    assert [each.status for each in judge_power_loss(before, inventory_of(REDIS))] == ["PASS"] * is_passed


@pytest.mark.parametrize(
    ("tag", "queue_type", "severity"),
    [("3.13", "classic", "warning"), ("4.1", "classic", "critical"), ("3.13", "quorum", "critical")],
)
def test_a_classic_queue_of_another_major_version_shows_only_a_likely_loss(tag, queue_type, severity):
    broker = on_pvc(f"rabbitmq:{tag}", "/var/lib/rabbitmq")
    versions = {broker["spec"]["template"]["spec"]["containers"][0]["name"]: "4.0.5"}
    start = seen(ops.START, broker, part=ops.STARTS, stand_ins=[], versions=versions)
    model = seen(ops.QUEUE_MODEL, broker, part=ops.SURVIVES, queue="jobs", type=queue_type)
    assert outcome(judged(broker, [start, model, *history(broker, {}, lost=7)])) == {"writes-lost": severity}


@pytest.mark.parametrize(
    ("settings", "lost", "expected"),
    [
        ({"role": "standalone", "w": "1", "journal": "false"}, 1, "PASS"),
        ({"role": "standalone", "w": "1", "journal": "false"}, 20, "critical"),
        ({"role": "standalone", "w": "1", "journal": "true"}, 1, "critical"),
        ({"role": "standalone", "w": "1", "journal": "true"}, 0, "PASS"),
        ({"role": "member", "w": "majority", "journal": "true"}, 1, "critical"),
        ({"role": "member", "w": "1", "journal": "false"}, 1, "critical"),
    ],
)
def test_a_killed_mongodb_may_lose_only_what_its_journal_was_not_waited_for(settings, lost, expected):
    server = on_pvc("mongo:7", "/data/db")
    results = judged(server, history(server, settings, lost=lost, drill=kill.DRILL))
    assert outcome(results)["writes-lost"] == expected


@pytest.mark.parametrize(
    ("appendfsync", "lost", "expected"), [("everysec", 1, "PASS"), ("always", 1, "warning"), ("always", 0, "PASS")]
)
def test_a_killed_redis_may_lose_its_latest_writes_unless_it_syncs_each(appendfsync, lost, expected):
    settings = {"appendonly": "yes", "appendfsync": appendfsync}
    results = judged(REDIS, history(REDIS, settings, lost=lost, drill=kill.DRILL))
    assert outcome(results)["writes-lost"] == expected


@pytest.mark.parametrize("lost", [0, 1])
def test_a_pass_with_a_loss_says_why_it_is_one(lost):
    server, settings = on_pvc("mongo:7", "/data/db"), {"role": "standalone", "w": "1", "journal": "false"}
    results = judged(server, history(server, settings, lost=lost, drill=kill.DRILL))
    assert ("only the latest, which a crash may take" in results["writes-lost"].message) == bool(lost)
