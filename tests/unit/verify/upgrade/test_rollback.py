"""The way back to the old version, and what the upgrade did beside its rollouts."""

from __future__ import annotations

import pytest

from sim.history import Observation, Outcome
from sim.result import Result, Severity
from sim.verdict import Status
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.upgrade.rollback import judge_rollback
from sim.verify.checks.survives.upgrade.side_effects import judge_costs, judge_side_effects
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, made, seen, service
from tests.unit.verify.upgrade.cluster import CRASHES, database, hook

_WEB = deployment("web", "shop/app:1")


def _failed(results: list[Result]) -> set[tuple[str, str]]:
    return {(each.rule.name, each.subject.rpartition("/")[2]) for each in results if each.status is Status.FAIL}


def test_a_rollback_restores_the_old_pods_and_keeps_the_data(sides) -> None:
    new_database = database(image="mysql:8.0.40")
    both = sides([_WEB, database()], [deployment("web", "shop/app:2"), new_database], drill_name=ops.ROLLBACK)

    results = both.run()

    assert not _failed(results)
    assert {each.rule.name for each in results if each.status is Status.PASS} >= {
        "rollback-fails",
        "rollback-loses-data",
    }
    (pod,) = both.cluster.pods_of("Deployment", "web")
    assert pod["spec"]["containers"][0]["image"] == "shop/app:1"


def test_a_rollback_is_no_part_of_the_drill_upgrade(sides) -> None:
    results = sides([_WEB], [deployment("web", "shop/app:2")]).run()

    assert not [result for result in results if result.rule.name.startswith("rollback-")]


def test_what_the_upgrade_has_broken_gets_one_finding(sides) -> None:
    both = sides([_WEB, database()], [deployment("web", CRASHES), database(pvc="other")], drill_name=ops.ROLLBACK)

    assert _failed(both.run()) == {("upgrade-does-not-finish", "web"), ("upgrade-loses-data", "db")}


def test_a_rollback_runs_no_hook_of_an_upgrade(sides) -> None:
    migrate = hook("migrate", "pre-install,pre-upgrade")
    both = sides([_WEB, migrate], [deployment("web", "shop/app:2"), migrate], drill_name=ops.ROLLBACK)

    both.run()

    assert both.cluster.changes.count("create Job migrate") == 1


def _rolled_back(*events: Observation) -> list[Result]:
    began = seen(ops.UPGRADE_BEGAN, "", part=ops.ROLLBACK)
    return judge_rollback([began, *events], inventory_of(_WEB, hook("migrate", "")), ())


@pytest.mark.parametrize(
    ("name", "severity"), [("Deployment shop/web", Severity.ERROR), ("Job shop/migrate", "warning")]
)
def test_an_old_version_that_does_not_start_again(name, severity) -> None:
    cause = {"reason": "CrashLoopBackOff", "message": "", "container": "main", "definite": True, "doubt": ""}
    cause |= {"uncreated": 0, "log": "no such column: note", "evidence": "", "fidelity": "documented", "not_shown": ""}

    (result,) = _rolled_back(seen(ops.UPGRADED, name, ok=False, part=ops.ROLLBACK, **cause))

    assert (result.rule.name, result.status, result.severity) == ("rollback-fails", Status.FAIL, severity)
    assert "log: no such column: note" in result.evidence


@pytest.mark.parametrize(
    ("count", "is_turned_away", "fails"),
    [
        ({"refusal": "POST /orders answered 500"}, False, True),
        ({"refusal": "POST /orders answered 429"}, True, False),
        ({"ok": False, "read_fails": True, "message": "GET /orders answered 500"}, False, True),
        ({"ok": False, "message": "only a part of them can be seen"}, False, False),
        ({}, False, False),
    ],
)
def test_a_journey_that_the_old_version_no_longer_serves(count, is_turned_away, fails) -> None:
    web, journey = "Deployment shop/web", "journey order"
    tried = seen(ops.JOURNEY, journey, part=ops.UPGRADE, request="POST /orders", entries=[web], path=[web])
    write = {"id": "a", "latency_s": 0, "intended_s": 0, "message": "", "was_turned_away": is_turned_away}

    results = _rolled_back(
        tried,
        seen(ops.JOURNEY_WRITE, journey, at_s=1, part=ops.ROLLBACK, **write),
        seen(ops.JOURNEY_COUNT, journey, at_s=2, part=ops.ROLLBACK, hit=[web], when="", **count),
    )

    assert _failed(results) == ({("rollback-fails", "web")} if fails else set())
    assert fails or not count or any(result.is_undecided for result in results)


def test_no_evidence_gives_no_verdict() -> None:
    subjects = Subjects(inventory_of(_WEB))

    assert not [*_rolled_back(), *judge_side_effects((), subjects), *judge_costs((), subjects)]


