"""A worker passes only the drills in which writes were waiting for it."""

from __future__ import annotations

import pytest

from sim.support.http_messages import HttpResponse
from sim.verify.events.journeys import Idleness
from sim.verify.observers.journeys.backlog import BacklogBuilder
from tests.unit.verify.journeys.shop import READ, STORE, WORKER, Drilled, Shop


def _builder(drilled):
    return BacklogBuilder(drilled.writer, drilled.baseline)


def _write_in_each_pause(drilled, rate_per_s):
    """Takes the place of the writer's thread, which does not follow simulated time."""

    def pause(duration_s):
        for _ in range(round(duration_s * rate_per_s)):
            drilled.shop.sleep_s(1 / rate_per_s)
            drilled.writer.write(drilled.recorder)
        return 1.0

    drilled.shop.pause = pause


@pytest.mark.parametrize("settings", [{"read": READ}, {}], ids=["by its read", "where they come to rest"])
@pytest.mark.parametrize(
    ("job_s", "rate_per_s", "pod_count", "is_built"),
    [(0.15, 12, 1, True), (0.15, 12, 8, True), (0.15, 6, 1, False), (0.01, 12, 1, False), (0.09, 12, 8, False)],
    ids=["a slow worker", "its many pods", "a slow web server", "a fast worker", "too few jobs for its pods"],
)
def test_a_backlog_is_observed(settings, job_s, rate_per_s, pod_count, is_built):
    drilled = Drilled(Shop(job_s=job_s), **settings)
    _write_in_each_pause(drilled, rate_per_s)

    assert _builder(drilled).build(pod_count) is is_built
    assert (len(drilled.shop.jobs) > pod_count) is is_built


@pytest.mark.parametrize(("job_s", "lasts"), [(0.15, True), (1.0, True), (0.1, False)])
def test_a_deep_backlog_lasts_after_the_writes_have_stopped(job_s, lasts):
    drilled = Drilled(Shop(job_s=job_s))
    _write_in_each_pause(drilled, 12)
    assert _builder(drilled).build(1)

    assert _builder(drilled).deepen() is lasts
    drilled.shop.sleep_s(2.0)
    assert bool(drilled.shop.jobs) is lasts


def test_writes_that_were_lost_earlier_are_no_backlog():
    drilled = Drilled(Shop())
    drilled.shop.orders.clear()
    assert not _builder(drilled).build(1)


@pytest.mark.parametrize(("failing_s", "is_built"), [(60.0, False), (1.5, True)])
def test_a_read_shows_no_backlog_for_as_long_as_it_fails(failing_s, is_built):
    shop = Shop(job_s=1.0)
    drilled = Drilled(shop, read=READ)
    _write_in_each_pause(drilled, 12)
    send, recovers_s = shop.send, shop.time_s + failing_s
    shop.send = lambda request, encoded, timeout_s: (
        send(request, encoded, timeout_s) if encoded.body or shop.time_s > recovers_s else HttpResponse(status=503)
    )
    builder = _builder(drilled)

    assert builder.build(1) is is_built
    assert ("503" in builder.count_failure) is not is_built


def test_a_backlog_that_could_not_be_counted_is_reported_with_its_cause():
    drilled = Drilled(Shop())
    drilled.drill("pod killed", [WORKER], idleness=Idleness.BACKLOG_NOT_COUNTED, message="GET /orders answered 503")

    (unknown,) = drilled.results()
    assert "GET /orders answered 503" in unknown.evidence
    assert "longer" not in unknown.fix


@pytest.mark.parametrize(("workers", "status"), [((WORKER,), "PASS"), ((WORKER, "Deployment shop/mailer"), "UNKNOWN")])
def test_no_worker_passes_on_a_backlog_that_may_be_that_of_another(workers, status):
    drilled = Drilled(Shop(), workers)
    drilled.drill("pod deleted", [WORKER, STORE])
    assert {(result.subject, result.status) for result in drilled.results()} == {(WORKER, status), (STORE, "PASS")}

    drilled.drill("pod killed", [WORKER], lambda shop: shop.jobs.pop(0))
    assert drilled.not_passed() == [("journey-loses-writes", "worker", "critical")]


@pytest.mark.parametrize(
    ("workers", "advice"), [((WORKER,), "takes longer"), ((WORKER, "Deployment shop/mailer"), "only one worker")]
)
def test_longer_jobs_are_advised_only_where_they_can_lead_to_a_pass(workers, advice):
    drilled = Drilled(Shop(), workers)
    drilled.drill("pod deleted", [WORKER], idleness=Idleness.NO_BACKLOG)

    (unknown,) = drilled.results()
    assert advice in unknown.fix


@pytest.mark.parametrize("idleness", Idleness)
def test_a_worker_passes_only_the_drills_in_which_it_was_busy(idleness):
    drilled = Drilled(Shop())
    drilled.drill("pod killed", [WORKER, STORE], idleness=idleness)
    (unknown,) = (result for result in drilled.results() if result.subject == WORKER)
    assert (unknown.status, bool(unknown.not_checked)) == ("UNKNOWN", True)
    assert unknown.message == "The journey order does not show that worker held a job (pod killed)."
    may_have_one_alone = idleness in {Idleness.NO_BACKLOG, Idleness.BACKLOG_NOT_COUNTED}
    assert bool(unknown.facts.drills) is may_have_one_alone

    drilled.drill("pod deleted", [WORKER, STORE])
    passed = {(result.subject, result.facts.drills) for result in drilled.results() if result.status == "PASS"}
    assert passed == {(WORKER, ("pod deleted",)), (STORE, ("pod killed", "pod deleted"))}
    assert unknown in drilled.results()


def test_a_loss_counts_without_a_backlog():
    drilled = Drilled(Shop())
    drilled.drill("pod killed", [WORKER], lambda shop: shop.jobs.pop(0), Idleness.NO_BACKLOG)
    assert drilled.not_passed() == [("journey-loses-writes", "worker", "critical")]


@pytest.mark.parametrize(("job_s", "most_jobs"), [(3.0, 3), (0.5, 8), (0.2, 20)])
def test_a_backlog_is_full_at_a_few_seconds_of_work_and_keeps_every_pod_busy(job_s, most_jobs):
    drilled = Drilled(Shop(job_s=job_s))
    drilled.shop.has_worker = False
    while not _builder(drilled).is_full(1) and len(drilled.shop.jobs) < 100:
        drilled.writer.write(drilled.recorder)
    assert max(2, 2.5 / job_s) <= len(drilled.shop.jobs) <= most_jobs

    drilled.shop.has_worker = True
    drilled.shop.sleep_s(2 * job_s)
    assert not _builder(drilled).is_full(1)


def test_a_wait_says_how_many_writes_remain():
    drilled = Drilled(Shop(job_s=4.0))
    for _ in range(3):
        drilled.writer.write(drilled.recorder)
    remaining = []

    drilled.settler.count(drilled.recorder, remaining.append)

    assert list(dict.fromkeys(remaining)) == [3, 2, 1]
