"""What becomes of a journey's writes in a drill, from the first request to the result."""

from __future__ import annotations

import pytest

from sim.errors import SimError
from sim.facts import Problem
from sim.history import Observation, Outcome
from sim.verify.checks.survives.journeys.judge import judge_journeys
from sim.verify.events import operations as ops
from sim.verify.events.drills import JobState
from sim.verify.events.journeys import JourneyCounted
from tests.unit.verify.journeys.shop import INVENTORY, JOBS, ORDERS, READ, STORE, WEB, WORKER, Drilled, Shop

_WAYS = pytest.mark.parametrize("settings", [{"read": READ}, {}], ids=["by its read", "where they come to rest"])
_QUEUES = pytest.mark.parametrize("is_broker", [False, True], ids=["in a list", "in a broker"])


def _drop_jobs(shop):
    del shop.jobs[:3]


def _stop_worker(shop):
    shop.has_worker = False


def _hold_a_job(shop):
    shop.taken.append(shop.jobs.pop(0))


def _slow_down(shop):
    shop.job_s *= 3


def _redeliver(shop):
    shop.jobs.append(shop.orders[-1])


@_WAYS
@_QUEUES
def test_a_healthy_shop_passes_without_waiting(settings, is_broker):
    drilled = Drilled(Shop(is_broker=is_broker), **settings)
    began_s = drilled.shop.time_s
    drilled.drill("pod deleted", [WORKER, STORE])
    assert drilled.shop.time_s - began_s < 20 / drilled.baseline.rate_per_s + 1
    assert [(result.status, result.numbers["acknowledged"]) for result in drilled.results()] == [("PASS", 21)] * 6
    assert len(set(drilled.shop.posted)) == len(drilled.shop.posted)


@_WAYS
@_QUEUES
def test_jobs_that_go_with_the_worker_are_lost_at_that_drill_only(settings, is_broker):
    drilled = Drilled(Shop(is_broker=is_broker), **settings)
    drilled.drill("node drained", [WEB])
    drilled.drill("pod deleted", [STORE, WEB, WORKER], _drop_jobs)
    drilled.drill("rollout", [STORE])
    assert drilled.not_passed() == [("journey-loses-writes", "worker", "critical")]
    (lost,) = (result for result in drilled.results() if result.status == "FAIL")
    assert (lost.numbers["lost"], lost.facts.drills, lost.facts.problem) == (3, ("pod deleted",), None)
    assert all(entry in lost.evidence[0] for entry in drilled.shop.posted[35:38])


@_WAYS
def test_writes_that_had_arrived_vanish_at_their_store(settings):
    drilled = Drilled(Shop(), **settings)
    for _ in range(3):
        drilled.drill("pod killed", [WORKER])
    drilled.drill("pod deleted", [STORE, WEB, WORKER], lambda shop: shop.orders.clear())
    (lost,) = (result for result in drilled.results() if result.status == "FAIL")
    assert (lost.subject, lost.numbers["lost"], lost.facts.problem) == (STORE, 77, Problem.STORED_DATA_LOST)


@_WAYS
@pytest.mark.parametrize(
    ("repeats", "expected"), [("forbidden", [("journey-repeats-writes", "worker", "error")]), ("allowed", [])]
)
@pytest.mark.parametrize("killed", [WORKER, STORE])
def test_a_job_that_is_done_twice(settings, repeats, expected, killed):
    drilled = Drilled(Shop(), repeats=repeats, **settings)
    drilled.drill("pod killed", [killed], _redeliver)
    drilled.drill("rollout", [WEB])
    assert drilled.not_passed() == expected


@_WAYS
@_QUEUES
@pytest.mark.parametrize(("fault", "severity"), [(_stop_worker, "error"), (_hold_a_job, "warning")])
def test_what_is_still_in_a_queue_is_not_lost(settings, is_broker, fault, severity):
    drilled = Drilled(Shop(is_broker=is_broker), **settings)
    drilled.drill("outage", [STORE], fault)
    assert drilled.not_passed() == [("journey-writes-stuck", "worker", severity)]


