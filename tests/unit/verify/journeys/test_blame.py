"""Which of the workloads that one drain hits is blamed for writes that have never arrived."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.servers.discovered.usage import DataPlace, Location, LocationRole
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.journeys.accounting import TurnBalance
from sim.verify.checks.survives.journeys.blame import Suspects
from sim.verify.events.journeys import JourneyCounted, JourneyTried
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of
from tests.unit.verify.journeys.shop import JOBS, STORE, WEB, WORKER, Drilled, Shop

_CACHE, _DATABASE = "Deployment shop/cache", "Deployment shop/db"
_ALL = (_CACHE, _DATABASE, STORE, WEB, WORKER)
_TABLE = DataPlace(_DATABASE, Location("table", "orders", LocationRole.STORED))
_SUBJECTS = Subjects(
    inventory_of(
        deployment("web"),
        deployment("worker"),
        deployment("store", "redis:7"),
        deployment("cache", "redis:7"),
        deployment("db", "mysql:8.0"),
    )
)


@pytest.mark.parametrize(
    ("queues", "stores", "lossy", "blamed"),
    [
        ([JOBS], [_TABLE], [_CACHE], WORKER),
        ([JOBS], [], [_CACHE], WORKER),
        ([JOBS], [_TABLE], [_CACHE, STORE], STORE),
        ([JOBS], [], [_CACHE, _DATABASE], _DATABASE),
        ([], [_TABLE], [_CACHE], _CACHE),
    ],
    ids=["a cache", "a cache and a read", "the queue", "a database and a read", "a queue that was not seen"],
)
def test_a_server_that_has_lost_data_is_blamed_only_if_it_may_hold_the_writes(queues, stores, lossy, blamed):
    drilled = Drilled(Shop())
    drilled.drill("node drained", list(_ALL))
    history = list(drilled.recorder.history)
    (journey,), (count,) = JourneyTried.all_in(history), JourneyCounted.all_in(history)
    suspects = Suspects(replace(journey, path=_ALL, queues=queues, stores=stores), _ALL, lossy, _SUBJECTS)

    assert suspects.blame_for_loss(TurnBalance(count=count, writes=(), lost=("an id",))).workload == blamed


@pytest.mark.parametrize(
    ("fault", "rule"),
    [
        (lambda shop: shop.jobs.pop(0), "journey-loses-writes"),
        (lambda shop: shop.jobs.append(shop.orders[-1]), "journey-repeats-writes"),
    ],
    ids=["lost", "repeated"],
)
@pytest.mark.parametrize(("hit", "blamed"), [([STORE, WEB], ["worker"]), ([WEB], ["worker", "web"])])
def test_a_web_server_is_not_blamed_for_what_a_careless_worker_does_without_its_server(fault, rule, hit, blamed):
    drilled = Drilled(Shop())
    drilled.drill("pod killed", [WORKER], fault)
    drilled.drill("pod deleted", hit, fault)
    assert [(found, name) for found, name, _ in drilled.not_passed()] == [(rule, name) for name in blamed]
