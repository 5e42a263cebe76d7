"""A journey that fails before any fault is an error only if the application is at fault."""

from __future__ import annotations

from collections import Counter
from functools import partial
from pathlib import Path

import pytest

from sim.errors import SimError
from sim.history import Outcome
from sim.load.journeys.browser import Browser
from sim.load.journeys.session import JourneySession
from sim.load.journeys.trial import try_journey
from sim.servers.discovered.usage import Backlog
from sim.support.http_messages import HttpResponse
from sim.support.settings.journey_parsing import parse_journeys
from sim.verify.checks.survives.journeys.judge import judge_journeys
from sim.verify.events.journeys import JourneyTried
from sim.verify.observers.journeys.diagnosis import Diagnosis
from sim.verify.observers.journeys.failing_workers import WorkerSearch
from sim.verify.observers.journeys.path import path_of
from sim.verify.observers.journeys.writer import Writer
from tests.unit.samples.verifications.verify_cluster_sample import Sample
from tests.unit.samples.verifications.verify_live_sample import deployment
from tests.unit.verify.journeys.shop import INVENTORY, ORDERS, STORE, WEB, WORKER, WRITE, Shop

_READ = {"read": {"url": "http://web.shop/orders?note={id}"}}


def _answering(status: int, *headers: tuple[str, str]) -> Shop:
    """Returns a shop that gives each write that answer, and drops it."""
    shop = Shop()
    shop.send = lambda _request, encoded, _timeout_s: HttpResponse(
        status=status if encoded.body else 200, headers=headers
    )
    return shop


def _with_audit_queue() -> Shop:
    """Returns a shop whose worker leaves no trace that sim can find, and that keeps a copy of each job."""
    shop = Shop(is_broker=True)
    shop.search_everywhere = lambda _prefix: {}
    shop.backlogs = lambda: Shop.backlogs(shop) | {(STORE, "audit"): Backlog("audit", len(shop.posted), 0, 0, None)}
    return shop


@pytest.mark.parametrize(
    ("shop", "settings", "culprit"),
    [
        (_answering(500), {}, WEB),
        (_answering(404), {}, WEB),
        (_answering(403), {}, None),
        (_answering(422), {}, None),
        (Shop(has_worker=False), {}, WORKER),
        (Shop(has_worker=False, is_broker=True), {}, WORKER),
        (_answering(202), _READ, WORKER),
        (_with_audit_queue(), {}, None),
        (Shop(has_worker=False), {"name": "by-cronjob"}, None),
        (_answering(202), {}, None),
        (_answering(302, ("Location", "/login")), _READ, None),
        (_answering(200, ("Content-Type", "text/html")), _READ, None),
        (Shop(), {"read": _READ["read"] | {"contains": "misspelt"}}, None),
    ],
)
def test_whose_fault_it_is(shop: Shop, settings: dict, culprit: str | None) -> None:
    (journey,) = parse_journeys([{"name": "order", "write": WRITE, **settings}], Path("sim.toml"))
    shop.platform = Sample(shared=False, answer=lambda *_: b"ERROR no such queue").run(*INVENTORY.objects.values())
    shop.path = path_of(journey, INVENTORY)
    recorder = shop.platform.recorder
    session = JourneySession(Browser(shop, journey, set()))
    with pytest.raises(SimError) as raised:
        try_journey(writer := Writer(session), partial(writer.write, recorder), has_workers=True, caches=())
    workers = () if journey.name == "by-cronjob" else (WORKER,)
    tried = JourneyTried(target="Journey order", outcome=Outcome.FAILED, entries=(WEB,), workers=workers)
    recorder.record(Diagnosis(shop, session).of_failure(tried, raised.value))

    (result,) = judge_journeys(list(recorder.history), INVENTORY)

    if culprit:
        assert (result.status, result.subject, result.evidence[-1]) == ("FAIL", culprit, "log: ERROR no such queue")
    else:
        assert (result.status, bool(result.not_checked)) == ("UNKNOWN", False)


