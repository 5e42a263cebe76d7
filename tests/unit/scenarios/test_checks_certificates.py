"""Verdicts on ACME certificates, from handwritten histories: good, bad and inconclusive ones."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import pytest
from sim.scenarios.edge.checks.certificates import (
    check_expiry,
    judge_authority_away,
    judge_issued,
    judge_renewed,
)
from sim.scenarios.edge.checks.outages import AFTER, BEFORE, DURING
from sim.scenarios.edge.checks.routing import KNOWN, OUTSIDER

from sim.checks.findings import Findings
from sim.checks.operations import FAULT, INGRESS_LOAD, TLS
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.verdict import Status, Verdict
from tests.unit.samples.contention import QUIET
from tests.unit.samples.histories.drill_histories import evidence, seen

_HOST = "acme.dev.votredomaine.com"
_EXPIRED = "certificate has expired"


def _shown(t_s: float, phase: str, serial: str, valid_for_s: float = 140, *, host: str = _HOST) -> Observation:
    detail = {"refused_by": "", "reason": "", "names": [host], "valid_for_s": valid_for_s, "serial": serial}
    return seen(t_s, TLS, _HOST, phase=phase, **detail)


def _refused(t_s: float, phase: str, reason: str = _EXPIRED) -> Observation:
    detail = {"refused_by": "client", "reason": reason, "names": [], "valid_for_s": 0, "serial": ""}
    return seen(t_s, TLS, _HOST, Outcome.FAILED, phase=phase, **detail)


def _load(t_s: float, phase: str, *, failed: int = 0) -> Observation:
    return seen(t_s, INGRESS_LOAD, "/health", phase=phase, sent=900, failed=failed, first=["timed out"][:failed])


def _pause(healed_s: float) -> list[Observation]:
    fault = {"name": "pause", "evidence": "container paused"}
    return [
        seen(2.0, FAULT, "acme-server", phase="inject", **fault),
        seen(healed_s, FAULT, "acme-server", phase="heal", **fault),
    ]


_ISSUED = [_shown(1.0, KNOWN, "A"), _refused(1.1, OUTSIDER, "self-signed certificate")]
_RENEWED = [_shown(1.0, BEFORE, "A"), _shown(50.0, DURING, "A", 91), _shown(51.0, DURING, "B"), _load(51.1, DURING)]
_AWAY = [
    _shown(1.0, BEFORE, "A"),
    *_pause(80.0),
    _shown(79.0, DURING, "A", 74),
    _load(79.1, DURING),
    _shown(81.0, AFTER, "A", 72),
    _shown(85.0, AFTER, "B"),
    _load(85.1, AFTER),
]


def _judged(judge: Callable[[Evidence], Verdict], history: Sequence[Observation]) -> Verdict:
    return judge(evidence(history))


@pytest.mark.parametrize(
    ("judge", "history", "words"),
    [
        (judge_issued, _ISSUED, "valid for 140.0 s more"),
        (judge_renewed, _RENEWED, "had 91.0 s left; none of 900 requests"),
        (judge_authority_away, _AWAY, "the overdue renewal came 5.0 s after"),
    ],
)
def test_good_evidence_passes_and_none_is_unknown(
    judge: Callable[[Evidence], Verdict], history: list[Observation], words: str
) -> None:
    verdict = _judged(judge, history)
    assert verdict.status is Status.PASS, verdict.evidence
    assert words in verdict.reason
    assert _judged(judge, []).status is Status.UNKNOWN


@pytest.mark.parametrize(
    ("judge", "history", "words"),
    [
        (judge_issued, [_shown(1.0, KNOWN, "A", host="shop.example.com"), _ISSUED[1]], "is for shop.example.com"),
        (judge_issued, [_refused(1.0, KNOWN, "unrecognized name"), _ISSUED[1]], "unrecognized name"),
        (judge_renewed, [*_RENEWED[:2], _load(180.0, DURING)], "not renewed: 91 s before it expires"),
        (judge_renewed, [*_RENEWED[:2], _refused(181.0, DURING), _load(182.0, DURING)], _EXPIRED),
        (judge_renewed, [*_RENEWED[:3], _load(51.1, DURING, failed=1)], "1 of 900 requests failed, the first: timed"),
        (judge_authority_away, [*_AWAY[:6], _load(200.0, AFTER)], "not renewed: 72 s"),
        (judge_authority_away, [*_AWAY[:4], _load(79.1, DURING, failed=1), *_AWAY[5:]], "1 of 900 requests failed"),
    ],
)
def test_a_bad_history_fails(judge: Callable[[Evidence], Verdict], history: list[Observation], words: str) -> None:
    verdict = _judged(judge, history)
    assert verdict.status is Status.FAIL, verdict.evidence
    assert words in verdict.reason


@pytest.mark.parametrize(
    ("judge", "history", "words"),
    [
        (judge_issued, [_ISSUED[0], _shown(1.1, OUTSIDER, "A")], "it checks nothing"),
        (judge_renewed, _RENEWED[:3], "were not counted"),
        (judge_renewed, _RENEWED[1:], "no certificate was seen before"),
        (judge_authority_away, [*_AWAY[:3], _shown(40.0, DURING, "A", 110), *_AWAY[4:]], "before a renewal was due"),
        (judge_authority_away, [_AWAY[0], *_AWAY[3:]], "no fault was injected"),
    ],
)
def test_what_proves_nothing_is_unknown(
    judge: Callable[[Evidence], Verdict], history: list[Observation], words: str
) -> None:
    verdict = _judged(judge, history)
    assert verdict.status is Status.UNKNOWN, verdict.evidence
    assert words in verdict.reason


def test_an_alert_is_owed_only_for_a_certificate_that_check_expiry() -> None:
    """And a new one has to come, or the alert clears for nothing."""
    good, bad, nothing = Findings(contention=QUIET), Findings(contention=QUIET), Findings(contention=QUIET)
    check_expiry([_refused(100.0, DURING), _refused(190.0, AFTER), _shown(200.0, AFTER, "B")], good)
    check_expiry([_refused(100.0, DURING), _refused(190.0, AFTER)], bad)
    check_expiry([_shown(100.0, DURING, "A"), _shown(200.0, AFTER, "B")], nothing)
    assert (good.failures, good.inconclusive) == ([], [])
    assert (bad.failures, bad.inconclusive) == ([f"the certificate was not renewed: {_EXPIRED}"], [])
    assert (nothing.failures, nothing.inconclusive) == ([], ["the certificate did not expire"])
