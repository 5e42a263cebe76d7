"""A server without a client counts as drilled only if a journey's read can get its writes from nowhere else."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

from sim.servers.discovered.usage import OTHER_JOBS, DataPlace, Location, LocationRole
from sim.support.settings.journey_parsing import parse_journeys
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.data.durability import judge_not_drilled
from sim.verify.checks.survives.journeys.judge import judge_journeys
from sim.verify.checks.survives.journeys.sole_stores import drilled_through_journeys, with_sole_stores
from sim.verify.events import operations as ops
from sim.verify.observers.journeys.path import path_of
from sim.verify.observers.journeys.sole_store import sole_store
from tests.unit.samples.verifications.verify_live_sample import deployment, env, inventory_of, service
from tests.unit.verify.journeys.shop import CACHE, READ, STORE, WEB, WRITE, Drilled, Shop

_DATABASE = "Deployment shop/db"


def _inventory(image="cassandra:5", *, has_pvc=True, port=9042):
    volume = {"persistentVolumeClaim": {"claimName": "data"}} if has_pvc else {"emptyDir": {}}
    mounts = [{"name": "data", "mountPath": "/var/lib/cassandra"}]
    return inventory_of(
        deployment("web", env=env(STORE_HOST="store", DB_HOST="db")),
        service("web", 80),
        deployment("store", image, 1, {"volumes": [{"name": "data", **volume}]}, volumeMounts=mounts),
        service("store", port),
        deployment("cache", "redis:7"),
        deployment("db", "mysql:8.0"),
        service("db", 3306),
    )


@pytest.mark.parametrize(
    ("image", "read", "stores"),
    [
        ("cassandra:5", {"read": READ}, [STORE]),
        ("neo4j:5", {"read": READ}, [STORE]),
        ("cassandra:5", {}, []),
        ("postgres:17", {"read": READ}, []),
        ("shop/prices:1", {"read": READ}, []),
    ],
    ids=["recognised", "only like a store", "no read", "with a client", "another application"],
)
def test_the_stores_that_only_a_read_can_check(image, read, stores):
    (journey,) = parse_journeys([{"name": "order", "write": WRITE, **read}], Path("sim.toml"))
    assert list(map(str, path_of(journey, _inventory(image)).stores_without_client)) == stores


def _found(workload, role, entry="abc00001"):
    return {DataPlace(workload, Location("keys", "orders", role)): Counter([entry])}


@pytest.mark.parametrize(
    ("candidates", "unsearched", "found", "store"),
    [
        ([STORE], [STORE], {}, STORE),
        ([STORE], [], _found(STORE, LocationRole.STORED), STORE),
        ([STORE], [STORE], _found(WEB, LocationRole.TRANSIENT), STORE),
        ([STORE], [STORE], _found(CACHE, LocationRole.QUEUED), STORE),
        ([STORE], [STORE], _found(CACHE, LocationRole.TRANSIENT, OTHER_JOBS), STORE),
        ([STORE], [STORE], _found(_DATABASE, LocationRole.STORED), ""),
        ([STORE], [STORE], _found(WEB, LocationRole.STORED), ""),
        ([STORE], [STORE], _found(CACHE, LocationRole.TRANSIENT), ""),
        ([STORE], [STORE, _DATABASE], {}, ""),
        ([STORE, "Deployment shop/graph"], [], _found(STORE, LocationRole.STORED), ""),
        ([], [STORE], {}, ""),
    ],
    ids=[
        *("nowhere else", "in its files", "also in a log", "passed a queue", "other keys in a cache"),
        *("in a database", "in the application", "in a cache", "a search failed", "two such stores", "none"),
    ],
)
def test_a_read_shows_a_store_only_if_no_other_can_answer(candidates, unsearched, found, store):
    assert sole_store(candidates, unsearched, found, _inventory()) == store


def _judged(drills, inventory=None, store=STORE):
    """The statuses of the store's writes, and whether it counts as drilled."""
    inventory = inventory or _inventory()
    drilled = Drilled(Shop(), workers=(), read=READ)
    for hit, fault in drills:
        drilled.drill("pod deleted", [hit], fault)
    history = [
        replace(seen, detail={**seen.detail, "sole_store": store, "stores": [], "queues": []})
        if seen.op == ops.JOURNEY
        else seen
        for seen in drilled.recorder.history
    ]
    subjects = Subjects(inventory)
    results = [judge_not_drilled(subjects.servers[STORE], "no client", subjects), *judge_journeys(history, inventory)]
    own = (each for each in with_sole_stores(results, history, inventory) if each.subject == STORE)
    statuses = {
        each.rule.name: each.status for each in own if each.rule.name in {"writes-lost", "journey-loses-writes"}
    }
    return statuses, drilled_through_journeys(history, inventory) == {STORE}


def _harmless(_shop):
    pass


def _forgets(shop):
    shop.orders.clear()


def test_a_store_that_keeps_the_writes_passes():
    assert _judged([(STORE, _harmless)]) == ({"writes-lost": "PASS", "journey-loses-writes": "PASS"}, True)


def test_a_store_that_loses_them_fails():
    assert _judged([(STORE, _forgets)]) == ({"journey-loses-writes": "FAIL"}, True)


@pytest.mark.parametrize(
    "settings",
    [
        {"drills": []},
        {"drills": [(WEB, _harmless)]},
        {"drills": [(STORE, _harmless)], "store": ""},
        {"drills": [(STORE, _harmless), (WEB, _forgets)]},
        {"drills": [(STORE, _harmless)], "inventory": _inventory(has_pvc=False)},
    ],
    ids=["no drill", "never hit", "not the only store", "they go with the application", "they outlast its emptyDir"],
)
def test_without_evidence_its_writes_stay_unchecked(settings):
    statuses, is_drilled = _judged(**settings)
    assert (statuses["writes-lost"], is_drilled) == ("UNKNOWN", False)
