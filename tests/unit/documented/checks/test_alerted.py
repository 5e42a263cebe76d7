"""Verdicts on an alert and the fault that triggers it, from handwritten histories with one defect each."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.checks.findings import Findings
from sim.checks.operations import ALERT, ANSWER, INTENT, NOTIFICATION, NOTIFIED
from sim.documented.checks.alerted import AFTER, DURING, judge_alerted, slow_answers
from sim.history import Observation, Outcome
from sim.verdict import Status
from tests.unit.samples.contention import QUIET
from tests.unit.samples.histories.drill_histories import evidence, seen, without

_ALERT, _DATABASE = "DatabaseConnectionFailure", "orders-service-mysql"
_PROMETHEUS = ("prometheus-0", "prometheus-1")


def _history() -> list[Observation]:
    states = (("before", "inactive", 0.0), ("during", "firing", 75.0), ("after", "inactive", 20.0))
    return [
        *(
            seen(1, ALERT, name, phase=phase, state=state, after_s=s)
            for name in _PROMETHEUS
            for phase, state, s in states
        ),
        seen(2, "fault", _DATABASE, name="kill -9", phase="inject", evidence="container exited"),
        seen(80, "fault", _DATABASE, name="kill -9", phase="heal", evidence="serving"),
        *(
            seen(80, NOTIFICATION, "sink", status=status, channels=["email", "slack"])
            for status in ("firing", "resolved")
        ),
    ]


def _history_with(
    op: str, outcome: Outcome | None = None, *, where: dict[str, str], **detail: object
) -> list[Observation]:
    """The good history with changes to the observations of kind ``op`` that match ``where``."""
    return [
        replace(o, outcome=outcome or o.outcome, detail={**o.detail, **detail})
        if o.op == op and all(o.detail.get(k) == v or getattr(o, k, None) == v for k, v in where.items())
        else o
        for o in _history()
    ]


def test_alert_that_fired_notified_and_cleared_passes() -> None:
    """The times reported are those of the slower Prometheus server."""
    verdict = judge_alerted(_ALERT)(evidence(_history()))
    assert verdict.status is Status.PASS, verdict.reason
    assert (verdict.numbers["fired_after_ms"], verdict.numbers["cleared_after_ms"]) == (75_000, 20_000)
    assert verdict.numbers["lost"] == 0


@pytest.mark.parametrize(
    ("history", "message"),
    [
        (_history_with(ALERT, where={"phase": "during", "target": "prometheus-1"}, state="pending"), "prometheus-1"),
        (_history_with(ALERT, where={"phase": "after"}, state="firing"), "was firing"),
        (_history_with(NOTIFICATION, where={"status": "firing"}, channels=["email"]), "slack got no notification"),
        (_history_with(NOTIFICATION, where={"status": "resolved"}, channels=[]), "email, slack got no notification"),
    ],
)
def test_alert_that_did_not_fire_notify_or_clear_fails(history: list[Observation], message: str) -> None:
    verdict = judge_alerted(_ALERT)(evidence(history))
    assert verdict.status is Status.FAIL
    assert any(message in line for line in verdict.evidence)


@pytest.mark.parametrize(
    "history",
    [
        [],
        without(_history(), "fault"),
        without(_history(), ALERT),
        without(_history(), NOTIFICATION),
        without(_history(), ALERT, phase="during"),
        _history_with(ALERT, where={"phase": "before"}, state="firing"),
        _history_with(ALERT, Outcome.INDETERMINATE, where={"phase": "during"}),
        _history_with(NOTIFICATION, Outcome.INDETERMINATE, where={"status": "firing"}),
    ],
)
def test_missing_evidence_or_alert_firing_before_the_fault_is_unknown(history: list[Observation]) -> None:
    assert judge_alerted(_ALERT)(evidence(history)).status is Status.UNKNOWN


def test_alert_that_fired_before_owes_no_second_notification() -> None:
    history = [
        replace(o, detail={**o.detail, "channels": []})
        if o.op == NOTIFICATION and o.detail["status"] == "firing"
        else o
        for o in _history_with(ALERT, where={"phase": "before"}, state="firing")
    ]
    verdict = judge_alerted(_ALERT)(evidence(history))
    assert verdict.status is Status.UNKNOWN
    assert "was firing before the fault was injected" in verdict.reason


_SENT = [["email", "critical-alerts", "[FIRING:1] Down"], ["slack", "critical-alerts", "[FIRING:1] Down"]]


@pytest.mark.parametrize(
    ("sent", "status", "message"),
    [
        (_SENT, Status.PASS, "was notified"),
        ([*_SENT, ["slack", "critical-alerts", "[FIRING:2] Down"]], Status.PASS, "was notified"),
        ([*_SENT, _SENT[1]], Status.FAIL, "critical-alerts was notified 2 times by slack: [FIRING:1] Down"),
        ([*_SENT, ["webhook", "web.hook", "[FIRING:1] Down"]], Status.FAIL, "web.hook was notified by webhook"),
        (None, Status.UNKNOWN, "the number of notifications"),
    ],
)
def test_duplicate_or_misrouted_notification_fails(sent: list[list[str]] | None, status: Status, message: str) -> None:
    """A second notification is no duplicate if it reports more servers."""
    notifications = [] if sent is None else [seen(79, NOTIFIED, "sink", alert=_ALERT, sent=sent)]
    verdict = judge_alerted(_ALERT)(evidence([seen(0, INTENT, "", tries=[NOTIFIED]), *_history(), *notifications]))
    assert verdict.status is status
    assert message in verdict.reason


def test_alert_need_not_clear_if_the_scenario_does_not_wait_for_it() -> None:
    """It must still fire and notify."""
    judge = judge_alerted(_ALERT, clears=False)
    unfinished = [o for o in _history() if o.detail.get("phase") != "after" and o.detail.get("status") != "resolved"]
    assert judge(evidence(unfinished)).status is Status.PASS
    assert judge_alerted(_ALERT)(evidence(unfinished)).status is Status.UNKNOWN
    assert judge(evidence(without(unfinished, NOTIFICATION))).status is Status.UNKNOWN


@pytest.mark.parametrize(
    ("during_s", "after_s", "message"),
    [
        ([1.4, 1.3, 0.1], [0.01], ""),
        ([0.1, 0.2, 1.4], [0.01], "not slow during"),
        ([1.4], [1.4, 1.4, 0.1], "not quick after"),
        ([], [0.01], "no request was sent to the API during"),
        ([1.4], [], "no request was sent to the API after"),
    ],
)
def test_latency_must_be_high_only_during_the_fault_or_it_is_inconclusive(
    during_s: list[float], after_s: list[float], message: str
) -> None:
    """Otherwise the alert may have had another cause."""
    findings = Findings(contention=QUIET)
    answers = [(DURING, s) for s in during_s] + [(AFTER, s) for s in after_s]
    slow_answers([seen(1, ANSWER, "questions", phase=phase, latency_s=s) for phase, s in answers], findings)
    assert (findings.inconclusive or [""])[0].startswith(message) or message in findings.inconclusive[0]
    assert bool(findings.inconclusive) is bool(message)


def test_latency_alert_that_did_not_fire_fails_only_if_the_api_was_slow() -> None:
    """If the API was never slow, the rig failed to create the fault."""
    quiet = _history_with(ALERT, where={"phase": "during"}, state="inactive")
    answers = [seen(1, ANSWER, "questions", phase=phase, latency_s=0.01) for phase in (DURING, AFTER)]
    slow = [replace(answers[0], detail={**answers[0].detail, "latency_s": 1.4}), answers[1]]
    judge = judge_alerted(_ALERT, shown=slow_answers)
    assert judge(evidence([*quiet, *answers])).status is Status.UNKNOWN
    assert judge(evidence([*quiet, *slow])).status is Status.FAIL
    assert judge(evidence([*_history(), *slow])).status is Status.PASS