@pytest.mark.parametrize(
    ("without_origin", "goes_on", "evidence"),
    [
        (HttpResponse(status=200), True, None),
        (HttpResponse(failure="timeout"), True, None),
        (HttpResponse(status=502), False, "without the headers of an Ingress and a browser: POST /orders answered 502"),
        (HttpResponse(status=403), False, ""),
    ],
)
def test_a_refusal_of_sims_own_headers_does_not_hide_what_follows(without_origin, goes_on, evidence) -> None:
    shop = Shop()
    shop.send = lambda _request, sent, _timeout_s: (
        HttpResponse(status=403) if "Origin" in sent.headers else without_origin
    )
    (journey,) = parse_journeys([{"name": "order", "write": WRITE}], Path("sim.toml"))
    shop.platform = Sample(shared=False).run(*INVENTORY.objects.values())
    shop.path = path_of(journey, INVENTORY)
    writer = Writer(JourneySession(Browser(shop, journey, set())))
    with pytest.raises(SimError) as raised:
        try_journey(writer, partial(writer.write, shop.platform.recorder), has_workers=True, caches=())
    diagnosis = Diagnosis(shop, writer.session)

    assert diagnosis.find_another_approach() == goes_on

    if not goes_on:
        tried = JourneyTried(target="Journey order", outcome=Outcome.FAILED, entries=(WEB,))
        failure = diagnosis.of_failure(tried, raised.value)
        assert (failure.evidence, failure.status, failure.culprit) == (evidence, 403, "")


def _worker_search(lines: list[str], *more: dict) -> WorkerSearch:
    log = "".join(f"2027-01-01T00:00:00Z {line}\n" for line in lines).encode()
    return WorkerSearch(Sample(shared=False, answer=lambda *_: log).run(*INVENTORY.objects.values(), *more), 60.0)


@pytest.mark.parametrize(
    ("lines", "is_failing"),
    [
        ([f"ERROR job {number}: no such key" for number in range(4)], True),
        ([f"job {number} is done" for number in range(4)], False),
        (["ERROR no locale", "ERROR no font", "ERROR no plugin", "ERROR no theme"], False),
        ([], False),
    ],
)
def test_a_worker_fails_at_its_jobs_if_it_logs_an_error_for_each(lines: list[str], is_failing: bool) -> None:
    assert any(_worker_search(lines).among([WORKER], are_unfinished=True)) is is_failing


def test_a_queue_without_a_consumer_is_blamed_only_on_a_program_that_cannot_connect() -> None:
    refused = ["ERROR Cannot connect to amqp://store"]
    asleep = deployment("scaled")
    asleep["spec"]["replicas"] = 0
    assert [worker.subject for worker in _worker_search(refused).astray({"shop"})] == [WORKER]
    assert not any(_worker_search(["ERROR no locale"]).astray({"shop"}))
    assert not any(_worker_search(refused, asleep).astray({"shop"}))


@pytest.mark.parametrize(("has_worker", "culprit"), [(False, WORKER), (True, None)])
def test_stored_writes_do_not_hide_a_worker_that_fails(has_worker: bool, culprit: str | None) -> None:
    (journey,) = parse_journeys([{"name": "order", "write": WRITE}], Path("sim.toml"))
    shop = Shop(has_worker=has_worker, is_broker=True)
    shop.search_everywhere = lambda _prefix: {ORDERS: Counter(shop.posted)}
    shop.platform = _worker_search(["ERROR no such table"] * 4).platform
    session = JourneySession(Browser(shop, journey, set()))
    writer = Writer(session)
    baseline = try_journey(writer, partial(writer.write, shop.platform.recorder), has_workers=True, caches=())
    tried = JourneyTried(target="Journey order", outcome=Outcome.FAILED, entries=(WEB,), workers=(WORKER,))
    failure = Diagnosis(shop, session).of_unfinished_jobs(tried, baseline)
    assert (failure and failure.culprit) == culprit