def _reading(level: str, **annotations: str) -> list[dict]:
    web = deployment("web", "shop/app:1", envFrom=[{"configMapRef": {"name": "settings"}}])
    web["spec"]["template"]["metadata"]["annotations"] = annotations
    return [web, made("ConfigMap", "settings", data={"LEVEL": level})]


@pytest.mark.parametrize(("annotations", "status"), [({}, Status.FAIL), ({"checksum": "2"}, Status.PASS)])
def test_a_setting_that_reaches_no_pod(sides, annotations, status) -> None:
    both = sides(_reading("info"), _reading("debug", **annotations))
    predicted = list(both.upgrade.predictions(both.upgrade.new.units[0]))

    (result,) = (result for result in both.run() if result.rule.name == "upgrade-leaves-old-settings")

    assert (result.status, "LEVEL" in result.message) == (status, True)
    assert [each.key for each in predicted] == ([result.key] if status is Status.FAIL else [])


_ADMIN = [deployment("admin", "shop/admin:1"), service("admin", 80)]
_RENAMED = deployment("admin", "shop/admin:1") | {"metadata": {"name": "console", "namespace": "shop"}}


@pytest.mark.parametrize(
    ("remaining", "gone"),
    [([], {"Service shop/admin"}), (_ADMIN[1:], {"Service shop/admin"}), ([_RENAMED, _ADMIN[1]], set())],
)
def test_what_served_and_is_gone(sides, remaining, gone) -> None:
    both = sides([_WEB, *_ADMIN], [_WEB, *remaining])
    predicted = list(both.upgrade.predictions(both.upgrade.new.units[0]))

    for results in (predicted, both.run()):
        assert {result.subject for result in results if result.rule.name == "upgrade-removes-what-served"} == gone


@pytest.mark.parametrize("is_hook", [True, False])
def test_a_workload_that_is_deleted_on_the_way(sides, is_hook) -> None:
    versions = [deployment("web", f"shop/app:{version}") for version in "12"]
    for web in versions if is_hook else ():
        web["metadata"]["annotations"] = {"helm.sh/hook": "post-install,post-upgrade"}

    failed = _failed(sides([versions[0], service("web", 80)], [versions[1], service("web", 80)]).run())

    assert failed == ({("upgrade-recreates-object", "web")} if is_hook else set())


@pytest.mark.parametrize(
    ("cpu_ms", "memory_mib", "outcome"),
    [
        ((5, 20), (50, 50), Outcome.FAILED),
        ((5, 9), (50, 50), Outcome.OK),
        ((0.3, 1.5), (10, 40), Outcome.OK),
        ((5, 5), (200, 320), Outcome.FAILED),
        ((5, 5), (500, 600), Outcome.OK),
    ],
)
def test_only_a_clearly_higher_cost_is_a_warning(cpu_ms, memory_mib, outcome) -> None:
    request = {"path": "/", "old_cpu_ms": cpu_ms[0], "new_cpu_ms": cpu_ms[1]}
    cost = seen(ops.COST, _WEB, requests=[request], old_memory_mib=memory_mib[0], new_memory_mib=memory_mib[1])

    (result,) = judge_costs([cost], Subjects(inventory_of(_WEB)))

    assert (result.status is Status.PASS, result.severity) == (outcome is Outcome.OK, Severity.WARNING)


@pytest.mark.parametrize(
    ("cpu_ms", "lost_shares", "status"),
    [
        pytest.param((1.4, 4.2), (0, 0), Status.FAIL, id="dearer on a quiet machine"),
        pytest.param((1.4, 4.2), (0.3, 0.45), Status.UNKNOWN, id="other work may have made the new one dearer"),
        pytest.param((1.6, 29.4), (0.3, 0.45), Status.FAIL, id="far dearer than other work explains"),
        pytest.param((10, 15), (0.5, 0), Status.UNKNOWN, id="other work may have made the old one dearer"),
        pytest.param((10, 11), (0.3, 0.3), Status.PASS, id="alike on a busy machine"),
    ],
)
def test_other_work_on_the_machine_is_not_taken_for_a_versions_cost(cpu_ms, lost_shares, status) -> None:
    cost = seen(
        ops.COST,
        _WEB,
        requests=[{"path": "/", "old_cpu_ms": cpu_ms[0], "new_cpu_ms": cpu_ms[1]}],
        old_memory_mib=50,
        new_memory_mib=50,
        old_contention=[[0, 5, lost_shares[0], 0, 0]],
        new_contention=[[0, 5, lost_shares[1], 0, 0]],
    )

    (result,) = judge_costs([cost], Subjects(inventory_of(_WEB)))

    assert (result.status, bool(result.shortage)) == (status, status is Status.UNKNOWN)