@pytest.mark.parametrize(
    ("duration_s", "drops", "expected"),
    [
        (200, False, []),
        (200, True, [("journey-loses-writes", "worker", "critical")]),
        (10_000, False, [("journey-writes-stuck", "worker", "error")]),
    ],
)
def test_a_group_that_rebalances_is_awaited_but_not_for_ever(duration_s, drops, expected):
    def kill(shop):
        shop.rebalances_until_s = shop.time_s + duration_s
        del shop.jobs[:drops]

    drilled = Drilled(Shop(is_broker=True))
    drilled.drill("pod killed", [WORKER], kill)
    assert drilled.not_passed() == expected
    assert drilled.shop.time_s < 450


@_WAYS
@_QUEUES
def test_a_job_that_waits_for_redelivery_hides_no_later_loss(settings, is_broker):
    drilled = Drilled(Shop(is_broker=is_broker), **settings)
    drilled.drill("pod killed", [WORKER], _hold_a_job)
    drilled.drill("pod deleted", [WORKER], lambda shop: shop.jobs.pop(0))
    assert drilled.not_passed() == [
        ("journey-loses-writes", "worker", "critical"),
        ("journey-writes-stuck", "worker", "warning"),
    ]


@_WAYS
def test_a_write_that_turns_up_after_a_later_drill_was_not_lost(settings):
    drilled, late = Drilled(Shop(), **settings), []
    drilled.drill("outage", [STORE], lambda shop: late.append(shop.jobs.pop(0)))
    assert drilled.not_passed() == [("journey-loses-writes", "store", "critical")]
    drilled.drill("rollout", [WEB], lambda shop: shop.jobs.extend(late))
    assert drilled.not_passed() == []


@_WAYS
@_QUEUES
def test_a_slow_worker_gets_fewer_writes_and_all_the_time_that_it_needs(settings, is_broker):
    drilled = Drilled(Shop(job_s=12.0, is_broker=is_broker), **settings)
    assert drilled.baseline.rate_per_s == pytest.approx(0.8 / 12, rel=0.1)
    drilled.drill("pod deleted", [WORKER], _slow_down)
    assert drilled.not_passed() == []


def test_the_queue_and_the_log_are_no_resting_place():
    drilled = Drilled(Shop(job_s=1.0))
    assert (drilled.baseline.stores, drilled.baseline.queues) == ([ORDERS], [JOBS])
    with pytest.raises(SimError, match="no table, key, object or file") as failure:
        Drilled(Shop(has_worker=False))
    assert "4 of them are in list jobs of store" in failure.value.evidence


@pytest.mark.parametrize("settings", [{"read": {"url": "http://web.shop/orders"}}, {"read": READ}, {}])
def test_a_list_of_the_latest_orders_shows_no_loss(settings):
    drilled = Drilled(Shop(listed=8), **settings)
    drilled.drill("pod deleted", [WORKER])
    assert drilled.not_passed() == [("journey-not-tested", "web", "UNKNOWN")]


def test_a_whole_list_is_read_once_for_all_ids():
    drilled = Drilled(Shop(), read={"url": "http://web.shop/orders"})
    drilled.drill("pod deleted", [WORKER], _drop_jobs)
    assert drilled.not_passed() == [("journey-loses-writes", "worker", "critical")]


@pytest.mark.parametrize("contains", ["{id}", "sim"])
def test_a_read_that_finds_anything_is_refused(contains):
    with pytest.raises(SimError, match="never written"):
        Drilled(Shop(echoes=True), read=READ | {"contains": contains})


def test_a_lost_session_is_no_lost_write():
    drilled = Drilled(Shop(sessions=set()), setup=[{"url": "http://web.shop/login", "form": {}}], read=READ)
    drilled.drill("pod deleted", [WEB], lambda shop: shop.sessions.clear())
    assert {result.status for result in drilled.results()} == {"PASS"}
    assert drilled.results()[0].numbers["acknowledged"] == 20  # the redirect to the login acknowledges nothing
    assert any(secret.startswith("cookie-number") for secret in drilled.secrets)


