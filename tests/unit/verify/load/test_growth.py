"""What counts as a leak, and which database is evicted first."""

import pytest

from sim.history import Outcome
from sim.verify.checks.load.growth import judge_growth
from sim.verify.checks.predicted.eviction import predict_eviction
from sim.verify.events.application_load import Gauge, Growth, Holding
from tests.docker.programs.client_manifests import _object, mysql, web
from tests.unit.verify.checks.conditions.histories import verdicts
from tests.unit.verify.load.histories import MIB, WEB, inventory_of, judged

LINEAR = [20 + batch for batch in range(25)]


def judged_growth(mebibytes, writes=0, holding=Holding.MEMORY, **fields):
    gauge = Gauge(container="main", holding=holding, readings=tuple(int(size * MIB) for size in mebibytes), **fields)
    return judged(judge_growth, Growth(target=WEB, outcome=Outcome.OK, requests=512, writes=writes, gauges=(gauge,)))


@pytest.mark.parametrize(
    ("mebibytes", "fields", "expected"),
    [
        (LINEAR, {}, "warning"),
        ([20] * 25, {}, "PASS"),
        ([size / 100 for size in LINEAR], {}, "PASS"),
        ([min(size, 40) for size in LINEAR], {}, "PASS"),
        ([20] * 20 + [90] * 5, {}, "PASS"),
        ([size % 9 * 30 for size in LINEAR], {}, "PASS"),
        (LINEAR, {"runtime": "Go"}, "not checked"),
        ([size * 9 - 150 for size in LINEAR], {"runtime": "Go"}, "warning"),
        ([size * 9 - 150 for size in LINEAR], {"runtime": "Java", "reserved": 256 * MIB}, "not checked"),
        (LINEAR, {"writes": 512, "keeps_writes": True}, "PASS"),
        (LINEAR, {"writes": 512}, "warning"),
        (LINEAR, {"writes": 8, "keeps_writes": True}, "warning"),
        (LINEAR, {"holding": Holding.VOLUME}, "warning"),
        (LINEAR, {"holding": Holding.VOLUME, "keeps_writes": True}, "PASS"),
        (LINEAR[:4], {}, "not checked"),
        ([], {}, "not checked"),
    ],
)
def test_only_steady_and_unexplained_growth_is_a_leak(mebibytes, fields, expected):
    assert verdicts(judged_growth(mebibytes, **fields), "resource-grows") == expected


@pytest.mark.parametrize(("with_habit", "expected"), [(LINEAR, "warning"), ([20] * 25, "PASS"), ([], "PASS")])
def test_a_leak_that_only_unruly_clients_cause_names_their_habit(with_habit, expected):
    def growth(mebibytes, habits):
        gauge = Gauge(container="main", holding=Holding.MEMORY, readings=tuple(size * MIB for size in mebibytes))
        return Growth(target=WEB, outcome=Outcome.OK, requests=512, gauges=(gauge,), habits=habits)

    results = judged(judge_growth, growth([20] * 25, ()), growth(with_habit, ("sends slowly",)))

    assert verdicts(results, "resource-grows") == expected
    assert ("each client that sends slowly" in results[0].message) == (expected == "warning")


def test_a_leak_has_its_size_and_its_end():
    (leak,) = judged_growth(LINEAR, limit=120 * MIB)
    assert (leak.numbers["per_request"], leak.numbers["requests_to_limit"]) == (2048, 51_000)


@pytest.mark.parametrize(
    ("of_database", "of_web", "default", "expected"),
    [
        ("", "", "", "warning"),
        ("", "requests", "", "warning"),
        ("requests", "", "", ""),
        ("limits", "", "", ""),
        ("", "limits", "", ""),
        ("", "", "default", ""),
        ("", "", "defaultRequest", ""),
    ],
)
def test_a_database_needs_a_request_beside_an_application_without_a_limit(of_database, of_web, default, expected):
    memory = {"memory": "1Gi"}
    database = mysql()
    database[0]["spec"]["template"]["spec"]["containers"][0]["resources"] = {of_database: memory}
    limit_range = _object("v1", "LimitRange", "defaults", spec={"limits": [{"type": "Container", default: memory}]})
    inventory = inventory_of([*database, *web("web", "", {"resources": {of_web: memory}}), limit_range])
    assert verdicts(predict_eviction(inventory), "database-evicted-first") == expected
