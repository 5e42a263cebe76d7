"""Journeys through real programs: each mistake costs orders, and its healthy twin loses and repeats none."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml

from tests.docker.programs.journey_manifests import journey_in, shop_with_sqlite, shop_with_worker
from tests.docker.verify.verify_journeys_helpers import not_passed, verify
from tests.recordings.kept_runs import keep_run


@pytest.mark.gate
@pytest.mark.recorded
@pytest.mark.alone  # beside another test a write takes longer than its job, so no worker gets a backlog
def test_orders_that_are_lost_or_done_twice(tmp_path: Path) -> None:
    objects = [
        *shop_with_worker("early", "takes-jobs-early"),
        *shop_with_worker("twice", "is-not-idempotent"),
        *shop_with_worker("healthy", ""),
        *shop_with_sqlite("forgetful", {"emptyDir": {}}),
        *shop_with_sqlite("lasting", {"persistentVolumeClaim": {"claimName": "data"}}),
    ]
    journeys = [
        journey_in(name, reads=name == "twice") for name in ("early", "twice", "healthy", "forgetful", "lasting")
    ]

    results = verify(tmp_path, objects, journeys, "--drills", "kill,delete")
    keep_run("journeys", tmp_path / "reports/verify/latest")

    assert not_passed(results) == {
        ("journey-loses-writes", "Deployment early/worker"),
        ("journey-repeats-writes", "Deployment twice/worker"),
        ("journey-loses-writes", "Deployment forgetful/web"),
    }
    passed = {result["subject"]: result for result in results if result["status"] == "PASS"}
    assert passed["Deployment healthy/worker"]["facts"]["drills"] == ["pod killed", "pod deleted"]
    assert passed["Deployment healthy/worker"]["evidence"][0].endswith("list orders of cache")
    assert passed["Deployment lasting/web"]["evidence"][0].endswith("table orders in /data/shop.db of web")


@pytest.mark.recorded
def test_a_kill_in_the_middle_of_a_write_finds_what_a_sample_in_time_would_miss(tmp_path: Path) -> None:
    defects = {
        "early": "takes-jobs-early",
        "twice": "is-not-idempotent",
        "halved": "stores-then-publishes",
        "healthy": "has-an-outbox",
    }
    objects = [each for name, defect in defects.items() for each in shop_with_worker(name, defect, job_s=0.005)]

    results = verify(tmp_path, objects, [journey_in(name, reads=False) for name in defects], "--drills", "mid-write")
    keep_run("mid-write", tmp_path / "reports/verify/latest")

    assert not_passed(results) == {
        ("journey-loses-writes", "Deployment early/worker"),
        ("journey-repeats-writes", "Deployment twice/worker"),
        ("journey-half-done", "Deployment halved/web"),
        # Their writes come to rest in one place.
        ("journey-half-done", "Deployment early/web"),
        ("journey-half-done", "Deployment twice/web"),
    }
    assert sum(result["status"] == "FAIL" for result in results) == 3


def test_a_web_server_that_answers_gets_but_takes_no_more_orders(tmp_path: Path) -> None:
    objects = [*shop_with_worker("stuck", "gives-up"), *shop_with_worker("healthy", "")]
    journeys = [journey_in(name, reads=False) for name in ("stuck", "healthy")]

    results = verify(tmp_path, objects, journeys, "--drills", "outage")

    assert not_passed(results) == {("does-not-reconnect", "Deployment stuck/web")}
    (stuck,) = (result for result in results if result["status"] == "FAIL")
    assert (stuck["severity"], stuck["evidence"][0]) == (
        "error",
        "no write was acknowledged: POST /orders answered 503",
    )


def test_a_job_with_only_a_key_is_lost_unless_something_has_that_key(tmp_path: Path) -> None:
    objects = [*shop_with_worker("leasing", "by-key-with-leases"), *shop_with_worker("losing", "by-key")]
    journeys = [journey_in(name, reads=False) for name in ("leasing", "losing")]

    results = verify(tmp_path, objects, journeys, "--drills", "kill")

    assert {(each["rule"], each["subject"], each["severity"]) for each in results if each["status"] != "PASS"} == {
        ("journey-writes-stuck", "Deployment leasing/worker", "warning"),
        ("journey-loses-writes", "Deployment losing/worker", "critical"),
    }


def test_pods_that_do_not_share_their_files(tmp_path: Path) -> None:
    pvc = {"persistentVolumeClaim": {"claimName": "data"}}
    objects = [*shop_with_sqlite("divided", {"emptyDir": {}}, replicas=2), *shop_with_sqlite("shared", pvc, replicas=2)]
    journeys = [journey_in(name, reads=False) for name in ("divided", "shared")]

    results = verify(tmp_path, objects, journeys, "--drills", "none")

    assert not_passed(results) == {("journey-fails", "Deployment divided/web")}


def test_the_next_drill_gets_workloads_that_work(tmp_path: Path) -> None:
    objects = [*shop_with_worker("paused", "pauses-for-good"), *shop_with_worker("healthy", "")]
    journeys = [journey_in(name, reads=False) for name in ("paused", "healthy")]

    results = verify(tmp_path, objects, journeys, "--drills", "outage,hang", "--jobs", "1")

    (stuck,) = (result for result in results if result["status"] != "PASS")
    assert (stuck["rule"], stuck["subject"]) == ("journey-writes-stuck", "Deployment paused/worker")
    assert stuck["facts"]["drills"] == ["outage"]
    notes = json.loads((tmp_path / "reports/verify/latest/verify.json").read_text())["notes"]
    assert [note for note in notes if "anew" in note] == [
        "the workloads were installed anew, since journey paused had stopped"
    ]


def test_orders_across_an_upgrade(tmp_path: Path) -> None:
    pvc = {"persistentVolumeClaim": {"claimName": "data"}}
    old = [*shop_with_sqlite("forgetful", pvc), *shop_with_sqlite("lasting", pvc)]
    new = [*shop_with_sqlite("forgetful", {"emptyDir": {}}), *shop_with_sqlite("lasting", pvc)]
    for deployment in (each for each in new if each["kind"] == "Deployment"):
        deployment["spec"]["template"]["metadata"]["annotations"] = {"version": "2"}
    (tmp_path / "old.yaml").write_text(yaml.safe_dump_all(old))
    journeys = [journey_in(name, reads=False) for name in ("forgetful", "lasting")]

    results = verify(tmp_path, new, journeys, "--against", "old.yaml", "--drills", "upgrade")

    assert not_passed(results) == {("upgrade-loses-data", "Deployment forgetful/web")}
    assert ("upgrade-loses-data", "Deployment lasting/web") in {(each["rule"], each["subject"]) for each in results}