def test_a_journey_without_its_login_says_what_came_back():
    with pytest.raises(SimError, match="not at all") as failure:
        Drilled(Shop(sessions=set()), read=READ)
    assert "POST /orders answered 302 and redirected to https://login.example/" in failure.value.evidence


@pytest.mark.parametrize(("workers", "advice"), [((), "add a login"), ((WORKER,), "Check its worker")])
def test_a_worker_is_suspected_only_where_there_is_one(workers, advice):
    with pytest.raises(SimError, match="came to rest") as failure:
        Drilled(Shop(sessions=set()), workers=workers)
    assert advice in failure.value.next_step


def test_a_loss_after_sim_has_run_the_jobs_again_leaves_the_verdict_open():
    drilled = Drilled(Shop())
    job = {"run": "early", "state": "", "backoff_limit": 0, "in_place": False, "helm_hook": False}
    drilled.recorder.of("cold start").record(JobState(target="Job shop/migrate", outcome=Outcome.OK, **job))
    drilled.drill("cold start", [STORE, WEB], lambda shop: shop.orders.clear())
    assert [(result.status, bool(result.not_checked)) for result in drilled.results()] == [("UNKNOWN", False)]


def test_no_evidence_is_no_pass():
    assert list(judge_journeys([], INVENTORY)) == []
    drilled = Drilled(Shop())
    assert drilled.not_passed() == [("journey-not-tested", "web", "UNKNOWN")]
    drilled.recorder.of("rollout").record(
        JourneyCounted(target="Journey order", outcome=Outcome.OK, hit=(WEB,), when="")
    )
    assert [(result.status, bool(result.not_checked)) for result in drilled.results()] == [("UNKNOWN", False)]


@pytest.mark.parametrize(("outcome", "is_open"), [(Outcome.FAILED, True), (Outcome.INDETERMINATE, False)])
def test_a_journey_that_fails_leaves_the_verdict_open_and_one_that_is_left_out_does_not(outcome, is_open):
    detail = {"message": "POST /orders answered 500"}
    tried = Observation(0.0, ops.SURVIVES, "rig", ops.JOURNEY, "Journey order", outcome, detail)
    (result,) = judge_journeys([tried], INVENTORY)
    assert (result.status, bool(result.not_checked)) == ("UNKNOWN", not is_open)
    assert "POST /orders answered 500" in result.message


def test_a_worker_that_drops_jobs_when_it_is_killed_also_explains_a_loss_in_an_outage():
    drilled = Drilled(Shop())
    drilled.drill("outage", [STORE], _drop_jobs)
    drilled.drill("pod killed", [WORKER], _drop_jobs)
    (lost,) = (result for result in drilled.results() if result.status == "FAIL")
    assert (lost.subject, lost.facts.drills, lost.facts.faulted) == (WORKER, ("outage", "pod killed"), (STORE,))


def test_a_queue_that_is_empty_at_each_search_is_on_the_path_all_the_same():
    baseline = Drilled(Shop(job_s=0.0)).baseline
    assert (baseline.stores, baseline.queues) == ([ORDERS], [JOBS])


def test_only_the_brokers_queue_that_got_the_writes_is_on_the_path():
    assert [queue.location.name for queue in Drilled(Shop(is_broker=True)).baseline.queues] == ["jobs"]


def test_an_application_that_takes_no_more_writes_after_the_last_drill_does_not_pass():
    drilled = Drilled(Shop())
    drilled.drill("pod deleted", [STORE], lambda shop: setattr(shop, "accepts_writes", False))
    assert drilled.not_passed() == [("journey-not-tested", "web", "UNKNOWN")]
    (unknown,) = (result for result in drilled.results() if result.status == "UNKNOWN")
    assert "POST /orders answered 503" in unknown.message
    assert not unknown.not_checked


