"""A server is named for its client's error only if it lacks what that client asks of it."""

from __future__ import annotations

from dataclasses import replace
from datetime import date

import pytest

from sim.acceptance import parse_acceptances
from sim.cluster.resources import PODS
from sim.history import Outcome
from sim.result import Result
from sim.servers.discovered.usage_access import ClientSession, Rejection, Rejections
from sim.servers.mysql import ledger
from sim.verify.causes.tracer import Tracer
from sim.verify.checks.acceptance import with_acceptances
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.journeys.rules import JOURNEY_FAILS
from sim.verify.checks.symptoms.refused_clients import judge_refused_clients
from sim.verify.events.journeys import JourneyTried
from sim.verify.observers.refused_clients import record_refused_clients
from tests.unit.samples.verifications.verify_cluster_sample import Sample, pod_of
from tests.unit.samples.verifications.verify_live_sample import deployment, env, service

_WEB = "Deployment shop/web"
_DENIED = "ERROR Access denied for user 'web'@'10.0.0.8'"
_FAILS = JOURNEY_FAILS.failed(_WEB, "It answered 500.")
_OF_THE_WORKER = [ClientSession(address="10.0.0.9", port=1)]


def _judge(monkeypatch: pytest.MonkeyPatch, log="ERROR 500", told=(), sessions=(), known=_FAILS) -> list[Result]:
    clients = [deployment(name, env=env(DB_HOST="db")) for name in ("web", "worker")]
    database = deployment("db", "mysql:8.0", env=env(MYSQL_USER="shop", MYSQL_PASSWORD="opens-nothing"))
    sample = Sample(shared=False, answer=lambda *_: b"")
    platform = sample.run(*clients, database, service("db", 3306))
    for number, client in enumerate(clients, 8):
        sample.put(PODS, pod_of(client, 0, podIP=f"10.0.0.{number}"))
    usage = replace(ledger.LEDGER.usage, sessions=lambda _: sessions, rejections=lambda _: Rejections(told))
    monkeypatch.setattr(ledger, "LEDGER", replace(ledger.LEDGER, usage=usage))
    platform.recorder.record(JourneyTried(target="Journey order", outcome=Outcome.FAILED, culprit=_WEB, log=log))
    record_refused_clients(platform, platform.recorder, {})
    return list(judge_refused_clients(list(platform.recorder.history), Subjects(platform.inventory), [known]))


@pytest.mark.parametrize(
    ("evidence", "is_named"),
    [
        ({"log": _DENIED}, True),
        ({"told": [Rejection("1", "10.0.0.8", 3.0, _DENIED)]}, True),
        ({"log": "ERROR Table 'shop.orders' doesn't exist", "sessions": _OF_THE_WORKER}, True),
        ({}, False),
        ({"log": _DENIED, "sessions": _OF_THE_WORKER}, False),
        ({"log": f"{_DENIED}\nKeyError: 'note'"}, False),
        ({"told": [Rejection("1", "10.0.0.8", 150.0, _DENIED)]}, False),
        ({"told": [Rejection("1", "10.0.0.9", 3.0, _DENIED)]}, False),
        ({"log": _DENIED, "known": JOURNEY_FAILS.unknown(_WEB, "A stand-in runs.")}, False),
    ],
)
def test_when_the_server_is_named(monkeypatch: pytest.MonkeyPatch, evidence: dict, is_named: bool) -> None:
    assert [result.subject for result in _judge(monkeypatch, **evidence)] == ["Deployment shop/db"] * is_named


def test_it_is_the_cause_of_its_clients_error_and_is_accepted_with_that(monkeypatch: pytest.MonkeyPatch) -> None:
    (result,) = _judge(monkeypatch, log=_DENIED)
    assert result.evidence == (f"web gets: {_DENIED}", "its settings name the user shop, and no database")
    assert Tracer([_FAILS, result], {}).root(_FAILS) == result
    for subject, is_accepted in ((_WEB, True), ("Deployment shop/worker", False)):
        entries = parse_acceptances(f"- {{rule: journey-fails, subject: {subject}, reason: known}}", "file")
        assert bool(with_acceptances([result], entries, date(2027, 1, 1))[0].accepted) is is_accepted
