"""A loss needs a culprit that could have caused it, and evidence that the write is not on its way."""

from __future__ import annotations

import pytest

from sim.verify.checks.survives.journeys.rules import may_be_withdrawn
from tests.unit.verify.journeys.shop import CACHE, READ, STORE, WEB, WORKER, Drilled, Shop

_WAYS = pytest.mark.parametrize("settings", [{"read": READ}, {}], ids=["by its read", "where they come to rest"])
_LOST, _STUCK = "journey-loses-writes", "journey-writes-stuck"


def _failure(drilled):
    (failure,) = (result for result in drilled.results() if result.status == "FAIL")
    return failure


def _empty_store(shop):
    shop.orders.clear()


def _drop_a_job(shop):
    shop.jobs.pop(0)


def _lease_a_job(shop):
    shop.leased.append(shop.jobs.pop(0))


@pytest.mark.parametrize("fault", [_empty_store, _drop_a_job])
def test_a_loss_beside_a_fault_of_a_cache_blames_nobody(fault):
    drilled = Drilled(Shop())
    drilled.drill("memory filled", [CACHE], fault)
    lost = _failure(drilled)
    assert (lost.rule.name, lost.subject, lost.severity) == (_LOST, "Journey order", "critical")
    assert "no fault hit their store or a workload on their way" in lost.message


def test_a_program_that_empties_a_table_when_it_starts_is_not_told_to_get_a_pvc():
    drilled = Drilled(Shop())
    drilled.drill("rollout", [WEB], _empty_store)
    lost = _failure(drilled)
    assert (lost.subject, lost.facts.problem) == (WEB, None)
    assert "creating its tables anew" in lost.fix


@pytest.mark.parametrize(("is_lost", "findings"), [(True, [(_LOST, "store", "critical")]), (False, [])])
def test_a_loss_that_a_sample_has_missed_belongs_to_the_earlier_fault(is_lost, findings):
    drilled = Drilled(Shop(), read=READ)
    for _ in range(2):
        drilled.drill("pod deleted", [WEB])
    unsampled = drilled.shop.orders[15]
    drilled.drill("pod killed", [STORE], lambda shop: is_lost and shop.orders.remove(unsampled))
    assert drilled.not_passed() == []

    drilled.settler.given_up.append(unsampled)  # the next count reads it
    drilled.drill("memory filled", [CACHE])

    assert drilled.not_passed() == findings
    if is_lost:
        assert _failure(drilled).facts.drills == ("pod killed",)
        assert "they were first missed after a later drill (memory filled)" in _failure(drilled).evidence


@_WAYS
@pytest.mark.parametrize("jobs_have_ids", [True, False], ids=["with the id", "with a row's key"])
@pytest.mark.parametrize(
    ("fault", "finding"), [(_lease_a_job, (_STUCK, "worker", "warning")), (_drop_a_job, (_LOST, "worker", "critical"))]
)
def test_a_job_may_wait_in_any_structure_but_an_index_is_none(settings, jobs_have_ids, fault, finding):
    drilled = Drilled(Shop(jobs_have_ids=jobs_have_ids), **settings)
    for drill in ("pod killed", "pod deleted", "rollout"):
        drilled.drill(drill, [WORKER], fault)
    assert drilled.not_passed() == [finding]
    assert ("waiting in sorted set leases" in _failure(drilled).message) == (fault is _lease_a_job)


@pytest.mark.parametrize(
    ("unsearched", "finding"),
    [(STORE, ("journey-not-tested", "web", "UNKNOWN")), (CACHE, (_LOST, "worker", "critical"))],
)
def test_a_write_is_not_lost_while_its_queue_cannot_be_searched(unsearched, finding):
    drilled = Drilled(Shop(unsearched={unsearched}))
    drilled.drill("pod killed", [WORKER], _drop_a_job)
    assert drilled.not_passed() == [finding]


def _stall_and_hold_a_job(shop):
    shop.is_stalled = True
    _drop_a_job(shop)


@_WAYS
def test_a_worker_that_has_stopped_may_still_hold_a_job(settings):
    drilled = Drilled(Shop(), **settings)
    drilled.drill("hang", [STORE], _stall_and_hold_a_job)
    assert drilled.not_passed() == [(_STUCK, "worker", "error")]


class _NoQueue(list):
    def append(self, job):
        """The web server answers with success, and publishes nothing."""


def _stop_publishing(shop):
    shop.jobs = _NoQueue()


def _stall(shop):
    shop.is_stalled = True


@pytest.mark.parametrize(
    ("hit", "fault", "culprit", "advice"),
    [
        (WEB, _stop_publishing, "web", "while it cannot publish"),
        (STORE, _stop_publishing, "worker", "or web answers with success and publishes none"),
        (WEB, _stall, "worker", "Have the worker consume again"),
    ],
)
def test_writes_that_reach_no_queue_may_never_have_been_published(hit, fault, culprit, advice):
    drilled = Drilled(Shop())
    drilled.drill("hang", [hit], fault)
    assert drilled.not_passed() == [(_STUCK, culprit, "error")]
    failure = _failure(drilled)
    assert advice in (failure.fix or failure.rule.fix)


@pytest.mark.parametrize("workers", [(), (WORKER,)])
def test_writes_that_go_with_their_table_are_in_no_queue(workers):
    def drop_table(shop):
        shop.orders, shop.jobs, shop.accepts_writes = [], [], False

    drilled = Drilled(Shop(), workers=workers)
    drilled.drill("pod deleted", [STORE], drop_table)
    assert _failure(drilled).rule.name == _LOST


@pytest.mark.parametrize(("fault", "is_final"), [(_empty_store, True), (_drop_a_job, False)])
def test_only_what_a_store_has_lost_is_final_at_once(fault, is_final):
    drilled = Drilled(Shop())
    drilled.drill("pod deleted", [STORE, WORKER], fault)
    assert may_be_withdrawn(_failure(drilled)) != is_final