def _reserve_a_job_for_90_s(shop):
    _hold_a_job(shop)
    shop.redelivers_s = shop.time_s + 90


@pytest.mark.parametrize("has_reminders", [False, True])
@pytest.mark.parametrize(
    ("fault", "findings"),
    [
        (_reserve_a_job_for_90_s, []),
        (_hold_a_job, [("journey-writes-stuck", "worker", "warning")]),
        (_stop_worker, [("journey-writes-stuck", "worker", "error")]),
        (_drop_jobs, [("journey-loses-writes", "worker", "critical")]),
    ],
)
def test_a_job_with_only_a_rows_key_is_followed_by_the_size_of_its_queue(fault, findings, has_reminders):
    drilled = Drilled(Shop(jobs_have_ids=False, has_reminders=has_reminders))
    drilled.drill("pod killed", [WORKER], fault)
    assert drilled.not_passed() == findings


def _leave_a_chore(shop):
    shop.chores += 1


def _drop_a_job_and_leave_a_chore(shop):
    shop.jobs.pop(0)
    _leave_a_chore(shop)


@_QUEUES
@pytest.mark.parametrize(
    ("fault", "findings"),
    [(_drop_a_job_and_leave_a_chore, [("journey-loses-writes", "worker", "critical")]), (_leave_a_chore, [])],
)
def test_a_queue_that_never_had_a_write_excuses_no_loss(is_broker, fault, findings):
    drilled = Drilled(Shop(is_broker=is_broker))
    drilled.drill("pod killed", [WORKER], fault)
    assert drilled.not_passed() == findings


@_QUEUES
@pytest.mark.parametrize(
    ("change", "finding"),
    [({"drops_every": 3}, ("journey-loses-writes", "web")), ({"is_stalled": True}, ("journey-writes-stuck", "worker"))],
)
def test_writes_that_others_overtake_are_not_stuck_at_the_worker(is_broker, change, finding):
    drilled = Drilled(Shop(is_broker=is_broker))
    drilled.drill("pod killed", [WEB], lambda shop: vars(shop).update(change))
    assert [found[:2] for found in drilled.not_passed()] == [finding]


def test_a_dead_letter_queue_of_the_writes_broker_may_have_them():
    def reject_a_job(shop):
        shop.jobs.pop(0)
        shop.dead_letters += 1

    drilled = Drilled(Shop(is_broker=True))
    drilled.drill("pod killed", [WORKER], reject_a_job)
    assert drilled.not_passed() == [("journey-writes-stuck", "worker", "error")]


@pytest.mark.parametrize(
    ("fault", "findings"),
    [
        (_hold_a_job, [("journey-not-tested", "web", "UNKNOWN")]),
        (_drop_a_job_and_leave_a_chore, [("journey-not-tested", "web", "UNKNOWN")]),
        (_drop_jobs, [("journey-loses-writes", "worker", "critical")]),
        (_reserve_a_job_for_90_s, []),
    ],
)
def test_where_jobs_show_nothing_a_reserved_one_is_neither_a_loss_nor_an_excuse(fault, findings):
    drilled = Drilled(Shop(jobs_have_ids=False, jobs_have_keys=False))
    drilled.drill("pod killed", [WORKER], fault)
    assert drilled.not_passed() == findings
    assert not any(result.not_checked for result in drilled.results())


@pytest.mark.parametrize(
    ("has_receipts", "what"),
    [(True, "were stored only in part, and not in list orders of store, when"), (False, "were lost when")],
)
def test_a_write_that_another_store_has_is_a_loss_that_names_its_part(has_receipts, what):
    drilled = Drilled(Shop(has_receipts=has_receipts))
    drilled.drill("pod deleted", [WORKER], _drop_jobs)
    (lost,) = (result for result in drilled.results() if result.status == "FAIL")
    assert (lost.severity, lost.numbers["lost"]) == ("critical", 3)
    assert what in lost.message
    assert ("give the journey a read" in lost.fix) == has_receipts
