"""Step 5, from what the servers know: rejected logins, workers that do not return, and the rank of a loss."""

from __future__ import annotations

from dataclasses import asdict, replace
from typing import Any

import pytest

from sim.facts import Facts, Problem, Use
from sim.history import Observation, Outcome
from sim.result import Result, Severity
from sim.servers.discovered.usage_access import Contents
from sim.verify.causes.edits import NO_PVC, Edit
from sim.verify.checks.survives.clients.logins import judge_logins
from sim.verify.checks.survives.clients.reconnects import judge_reconnects
from sim.verify.checks.survives.data.contents import ranked_by_contents
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.events import operations as ops
from sim.verify.report.cause_wording import fix_of
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    deployment,
    inventory_of,
    outcomes,
    seen,
    subject,
)
from tests.unit.verify.checks.survives.clients_helpers import BUSY, SHOP, STORE, WEB, pod, request, turn

_REJECTED: Object = {"server": subject(STORE), "count": 11, "during_s": 10.2, "pod": "web-0", "log": "WRONGPASS"}
_RECONNECTED = seen(ops.RECONNECTED, WEB, at_s=29, server=subject(STORE))


@pytest.mark.parametrize(
    ("more", "expected"), [({}, "error"), ({"has_session": True}, "warning"), ({"doubt": "sim made it up"}, "UNKNOWN")]
)
def test_a_client_that_keeps_being_rejected_is_an_error(more: Object, expected: str) -> None:
    (found,) = judge_logins([seen(ops.LOGIN_REJECTED, WEB, ok=False, **_REJECTED | more)], SHOP)
    assert outcomes([found], "login-rejected") == [(expected, "web")]
    assert found.evidence == ("at least 11 failed logins in 10 s, from the pod web-0", "log: WRONGPASS")


@pytest.mark.parametrize("history", [[], [seen(ops.CONNECTED, WEB, server=subject(STORE))]])
def test_without_a_rejection_nothing_is_said_of_logins(history: list[Observation]) -> None:
    assert not list(judge_logins(history, SHOP))


def test_a_rejected_client_gets_no_advice_on_reconnecting() -> None:
    history = turn(seen(ops.LOGIN_REJECTED, WEB, ok=False, **_REJECTED), drill="outage", hit=[STORE])
    assert not list(judge_reconnects(history, SHOP))


def _absent(outcome: Outcome = Outcome.OK, **more: Any) -> Observation:
    absence = {"servers": [subject(STORE)], "waits": "jobs", "queues": ["mails"]} | more
    detail: Object = {"after_s": 61, "pods": 2, "wanted": 2, "ready": True, "answer": {}, "absence": absence}
    return replace(seen(ops.STUCK, WEB, at_s=29, **detail), outcome=outcome)


@pytest.mark.parametrize(
    ("during", "busy", "expected"),
    [
        ([_absent()], 0.0, "error"),
        ([_absent(waits="nothing", queues=[])], 0.0, "error"),
        ([_absent(may_be_busy=True)], 0.0, "warning"),
        ([_absent(Outcome.FAILED)], 0.0, "warning"),
        ([_absent(Outcome.INDETERMINATE)], 0.0, "warning"),
        ([_absent()], BUSY, "UNKNOWN"),
        ([_RECONNECTED], 0.0, "PASS"),
        ([], 0.0, "UNKNOWN"),
    ],
)
def test_a_worker_must_go_back_to_work(during: list[Observation], busy: float, expected: str) -> None:
    history = turn(*during, drill="outage", hit=[STORE], busy=busy)
    assert outcomes(judge_reconnects(history, SHOP), "does-not-reconnect") == [(expected, "web")]


def test_the_finding_names_the_queue_that_has_no_consumer() -> None:
    (found,) = judge_reconnects(turn(_absent(), drill="outage", hit=[STORE]), SHOP)
    assert found.message.startswith("It was consuming from store before that was disrupted (outage)")
    assert found.evidence[0] == "no consumer of mails, on 2 of 2 pods, which stayed Ready"


@pytest.mark.parametrize("back", [[_RECONNECTED], [request(7, status=503), seen(ops.WORKS, WEB, at_s=29)]])
def test_a_program_that_exits_has_recovered_by_restarting(back: list[Observation]) -> None:
    restarts = [pod("restarted", at_s, exit_code=1) for at_s in (8, 19)]
    (found,) = judge_reconnects(turn(*restarts, *back, drill="outage", hit=[STORE]), SHOP)
    assert found.message == "It recovered by restarting (2 restarts) when store was back (outage)."


_DECLARED = deployment(
    "store", "redis:7", args=["--save", "", "--maxmemory", "9mb", "--maxmemory-policy", "allkeys-lru"]
)
_QUEUE = Contents(counts={"list key": 1}, queue_signs=("it has the key jobs",))
_EXPIRING = Contents(counts={"expiring key": 7}, all_expires=True)
_LASTING = Contents(counts={"hash key": 2})
_EMPTY = Contents(counts={})


def _loss(server: Object, *held: Contents) -> Result:
    facts = Facts(problem=Problem.NO_PVC)
    loss = WRITES_LOST.failed(subject(server), "Lost.", severity=Severity.WARNING, fix="Mount a PVC.", facts=facts)
    readings = [seen(ops.CONTENTS, server, contents=asdict(contents)) for contents in held]
    (ranked,) = ranked_by_contents([loss], readings, inventory_of(server))
    return ranked


@pytest.mark.parametrize(
    ("server", "held", "severity", "advice"),
    [
        (STORE, [_QUEUE], "critical", "--appendonly yes"),
        (STORE, [_EMPTY, _QUEUE, _EMPTY], "critical", "PersistentVolumeClaim"),
        (_DECLARED, [_QUEUE], "critical", "Do not let it evict keys"),
        (_DECLARED, [_LASTING], "warning", "needs no volume"),
        (STORE, [_EXPIRING, _EMPTY], "warning", "needs no volume"),
        (STORE, [_EXPIRING, _LASTING], "warning", "Mount a PVC."),
        (STORE, [_EMPTY], "warning", "Mount a PVC."),
        (STORE, [], "warning", "Mount a PVC."),
    ],
)
def test_a_loss_is_ranked_by_what_the_server_holds(
    server: Object, held: list[Contents], severity: str, advice: str
) -> None:
    loss = _loss(server, *held)
    assert (loss.severity.value, loss.fix.count(advice)) == (severity, 1)


def test_a_loss_has_the_counts_of_what_was_there() -> None:
    held = Contents(counts={"table": 1, "row": 10_000}, is_complete=False)
    loss = _loss(deployment("db", "mysql:8.0"), held)
    assert (loss.evidence, loss.facts.use) == (("beside sim's test data it held at least 1 table, 10000 rows",), None)


@pytest.mark.parametrize(("held", "use"), [(_QUEUE, Use.JOB_QUEUE), (_EXPIRING, Use.CACHE)])
def test_the_fix_of_a_cause_follows_what_was_seen_and_not_the_manifests(held: Contents, use: Use) -> None:
    loss = _loss(STORE, held)
    predicted = replace(loss, fix="From the manifests.", facts=Facts())
    assert (loss.facts.use, fix_of(Edit(NO_PVC, "Redis"), [predicted, loss], [])) == (use, loss.fix)
